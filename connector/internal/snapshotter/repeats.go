package snapshotter

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A consumer cannot recognize a second message for a row without a key, and no comparison can
// find one. So a keyless scan leaves a drift record, unless it is known to be the table's first
// load, and knows every row that the stream has published.

// noteInterrupted finds the requests that an earlier process has begun. The rows that its stream
// published are unknown. Only the first Stream of a Runner may call it.
func (r *Runner) noteInterrupted() {
	r.mu.Lock()
	defer r.mu.Unlock()
	saved := r.Store.Status()
	for _, request := range saved.Queue {
		if progress := saved.ProgressOf(request.ID); progress != nil && progress.Begun() {
			r.interrupted[request.ID] = true
		}
	}
}

// noteStreamed follows keylessTables.observeRows.
func (s *Stream) noteStreamed(e *event.Event) {
	if e.Op == event.Delete || hasKey(e.Table) {
		return
	}
	name := e.Table.TableName().Fold(s.Caseless)
	if _, seen := s.runner.streamed[name]; !seen {
		s.runner.streamed[name] = s.keyless.counts[name]
	}
}

// repeats says why a scan may duplicate rows. The zero value means that it does not.
type repeats struct {
	reason  string
	clients []string // none means all
}

// findRepeats runs on the stream's goroutine, once the scan has its view.
func (k *keylessScan) findRepeats(s *Stream) repeats {
	k.mu.Lock()
	defer k.mu.Unlock()
	name := k.table.name
	clients := k.clientsOf(name)
	trackedBy, streamed := k.streamed[name.Fold(s.Caseless)]
	isThisTable := func(t snapshot.SavedName) bool {
		return sameTable(name, tablename.Name(t), s.Caseless)
	}
	firstLoads := []string{snapshot.ReasonStart, snapshot.ReasonAdded, snapshot.ReasonFill}
	switch {
	case k.table.rows > 0, slices.ContainsFunc(k.progress.Again, isThisTable):
		return repeats{"the snapshot of this table started over", clients}
	case !slices.Contains(firstLoads, k.request.Reason):
		return repeats{"the table's rows may have been published before this snapshot", clients}
	case streamed && trackedBy != k.counts:
		return repeats{"the stream published rows before the snapshot read them", clients}
	case k.interrupted[k.request.ID], strings.HasPrefix(k.request.ID, snapshot.MissedPrefix):
		return repeats{"the snapshot was interrupted, and the rows that were published before that are unknown", clients}
	case k.request.Reason == snapshot.ReasonAdded:
		clients = slices.DeleteFunc(slices.Clone(clients), func(client string) bool { return !k.hasReceived(client, name) })
		if len(clients) > 0 {
			return repeats{"the table was added again after an earlier snapshot", clients}
		}
	}
	return repeats{}
}

// hasReceived reports whether an earlier snapshot may have given a table to a client.
func (j *job) hasReceived(client string, name tablename.Name) bool {
	matches := func(patterns []string) bool {
		f, err := tablefilter.New(patterns)
		return err != nil || f.For(j.caseless).MatchName(name)
	}
	return slices.ContainsFunc(j.Store.Status().Ended, func(e snapshot.Ended) bool {
		published, reached := e.Request.TablesFor(client)
		gotRows := reached && e.Request.Repair == nil && e.Rows > 0
		return gotRows && matches(e.Captured) && matches(e.Request.Tables) && matches(published)
	})
}

// saveRepeats precedes the first chunk, because a replay emits a saved chunk without a scan.
func (k *keylessScan) saveRepeats(ctx context.Context) error {
	k.mu.Lock()
	k.recordRepeats(k.repeats)
	k.mu.Unlock()
	if k.Drift != nil {
		if err := k.Drift.Save(ctx); err != nil {
			return err
		}
	}
	k.repeats = repeats{}
	return nil
}

// recordRepeats also logs, because clients have no drift records. Runner.mu is held.
func (k *keylessScan) recordRepeats(r repeats) {
	if hasKey(k.watch.definition.Table) { // it only cannot be read in ranges
		return
	}
	name := k.table.name
	k.log.Warn("rows of a keyless table may repeat", "table", name.String(), "reason", r.reason, "hint", "add a primary key")
	if k.Drift != nil {
		k.Drift.Record(event.Drift{Schema: name.Schema, Table: name.Table, Caseless: k.caseless, Cause: event.DriftRepeated,
			Detail: "rows may be duplicates: " + r.reason, Clients: r.clients})
	}
}
