// Package bounds tests that the configuration bounds memory use (I9) with an
// unreachable broker, multi-gigabyte transactions, 100 MB rows, compressed
// transactions and ten thousand tables.
//
// The tests need real servers and the integration build tag. They measure a
// normal build through the operating system, because the race detector
// multiplies memory use. They run a short form by default; BINLOGMQ_BOUNDS=long
// selects the documented sizes.
package bounds
