package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// firstConnectTime is how long a new process may need to reach its state store.
const firstConnectTime = 10 * time.Second

// watcher derives events from the differences between successive reports.
type watcher struct {
	report func() Report
	log    eventLog

	mu           sync.Mutex // held while fetching a report, to compare reports in order
	destinations map[string]*destinationWatch
}

// observe records what has changed, and returns the current report.
func (w *watcher) observe() Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	report, now := w.report(), time.Now()
	next := map[string]*destinationWatch{}
	for i := range report.Destinations {
		d := &report.Destinations[i]
		next[d.Name] = cmp.Or(w.destinations[d.Name], &destinationWatch{sinks: map[string]*sinkWatch{}})
		next[d.Name].justStarted = now.Sub(report.Started) < firstConnectTime
		next[d.Name].compare(subject{log: &w.log, time: now, destination: d.Name}, d)
	}
	for _, name := range slices.Sorted(maps.Keys(w.destinations)) {
		if next[name] == nil {
			subject{log: &w.log, time: now, destination: name}.add("removed", levelInfo, "Removed")
		}
	}
	w.destinations = next
	return report
}

// subject records the events of one destination or sink at one time.
type subject struct {
	log               *eventLog
	time              time.Time
	destination, sink string
	repairs           string // see event
}

func (s subject) withSink(name string) subject {
	s.sink = name
	return s
}

func (s subject) add(kind, level, message string) { s.addError(kind, level, message, "") }

func (s subject) addError(kind, level, message, err string) {
	s.log.add(event{Time: s.time, Kind: kind, Level: level, Destination: s.destination, Sink: s.sink, Repairs: s.repairs, Message: message, Error: err})
}

func (s subject) addRequested(kind, message string) {
	s.log.add(event{Time: s.time, Kind: kind, Level: levelInfo, Destination: s.destination, Sink: s.sink, Message: message, requested: true})
}

// errorWatch follows the error of one destination, sink or snapshot. It compares
// codes, because the text of one error can change with every attempt.
type errorWatch struct {
	present, fatal bool
	code           string
	unresolved     bool // stays set while a restart hides the error
}

// appeared reports whether err is new, or has become fatal.
func (w *errorWatch) appeared(err string, fatal bool) bool {
	old := *w
	w.present, w.fatal, w.code = err != "", fatal, errorCode(err)
	w.unresolved = w.unresolved || w.present
	return w.present && (!old.present || w.code != old.code || fatal && !old.fatal)
}

// resolved reports, once, that the subject works again.
func (w *errorWatch) resolved(working bool) bool {
	if !w.unresolved || w.present || !working {
		return false
	}
	w.unresolved = false
	return true
}

func (w *errorWatch) compare(s subject, err string, fatal, working bool) {
	switch appeared := w.appeared(err, fatal); {
	case appeared && fatal:
		s.addError("failed", levelError, "Stopped", err)
	case appeared:
		s.addError("failing", levelWarning, "Retrying", err)
	case w.resolved(working):
		s.add("recovered", levelInfo, "Recovered")
	}
}

// destinationWatch is what a watcher remembers of one destination.
type destinationWatch struct {
	running, connected, purged bool
	everRan                    bool
	justStarted                bool // the process
	owner, source              string
	reconnects, lost           int64
	problem                    errorWatch
	snapshots                  snapshotWatch
	sinks                      map[string]*sinkWatch
}

func (d *Destination) failed() bool { return d.Phase == "failed" || d.State == "failed" }

func (s *Sink) failed() bool {
	return s.Error != "" && slices.Contains([]string{"stopped", "idle", Rewinding, Paused}, s.State)
}

// Stopped reports whether the destination has an error that it does not retry by itself.
func (d *Destination) Stopped() bool {
	return d.failed() && !errcode.Code(errorCode(d.Error)).IsBrokerOutage()
}

