package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

type options struct {
	full     bool
	parts    string
	resume   bool
	race     string
	parallel int
	timeout  time.Duration
}

func main() {
	superviseIfAsked()
	var o options
	flag.BoolVar(&o.full, "full", false, "run the full tier")
	flag.StringVar(&o.parts, "parts", "race plain scale", "the parts of the full tier to run")
	flag.BoolVar(&o.resume, "resume", false, "keep the full tier's results, also its failures, for the packages whose inputs have not changed")
	flag.StringVar(&o.race, "race", "", "0 disables the race detector; 1 enables it in the binary of every suite")
	flag.IntVar(&o.parallel, "p", 2, "packages that a part tests concurrently")
	flag.DurationVar(&o.timeout, "timeout", time.Hour, "time limit of a package")
	flag.Parse()
	parts, err := plan(o)
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
		err = run(ctx, o, parts, os.Stdout)
		stop()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
		os.Exit(1)
	}
}

// run tests all parts to their end, also after a failure.
func run(ctx context.Context, o options, parts []part, out io.Writer) error {
	saved, err := openResults(o, out)
	if err != nil {
		return err
	}
	errs := make([]error, len(parts))
	var running sync.WaitGroup
	for i, p := range parts {
		running.Go(func() {
			if o.resume {
				p.packages, errs[i] = saved.replay(p.packages)
			}
			p.packages = saved.slowestFirst(p.packages)
			errs[i] = errors.Join(errs[i], p.test(ctx, o, saved.record))
		})
	}
	running.Wait()
	return errors.Join(errors.Join(errs...), saved.close())
}
