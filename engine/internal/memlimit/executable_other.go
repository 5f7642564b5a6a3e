//go:build !linux

package memlimit

func releaseExecutable() {}