// Stopped reports whether the sink has an error that it does not retry by itself.
func (s *Sink) Stopped() bool {
	return s.failed() && !errcode.Code(errorCode(s.Error)).IsBrokerOutage()
}

func (w *destinationWatch) compare(s subject, d *Destination) {
	running := d.Phase == "running"
	w.compareOwner(s, d)
	if running && !w.running {
		s.add("started", levelInfo, "Started")
	}
	w.compareSource(s, d)
	settled := d.Connected || d.State == Waiting || d.State == Paused
	runsHere := running && settled
	connecting := w.justStarted && !w.everRan && d.State == Standby && !d.Meta
	if !connecting {
		w.problem.compare(s, d.Error, d.Stopped(), runsHere || d.State == Standby)
	}
	w.comparePosition(s, d)
	w.compareSinks(s, d, running)
	if d.State == Standby {
		w.snapshots = snapshotWatch{} // the owner continues them
	} else if d.Snapshot != nil {
		w.snapshots.compare(s, d.Snapshot, d.Connected)
	}
	w.running, w.everRan = running, w.everRan || running
}

const ownerChanged = "owner_changed"

func (w *destinationWatch) compareOwner(s subject, d *Destination) {
	const nobody = "no node"
	owner := d.OwnerNode
	if owner == "" && d.State == Standby && w.owner != "" {
		owner = nobody
	}
	if owner == "" || owner == w.owner {
		return
	}
	if w.owner != "" {
		s.add(ownerChanged, levelWarning, fmt.Sprintf("Owner changed from %s to %s", w.owner, owner))
	}
	w.owner = owner
}

func (w *destinationWatch) compareSource(s subject, d *Destination) {
	switch {
	case d.Connected && w.source != "" && d.Source != w.source:
		s.add("source_changed", levelWarning, fmt.Sprintf("Source changed from %s to %s", w.source, d.Source))
	case d.Connected && !w.connected:
		s.add("source_connected", levelInfo, "Connected to "+d.Source)
	case d.Connected && d.Reconnects > w.reconnects:
		s.add("source_connected", levelWarning, "Reconnected to "+d.Source)
	case !d.Connected && w.connected:
		s.add("source_disconnected", levelWarning, "Disconnected from "+w.source)
	}
	if w.connected, w.reconnects = d.Connected, d.Reconnects; d.Connected {
		w.source = d.Source
	}
}

func (w *destinationWatch) comparePosition(s subject, d *Destination) {
	if d.Lost > w.lost {
		s.add("position_lost", levelError, "Lost its position and applied on_lost_position; changes may be missing")
	}
	w.lost = d.Lost
	if r := d.Retention; r != nil { // an unknown retention changes nothing
		if r.Purged && !w.purged {
			s.withSink(r.NeededBy).add("binlog_purged", levelError, "The source has purged a binlog that is still needed")
		}
		w.purged = r.Purged
	}
}

func (w *destinationWatch) compareSinks(s subject, d *Destination, running bool) {
	present := map[string]bool{}
	for i := range d.Sinks {
		sink := &d.Sinks[i]
		present[sink.Name] = true
		if w.sinks[sink.Name] == nil {
			w.sinks[sink.Name] = &sinkWatch{client: sink.Kind == "canal" || sink.Kind == "embedded"}
			if w.everRan { // the destination's start covers its first sinks
				w.sinks[sink.Name].announce(s.withSink(sink.Name), "added", "Added", "Client connected")
			}
		}
		// A sink has no error of its own while its destination has one.
		w.sinks[sink.Name].compare(s.withSink(sink.Name), sink, running && d.Error == "")
	}
	if !running {
		return // the list of sinks may be incomplete
	}
	for _, name := range slices.Sorted(maps.Keys(w.sinks)) {
		if !present[name] {
			w.sinks[name].announce(s.withSink(name), "removed", "Removed", "Client disconnected")
			delete(w.sinks, name)
		}
	}
}

// sinkWatch is what a watcher remembers of one sink or client.
type sinkWatch struct {
	client, paused, rewinding bool
	problem                   errorWatch
}

