package operator

import (
	"context"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const cascadePoll = 500 * time.Millisecond

// cascadeWaiter lets verify wait until the running process has repaired the cascades that a scan has seen.
type cascadeWaiter struct {
	status   func(context.Context) liveSink
	progress func(verify.Progress)
	patience time.Duration   // 0 if waiting is of no use
	waiting  map[string]bool // the tables whose cascades were not repaired in time
}

func (o *Operator) newCascadeWaiter(d *config.Destination, s *config.Sink, opts *verify.Options) *cascadeWaiter {
	w := &cascadeWaiter{status: func(ctx context.Context) liveSink { return o.liveSink(ctx, d, s) }, progress: opts.Progress, waiting: map[string]bool{}}
	if s.AutoRepair != nil && s.AutoRepair.Delay.Value() < opts.Wait {
		w.patience = opts.Wait
	}
	return w
}

// afterScan is verify.Options.AfterScan.
func (w *cascadeWaiter) afterScan(ctx context.Context, _ event.Position, compared func(schema, table string) bool) error {
	began := time.Now()
	var seen time.Time // a stamp after the cascades that the scan can have seen
	for {
		live := w.status(ctx)
		if live.err != nil {
			return ctx.Err()
		}
		if seen.IsZero() && live.lag <= time.Since(began) {
			seen = live.upTo
		}
		done := !seen.IsZero()
		clear(w.waiting)
		for name, since := range live.cascades {
			schema, table, _ := strings.Cut(name, ".")
			if compared(schema, table) && (seen.IsZero() || !since.After(seen)) {
				w.waiting[name] = true
				done = false
			}
		}
		if done {
			return nil
		}
		if time.Since(began) >= w.patience {
			w.patience = 0
			return nil
		}
		w.progress(verify.Progress{Step: "waiting for the repair of cascades"})
		if err := retry.Sleep(ctx, cascadePoll); err != nil {
			return err
		}
	}
}
