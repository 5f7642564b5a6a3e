package servers

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// The checks for unlogged and filtered tables repeat, because a running server can
// become a replica or gain a table.
const (
	pollsPerSettingsCheck = 5
	filterCheckInterval   = time.Minute
)

// poller watches the server that is read on its own connection, so that lag stays
// current while the reader is blocked.
type poller struct {
	w     *Watcher
	s     *source.SQLSession
	sv    *source.Server
	polls int
	goal  binlogEnd // see Report.advance

	files     []source.BinlogFile // as last listed
	purged    event.GTIDSet
	stalls    stallWatch
	filtered  error
	filters   string // that filtered was found with
	filtersAt time.Time
}

// poll updates Report until ctx ends. The reader reports connection errors.
func (w *Watcher) poll(ctx context.Context) {
	p := &poller{w: w}
	defer p.disconnect()
	for retry.Sleep(ctx, w.period) == nil {
		if err := p.update(ctx); err != nil {
			w.list.Log.Debug("source position poll failed", "error", err)
			w.update(func(s *Report) { s.LagKnown, s.ReplicaDelayKnown = false, false })
			p.disconnect()
		}
	}
}

func (p *poller) disconnect() {
	p.s.Close()
	p.s = nil
	p.files = nil
	p.goal = binlogEnd{}
}

func (p *poller) update(ctx context.Context) (err error) {
	w, status := p.w, p.w.Report()
	address, read := w.streamServer()
	if read == nil {
		return nil
	}
	if p.s == nil || p.s.Address != address || !p.sv.Is(read) {
		p.disconnect()
		if p.s, err = w.list.Dialer.Same(ctx, address, read); err != nil {
			return err
		}
		p.sv, p.polls, p.filtersAt = read, 0, time.Time{}
	}
	asked := time.Now()
	o, err := w.list.Observe(ctx, p.s, p.sv)
	if err != nil {
		return err
	}
	delivered, _ := w.readPosition()
	o.forgetFormerGroup(delivered.Fingerprint.Last)
	delivered.GTIDs = o.Executed // only a transaction that was read shows that a writable replica is promoted
	err = w.list.followRole(ctx, p.s, &o, &delivered)
	if err != nil {
		return err
	}
	// The status is older than the observation, so only a reset puts it after the end.
	at, end := event.FileNumber(status.File), event.FileNumber(o.file)
	laterInFile := at == end && status.Offset > o.offset
	afterEnd := at > end || laterInFile
	endKnown := o.file != "" && !p.s.Hung() // MariaDB then reports only its last commit
	if endKnown && afterEnd {
		w.doubted.Store(true)
	}
	if err := errors.Join(p.reportLag(ctx, &status, &o, asked), p.noticePurge(ctx, o.Server)); err != nil {
		return err
	}
	if p.polls++; p.polls%pollsPerSettingsCheck == 1 {
		w.list.Log.Debug("source progress", "file", status.File, "offset", status.Offset, "source_file", o.file, "source_offset", o.offset, "rows", w.rows())
		if !p.s.Hung() { // the binlog may be locked
			err = w.ReportUnlogged(ctx, p.s, o.Server)
		}
	}
	// Listing the tables is costly, so new tables may take a while to count.
	if filters := o.Replica.Filters(); err == nil && (filters != p.filters || time.Since(p.filtersAt) > filterCheckInterval) {
		p.filters, p.filtersAt = filters, time.Now()
		p.filtered, err = w.list.FindFiltered(ctx, p.s, o.Server, o.Replica)
	}
	stall := p.stalls.update(&o, delivered.Fingerprint.Last, time.Now())
	noWayOut := stall != nil && applierStopped(&o) && len(w.list.Addresses) == 1 // else the stream may move
	w.setStalled(errors.Join(stall, p.filtered), noWayOut || p.filtered != nil, p.stalls.inGrace(stall))
	if err != nil {
		return err
	}
	return p.s.Attend(ctx)
}

func (p *poller) reportLag(ctx context.Context, status *Report, o *Observation, asked time.Time) (err error) {
	// A listing opens every file and delays rotations. Closed files keep their sizes.
	listed := len(p.files) > 0 && p.files[len(p.files)-1].Name == o.file
	if o.file != "" && status.File != o.file && !listed {
		p.files, err = p.s.Binlogs(ctx)
		if err != nil && !source.IsCommitPending(err) { // the sizes matter only for the lag
			return err
		}
	}
	p.w.update(func(s *Report) {
		p.w.files, p.w.observed = p.files, *o
		if o.Server.Is(p.w.sv) {
			p.w.noteSettings(o.Server)
		}
		s.SourceFile, s.SourceAt, s.SourceAsked, s.LagKnown = o.file, o.offset, time.Now(), o.file != ""
		s.ReplicaDelay, s.ReplicaDelayKnown = o.Replica.Delay()
		end := event.Position{File: o.file, Offset: o.offset}
		s.advance(&p.goal, binlogEnd{end, asked.Add(-s.ReplicaDelay)})
	})
	return nil
}

// noticePurge lets the reader, which knows what it has read, look at a new gtid_purged.
func (p *poller) noticePurge(ctx context.Context, sv *source.Server) error {
	if !sv.HasMySQLGTIDs() {
		return nil
	}
	purged, err := p.s.Purged(ctx, sv)
	if err == nil && !purged.Equal(p.purged) {
		p.purged = purged
		p.w.doubted.Store(true)
	}
	return err
}

// setStalled updates Report.Stalled, and logs a stall as an outage.
func (w *Watcher) setStalled(stall error, lasts, unknown bool) {
	var previous error
	w.update(func(s *Report) {
		previous = s.Stalled
		s.Stalled = stall
		s.StallLasts = lasts
		s.StallUnknown = unknown
	})
	w.stall.Report(w.list.Log, "changes do not reach the source", stall)
	if stall == nil && previous != nil {
		w.list.Log.Info("changes reach the source again")
	}
}

// ReportUnlogged updates Report.Unlogged and logs when it changes. The stream
// keeps running, because other captured tables may be unaffected.
func (w *Watcher) ReportUnlogged(ctx context.Context, s *source.SQLSession, sv *source.Server) error {
	problems, err := w.list.FindUnlogged(ctx, s, sv)
	if err != nil {
		return err
	}
	var previous error
	current := errors.Join(problems...)
	w.update(func(st *Report) { previous, st.Unlogged = st.Unlogged, current })
	switch {
	case current != nil && (previous == nil || previous.Error() != current.Error()):
		w.list.Log.Error("source does not log changes of captured tables", "address", s.Address, "error", current)
	case current == nil && previous != nil:
		w.list.Log.Info("source now logs all captured tables", "address", s.Address, "hint", "publish the missed rows with: binlogmq snapshot start")
	}
	return nil
}
