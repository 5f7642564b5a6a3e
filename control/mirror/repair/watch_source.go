package repair

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	// listInterval bounds how long a table that appears without DDL goes unnoticed.
	listInterval = 5 * time.Minute

	// accessInterval applies while nothing is denied, because each look costs a connection.
	// It ends with a round, so a lost grant shows within a minute.
	accessInterval = time.Minute - maxWatchInterval
)

// tableList is the tables that a sink publishes. It is immutable.
type tableList struct {
	all     []drift.ListedTable // see drift.Ledger.SweepOrder
	topics  []string
	topicOf map[drift.SinkTable]string
	byTopic map[string][]drift.SinkTable

	listed  time.Time // a stamp
	version int64     // see state.DriftLog.TablesVersion
}

// mayLack reports whether the list may lack a table that existed at a stamp.
func (l *tableList) mayLack(at time.Time, log *state.DriftLog) bool {
	return l.listed.Before(at) && l.version != log.TablesVersion()
}

// watchSource follows the source's tables, privileges and row image until ctx ends.
func (w *watcher) watchSource(ctx context.Context) {
	var nextListing, nextRound, nextAccess time.Time
	statements := w.Drifts.Statements()
	w.repeat(ctx, func() {
		if !time.Now().Before(nextListing) && w.needsListing() {
			nextListing = w.updateTables(ctx)
		}
		began := time.Now()
		if began.Before(nextRound) {
			return
		}
		latest := w.Drifts.Statements()
		mayHaveChanged := latest != statements || !began.Before(nextAccess) || w.hasDeniedTables()
		if mayHaveChanged && w.observeAccess(ctx) == nil {
			statements = latest
			nextAccess = began.Add(accessInterval)
		}
		if w.Drifts.NeedsRowImage(w.sink.Name) {
			w.observeRowImage(ctx)
		}
		nextRound = w.nextRound(began)
	})
}

func (w *watcher) needsListing() bool {
	l := w.tables.Load()
	return l == nil || l.version != w.Drifts.TablesVersion() || w.Drifts.Now().Sub(l.listed) >= listInterval
}

// updateTables lists the tables, and returns when it may do so again.
func (w *watcher) updateTables(ctx context.Context) time.Time {
	began, stamp := time.Now(), w.Drifts.Now()
	attempt := drift.Attempt{Table: drift.SinkTable{Sink: w.sink.Name}, Began: stamp, Started: stamp, Settings: w.settings}
	pause := time.Second
	switch err := w.listTables(ctx); {
	case err == nil:
		w.unreachable.Succeeded()
		pause = max(pause, 4*time.Since(began))
	case errcode.Of(err) == errcode.VerifyNotComparable:
		w.refuse(attempt, err)
		pause = time.Hour
	case ctx.Err() == nil && errcode.Of(err) != errcode.VerifySinkBehind:
		w.noteFailure(attempt, err)
		pause = min(pause<<min(w.Drifts.Of(attempt.Table, "").Failures, 12), listInterval)
	}
	return time.Now().Add(pause)
}

func (w *watcher) listTables(ctx context.Context) error {
	var c connection
	if err := c.open(w.job, nil); err != nil {
		return err
	}
	defer c.close()
	l := &tableList{listed: w.Drifts.Now(), version: w.Drifts.TablesVersion(), topicOf: map[drift.SinkTable]string{}, byTopic: map[string][]drift.SinkTable{}}
	tables, err := c.observer.List(ctx)
	if err != nil {
		return err
	}
	// A table that has left the list may only be unreadable. The log still has its name.
	if err := w.observeAccess(ctx); err != nil {
		return err
	}
	selects := selectorOf(w.destination, w.sink, w.History)
	tables = slices.DeleteFunc(tables, func(t drift.ListedTable) bool { return !selects(t.SinkTable, t.Caseless) })
	for _, t := range tables {
		if l.byTopic[t.Topic] == nil && t.Topic != "" {
			l.topics = append(l.topics, t.Topic)
		}
		l.topicOf[t.SinkTable] = t.Topic
		l.byTopic[t.Topic] = append(l.byTopic[t.Topic], t.SinkTable)
	}
	w.record(drift.Listed{Sink: w.sink.Name, Began: l.listed, Tables: tables, Settings: w.settings, Selection: selectionHash(w.sink), FirstEpoch: c.observer.InFirstEpoch()})
	l.all = w.Drifts.SweepOrder(w.sink.Name)
	w.tables.Store(l)
	return nil
}

func (w *watcher) hasDeniedTables() bool {
	return slices.ContainsFunc(w.Drifts.Tables(w.sink.Name), func(t *drift.Table) bool { return t.TableDenied != drift.Denial{} && !t.TableDenied.OwnKeys })
}

func (w *watcher) observeAccess(ctx context.Context) error {
	if !w.settings.AutoRepair {
		return nil
	}
	if err := w.asking.LockUnless(ctx); err != nil {
		return err
	}
	defer w.asking.Unlock()
	began := time.Now()
	denied, err := w.Drifts.FindDenied(ctx, w.Host, w.destination, w.sink, w.Host.Published(w.sink.Name, w.accessSeen))
	if err == nil {
		w.accessSeen = began
		w.record(drift.AccessObserved{Sink: w.sink.Name, Denied: denied})
	}
	return err
}

// observeRowImage leaves an error to the next round.
func (w *watcher) observeRowImage(ctx context.Context) {
	if w.asking.LockUnless(ctx) != nil {
		return
	}
	defer w.asking.Unlock()
	in := drift.RowImageObserved{Sink: w.sink.Name, Began: w.Drifts.Now()}
	image, fix, err := w.Host.RowImage(ctx)
	if err != nil {
		return
	}
	if fix != "" {
		in.RowImage = drift.RowImage{Value: image, Fix: fix}
	}
	var tables []tablename.Ref
	for _, t := range w.Drifts.MayLackGenerated(w.sink.Name) {
		tables = append(tables, tablename.Ref{Name: t.TableName()})
	}
	if len(tables) > 0 && fix == "" {
		in.Unlogged, err = w.Host.UnloggedColumns(ctx, tables)
		if err != nil {
			return
		}
	}
	w.record(in)
}
