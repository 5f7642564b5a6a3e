// Command binlogmq publishes the row changes of MySQL or MariaDB to Kafka,
// Pulsar or a file. Run "binlogmq help" for its commands.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
	_ "time/tzdata" // small images have no zone files, and others lack older names such as Asia/Calcutta

	"github.com/binlogmq/binlogmq/app/cli"
	_ "github.com/binlogmq/binlogmq/engine/awsiam"
	_ "github.com/binlogmq/binlogmq/engine/pulsarclient"
)

// version is set by the linker.
var version = ""

func main() {
	abortOnCrash()
	soft, stop := context.WithCancelCause(context.Background())
	hard, abort := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, stopSignals()...)
	go watchSignals(signals, stop, abort)
	cli.Version = version
	os.Exit(cli.Run(soft, hard, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// watchSignals calls stop at the first signal and abort at the second. It
// ignores an immediate repeat, because wrappers such as timeout(1) signal both
// the process and its group.
func watchSignals(signals <-chan os.Signal, stop func(error), abort func()) {
	const repeatWindow = 200 * time.Millisecond
	stop(fmt.Errorf("signal: %v", <-signals))
	first := time.Now()
	for range signals {
		if time.Since(first) >= repeatWindow {
			abort()
			return
		}
	}
}

// stopSignals returns the signals that shut binlogmq down. SIGHUP stays
// ignored under nohup.
func stopSignals() []os.Signal {
	all := []os.Signal{syscall.SIGTERM, os.Interrupt}
	if !signal.Ignored(syscall.SIGHUP) {
		all = append(all, syscall.SIGHUP)
	}
	return all
}