func (w *sinkWatch) announce(s subject, kind, ofSink, ofClient string) {
	if w.client {
		s.add(kind, levelInfo, ofClient)
	} else {
		s.add(kind, levelInfo, ofSink)
	}
}

func (w *sinkWatch) compare(s subject, sink *Sink, destinationWorks bool) {
	paused := sink.State == Paused
	active := destinationWorks && slices.Contains([]string{"running", "connected", Rewinding}, sink.State)
	switch {
	case paused && !w.paused:
		w.paused = true
		s.addRequested("paused", "Paused")
	case !paused && w.paused && (active || sink.Error != ""): // a starting pipeline may not know its pauses yet
		w.paused = false
		s.addRequested("resumed", "Resumed")
	}
	if rewinding := sink.State == Rewinding; active && rewinding != w.rewinding {
		if w.rewinding = rewinding; rewinding {
			s.add("rewind_started", levelInfo, "Rewind started")
		} else {
			s.add("rewind_ended", levelInfo, "Rewind ended")
		}
	}
	w.problem.compare(s, sink.Error, sink.Stopped(), active)
}

// snapshotWatch is what a watcher remembers of a destination's snapshots.
type snapshotWatch struct {
	loaded        bool // a report has shown the saved requests
	queued, ended map[string]bool
	problem       errorWatch
}

func (w *snapshotWatch) compare(s subject, now *Snapshot, connected bool) {
	// Empty lists may only mean that a starting pipeline has not loaded them yet.
	if len(now.Queue)+len(now.Ended) > 0 {
		w.compareRequests(s, now)
	}
	w.loaded = w.loaded || connected
	if w.problem.appeared(now.Error, false) {
		s.addError("snapshot_failing", levelError, "Snapshot is failing", now.Error)
	} else if w.problem.resolved(connected) && len(now.Queue) > 0 {
		s.add("snapshot_recovered", levelInfo, "Snapshot continues")
	}
}

func (w *snapshotWatch) compareRequests(s subject, now *Snapshot) {
	queued, ended := map[string]bool{}, map[string]bool{}
	for _, r := range now.Ended {
		if !r.Canceled && !r.Acknowledged && !w.ended[r.ID] {
			continue // it has been read, but is not finished until its recipients have it
		}
		ended[r.ID] = true
		s.repairs = r.Repairs
		name := r.ID
		if len(r.Patterns) > 0 {
			name += " of " + strings.Join(firstNames(r.Patterns), ", ")
		}
		switch {
		case !w.loaded || w.ended[r.ID]: // it ended before this process saw it
		case r.Canceled:
			s.add("snapshot_canceled", levelWarning, fmt.Sprintf("Snapshot %s canceled after %s", name, counted(r.Rows, "row")))
		default:
			s.add("snapshot_finished", levelInfo, fmt.Sprintf("Snapshot %s finished: %s in %s", name, counted(r.Rows, "row"), counted(r.Tables, "table")))
		}
	}
	for _, r := range now.Queue {
		queued[r.ID] = true
		s.repairs = ""
		if r.Reason == "repair" {
			s.repairs = strings.Join(r.Tables, ", ") // it has one
		}
		if !w.queued[r.ID] {
			recipients := cmp.Or(strings.Join(r.Sinks, ", "), "all sinks and clients")
			s.add("snapshot_queued", levelInfo, fmt.Sprintf("Snapshot %s queued for %s%s", r.ID, recipients, describeReason(r.Reason)))
		}
	}
	w.loaded, w.queued, w.ended = true, queued, ended
}

var reasonTexts = map[string]string{
	"":                 "",
	"start":            ", on the first start",
	"on_lost_position": ", after a lost position",
	"ordered":          ", on request",
	"repair":           ", to repair rows",
}

func describeReason(reason string) string {
	if text, known := reasonTexts[reason]; known {
		return text
	}
	return " (" + reason + ")"
}

func counted(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
