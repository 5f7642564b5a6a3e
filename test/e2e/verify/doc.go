// Package verify tests the verify command against real servers and brokers. The
// build tag bench adds the check of its memory use.
package verify
