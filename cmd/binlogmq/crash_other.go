//go:build !unix

package main

// disableCoreDumps does nothing, because only Unix systems write core dumps.
func disableCoreDumps() {}
