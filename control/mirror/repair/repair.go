package repair

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/mirror/verify/scratch"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	defaultTick = 250 * time.Millisecond
	sinkWait    = time.Minute // see verify.Options.Wait
)

// Host is the running destination.
type Host interface {
	state.Access
	// Published returns the tables of which a sink has published rows since a time.
	Published(sink string, since time.Time) []drift.SinkTable
	// LastChange returns when a sink last published a change of a table, or the zero time.
	LastChange(drift.SinkTable) time.Time
	// Confirmed is ownership.Broker.Confirmed of the running sink.
	Confirmed(sink, topic string) ownership.Confirmed
	// ObserveKeys is pulsar.Sink.ObserveKeys of the running sink.
	ObserveKeys(ctx context.Context, sink, topic string, keyless bool) error
	// RowImage is connector.Connector.RowImage.
	RowImage(context.Context) (image, fix string, err error)
	// UnloggedColumns is connector.Connector.UnloggedColumns.
	UnloggedColumns(context.Context, []tablename.Ref) (map[tablename.Name][]string, error)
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

// Repairer works on the sinks of one destination.
type Repairer struct {
	Host   Host
	Store  state.Store
	Cursor verify.CursorFunc // may be nil
	Drifts *state.DriftLog
	Pacer  *Pacer
	Space  *scratch.Space
	Log    *slog.Logger

	Selector *connector.Selector // see verify.Options
	History  *schema.History     // likewise

	// TempBytes limits Space if no sink has auto_repair. Zero means the default of that section.
	TempBytes int64

	// Once is drift.Settings.Once. It also overrides the delay of all sinks.
	Once bool

	// FlushCascades, if set, repairs the parent keys that wait for a sink. It fails if a lock holds
	// back those of a table that matters.
	FlushCascades func(ctx context.Context, sink string, matters func(schema, table string) bool) error

	// OnLateErasures receives all the reasons why a sink's topics will miss erase_within. If it
	// is nil, nothing is done for that deadline.
	OnLateErasures func(sink string, late []factory.LateErasure)

	// OnTopicCommands, if set, receives the text of [factory.TopicCommands] for a mirror, or "".
	OnTopicCommands func(sink, warning string)

	asking   cancelable.Mutex // held for a question to Host, so that all sinks need only one connection for them
	observed chan struct{}    // asks Run to save the drift log before its next tick

	unreachable outage.Retry // of the source, for the scans and listings of all tables

	// A simulation sets these.
	tick time.Duration
	dial func(*job, verify.Options) *connection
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
	workers := map[string]*sinkWorker{}
	r.asking = cancelable.NewMutex()
	r.observed = make(chan struct{}, 1)
	r.repeatOn(ctx, r.observed, func() {
		cfg, d := r.Host.Settings()
		r.Space.SetLimit(r.tempBytes(cfg))
		finish := r.Host.Finish()
		wasWorking := len(workers) > 0
		for i := range d.Sinks {
			sink := &d.Sinks[i]
			switch w := workers[sink.Name]; {
			case !r.repairs(sink):
				finish.skip(sink.Name)
			case w == nil:
				workers[sink.Name] = startSinkWorker(ctx, r.newJob(cfg, d, sink))
			case w.current().destination != d:
				w.watch(ctx, r.newJob(cfg, d, sink))
			}
		}
		for name, w := range workers {
			if now := w.current(); now.destination == d && r.repairs(now.sink) {
				now.observeChanges()
			} else {
				w.stop()
				delete(workers, name)
			}
		}
		if wasWorking || len(workers) > 0 {
			_ = r.Drifts.Flush(ctx) // the reader retries, and reports the error
		}
	})
	for _, w := range workers {
		w.stop()
	}
}

// sleep waits for the next tick.
func (r *Repairer) sleep(ctx context.Context) error { return retry.Sleep(ctx, r.interval()) }

func (r *Repairer) interval() time.Duration { return cmp.Or(r.tick, defaultTick) }

// repeat calls step at each tick, until ctx ends.
func (r *Repairer) repeat(ctx context.Context, step func()) { r.repeatOn(ctx, nil, step) }

// repeatOn is like repeat, and also calls step at each signal.
func (r *Repairer) repeatOn(ctx context.Context, signal <-chan struct{}, step func()) {
	ticker := time.NewTicker(r.interval())
	defer ticker.Stop()
	for ctx.Err() == nil {
		step()
		select {
		case <-ticker.C:
		case <-signal:
		case <-ctx.Done():
		}
	}
}

// tempBytes returns the temporary disk space that all sinks of a process share.
func (r *Repairer) tempBytes(cfg *config.Config) int64 {
	return cmp.Or(LargestTempBytes(cfg), r.TempBytes, defaults.RepairTempBytes)
}

// LargestTempBytes returns the largest auto_repair.temp_bytes, or 0 if no sink has auto_repair.
func LargestTempBytes(cfg *config.Config) int64 {
	var largest config.Bytes
	for i := range cfg.Destinations {
		for j := range cfg.Destinations[i].Sinks {
			if limits := cfg.Destinations[i].Sinks[j].AutoRepair; limits != nil {
				largest = max(largest, limits.TempBytes)
			}
		}
	}
	return int64(largest)
}

// repairs reports whether a sink needs a sinkWorker. Without auto_repair, it has one only while
// a repair is requested, so that an idle sink costs the source and the broker nothing.
func (r *Repairer) repairs(s *config.Sink) bool {
	requested := func(record *drift.Record) bool { return record.Requested }
	return s.File == nil && (s.AutoRepair != nil || len(r.Drifts.FindRecords(s.Name, requested)) > 0)
}

func (r *Repairer) newJob(cfg *config.Config, d *config.Destination, s *config.Sink) *job {
	limits := s.AutoRepair
	if limits == nil {
		limits = config.DefaultAutoRepair()
		*limits.Every = 0
		limits.TempBytes = config.Bytes(r.tempBytes(cfg))
	}
	if r.Once {
		limits = new(*limits)
		limits.Delay = new(config.Duration)
	}
	settings := state.DriftSettings(s)
	settings.Delay = limits.Delay.Value()
	settings.Once = r.Once
	return &job{r, cfg, d, s, limits, settings, currentDigest(cfg, d, s), r.Log.With("destination", d.Name, "sink", s.Name)}
}

// currentLoad returns the sink's load under the latest settings, which may be newer than the job.
func (j *job) currentLoad() float64 {
	_, d := j.Host.Settings()
	if s := d.FindSink(j.sink.Name); s != nil && s.AutoRepair != nil {
		return s.AutoRepair.LoadShare()
	}
	return j.limits.LoadShare()
}

// afterScan lets a comparison know of every event that its scan can have seen. Once the
// cascades among them are repaired, the remaining differences have other causes.
func (j *job) afterScan(ctx context.Context, end event.Position, compared func(schema, table string) bool) error {
	if err := j.Host.AwaitRead(ctx, end); err != nil {
		return err
	}
	return j.flushCascades(ctx, compared)
}

func (j *job) flushCascades(ctx context.Context, compared func(schema, table string) bool) error {
	matters := func(r *drift.Record) bool {
		return r.Cause == event.DriftCascade && (r.IsShared() || compared(r.Schema, r.Table))
	}
	if j.FlushCascades == nil || len(j.Drifts.FindRecords(j.sink.Name, matters)) == 0 {
		return nil
	}
	return j.FlushCascades(ctx, j.sink.Name, compared)
}
