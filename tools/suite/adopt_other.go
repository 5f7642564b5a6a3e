//go:build !linux

package main

// adoptOrphans does nothing, because only Linux runs the test servers.
func adoptOrphans() error { return nil }
