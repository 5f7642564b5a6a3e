//go:build unix

package main

import "syscall"

// disableCoreDumps limits core dumps to one byte. Linux ignores a limit of 0
// when it pipes dumps to a collector such as Apport, but honors a limit of 1.
func disableCoreDumps() {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_CORE, &limit) == nil {
		limit.Cur = min(1, limit.Max)
	}
	_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &limit) // any value up to the hard limit is allowed
}
