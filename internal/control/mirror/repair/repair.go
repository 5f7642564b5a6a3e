// Package repair does the work of auto_repair. It asks package drift what is due for each
// table, has package verify compare and repair it, and reports the result back. It also
// observes what the stream does not show: settings, privileges and topics.
//
// The drift log is its only queue, so a crash or a takeover loses no work. Tables with drift
// records take turns with a sweep over all tables. The sweep serves audits, records for
// several tables, void proofs, and the fills of a mirror.
//
// A cascade whose parent keys are kept needs no full comparison. [Cascades] looks the keys up
// in an index of the topic, and compares only the rows that it finds.
package repair

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/control/mirror/verify/scratch"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	tick     = 250 * time.Millisecond
	sinkWait = time.Minute // see verify.Options.Wait
)

// Host is the running destination.
type Host interface {
	state.Access
	// Published returns the tables of which a sink has published rows since a time.
	Published(sink string, since time.Time) []drift.SinkTable
	Settings() (*config.Config, *config.Destination)
	// Ready reports whether a sink is healthy and close to a source that is not stalled,
	// and no snapshot is queued.
	Ready(sink string) bool
	// Acknowledged returns the cursor of a sink, or the zero value if it is not subscribed.
	Acknowledged(sink string) event.Cursor
	// AwaitRead returns once the stream has recorded the drift up to a position.
	AwaitRead(context.Context, event.Position) error
	// Publish returns once the sink has published a request.
	Publish(context.Context, *verify.Request, event.DriftCause) error
	// Finish returns the request to report the end of the repairs, or nil.
	Finish() *Finish
}

// Repairer works on the sinks of one destination, on the goroutine that calls Run.
type Repairer struct {
	Host   Host
	Store  state.Store
	Drifts *state.DriftLog
	Pacer  *Pacer
	Space  *scratch.Space
	Log    *slog.Logger

	// NoDelay overrides the delay of all sinks.
	NoDelay bool

	// FlushCascades, if set, repairs the parent keys that wait for a sink.
	FlushCascades func(ctx context.Context, sink string) error
}

// job is the work for one sink under one configuration. It is immutable.
type job struct {
	*Repairer
	cfg         *config.Config
	destination *config.Destination
	sink        *config.Sink
	limits      *config.AutoRepair
	settings    drift.Settings
	digest      string // see drift.Sink
	log         *slog.Logger
}

// Run works until ctx ends.
func (r *Repairer) Run(ctx context.Context) {
	schedules := map[string]*schedule{}
	defer func() {
		for _, s := range schedules {
			s.rest()
		}
	}()
	for pause := time.Duration(0); retry.Sleep(ctx, pause) == nil && ctx.Err() == nil; {
		cfg, d := r.Host.Settings()
		r.Space.SetLimit(LargestTempBytes(cfg))
		maps.DeleteFunc(schedules, func(_ string, s *schedule) bool {
			outdated := s.destination != d || !r.repairs(s.sink)
			if outdated {
				s.rest()
			}
			return outdated
		})
		pause = tick
		for i := range d.Sinks {
			sink := &d.Sinks[i]
			if schedules[sink.Name] == nil && r.repairs(sink) {
				schedules[sink.Name] = &schedule{job: r.newJob(cfg, d, sink)}
			}
			if s := schedules[sink.Name]; s != nil && s.step(ctx) {
				pause = 0
			}
			if finish := r.Host.Finish(); finish != nil {
				finish.review(ctx, sink.Name, schedules[sink.Name])
			}
		}
		if len(schedules) > 0 {
			_ = r.Drifts.Flush(ctx) // the reader retries, and reports the error
		}
	}
}

// LargestTempBytes returns the temporary disk space that all sinks of a process share.
func LargestTempBytes(cfg *config.Config) int64 {
	var largest config.Bytes
	for i := range cfg.Destinations {
		for j := range cfg.Destinations[i].Sinks {
			if limits := cfg.Destinations[i].Sinks[j].AutoRepair; limits != nil {
				largest = max(largest, limits.TempBytes)
			}
		}
	}
	if largest == 0 {
		largest = config.DefaultAutoRepair().TempBytes
	}
	return int64(largest)
}

// repairs reports whether a sink has auto_repair, or an operator has requested a repair.
func (r *Repairer) repairs(s *config.Sink) bool {
	return s.File == nil && (s.AutoRepair != nil || slices.ContainsFunc(r.Drifts.Records(s.Name), func(d drift.Record) bool { return d.Requested }))
}

func (r *Repairer) newJob(cfg *config.Config, d *config.Destination, s *config.Sink) *job {
	limits := s.AutoRepair
	if limits == nil {
		limits = config.DefaultAutoRepair()
		*limits.Every = 0
	}
	if r.NoDelay {
		limits = new(*limits)
		limits.Delay = new(config.Duration)
	}
	settings := state.DriftSettings(s)
	settings.Delay = limits.Delay.Value()
	return &job{r, cfg, d, s, limits, settings, currentDigest(cfg, d, s), r.Log.With("destination", d.Name, "sink", s.Name)}
}

// connection has a verifier while there is work.
type connection struct{ verifier *verify.Verifier }

// connect returns the verifier, and opens it if necessary.
func (c *connection) connect(j *job, progress func(verify.Progress)) (_ *verify.Verifier, err error) {
	if c.verifier != nil {
		return c.verifier, nil
	}
	o := verify.Options{Wait: sinkWait, Repair: true, DeleteExtra: true, Drift: j.Drifts, Automatic: j.limits, Space: j.Space, AfterScan: j.afterScan}
	o.Progress = func(p verify.Progress) {
		if p.Unit != "" {
			j.Pacer.steps.Add(1)
		}
		progress(p)
	}
	o.Acknowledged = func() event.Cursor { return j.Host.Acknowledged(j.sink.Name) }
	c.verifier, err = verify.New(j.cfg, j.destination, j.sink, j.Store, o, slog.New(slog.DiscardHandler))
	return c.verifier, err
}

// rest closes the verifier's connections.
func (c *connection) rest() {
	if c.verifier != nil {
		c.verifier.Close()
		c.verifier = nil
	}
}

// afterScan lets a comparison know of every event that its scan can have seen. Once the
// cascades among them are repaired, the remaining differences have other causes.
func (j *job) afterScan(ctx context.Context, end event.Position, compared func(schema, table string) bool) error {
	if err := j.Host.AwaitRead(ctx, end); err != nil || j.FlushCascades == nil {
		return err
	}
	for _, r := range j.Drifts.Records(j.sink.Name) {
		if r.Cause == event.DriftCascade && (r.IsShared() || compared(r.Schema, r.Table)) {
			return j.FlushCascades(ctx, j.sink.Name)
		}
	}
	return nil
}
