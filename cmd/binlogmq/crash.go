package main

import (
	"os"
	"runtime/debug"
)

// abortOnCrash makes a panic or a fatal runtime error end the process with
// SIGABRT. By default Go exits with 2, which for binlogmq means an invalid
// configuration and tells a supervisor not to restart it.
//
// A core dump would contain passwords and rows, so there is none unless the
// user asks for it with GOTRACEBACK=crash.
func abortOnCrash() {
	if os.Getenv("GOTRACEBACK") != "crash" {
		disableCoreDumps()
	}
	debug.SetTraceback("crash")
}
