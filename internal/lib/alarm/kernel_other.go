//go:build !linux

package alarm

func inKernel(func()) Alarm { return nil }
