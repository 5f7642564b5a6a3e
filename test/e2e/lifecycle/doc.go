// Package lifecycle operates a two-node deployment under load, as its operator
// would: a scripted day of changes, and a soak test (make soak).
package lifecycle
