package snapshotter

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// listTables queues the tables that remain to be read, and reports whether all
// are finished.
func (j *job) listTables(ctx context.Context, reader Reader, source *Source) (complete bool, err error) {
	j.mu.Lock()
	first, noted := !j.listed, j.progress.Noted
	j.mu.Unlock()
	var names, visible []tablename.Name // visible includes those that no recipient publishes
	var grants []string
	var recipients RecipientsOf
	var empty bool // the application has not created its tables yet
	var estimates map[tablename.Name]int64
	if repair := j.request.Repair; repair != nil {
		names = []tablename.Name{tablename.Name(repair.Table)}
		visible = names
		estimates = map[tablename.Name]int64{names[0]: int64(repair.Len())}
	} else {
		scope, err := newScope(&j.request)
		if err != nil {
			return false, j.fatal(errcode.SnapshotRequestRejected, "snapshot "+j.request.ID+": "+err.Error(), "start it again after running: "+tableread.CancelCommand)
		}
		// Asking first means that a table which appears meanwhile cannot make the patterns look wrong.
		if first && j.request.Reason == snapshot.ReasonStart {
			if empty, err = reader.Empty(ctx, source.End.ServerUUID, scope.wanted); err != nil {
				return false, err
			}
		}
		if visible, grants, err = reader.List(ctx, source.End.ServerUUID, scope.wanted); err != nil {
			return false, err
		}
		if grants, err = scope.neededGrants(ctx, reader, source.End.ServerUUID, grants); err != nil {
			return false, err
		}
		visible, grants, err = j.includeDenied(ctx, reader, source, scope, visible, grants)
		if err != nil {
			return false, err
		}
		names, recipients, err = j.selectTables(ctx, scope, visible, source.Caseless)
		if err != nil {
			return false, err
		}
		if first {
			estimates = reader.Estimate(ctx, source.End.ServerUUID, names)
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.caseless, j.grants = source.Caseless, grants
	j.recipients = recipients
	if first {
		if err := j.checkCoverage(visible, empty); err != nil {
			return false, err
		}
		if len(names) == 0 && len(visible) > 0 {
			j.log.Warn("snapshot matches no table that a recipient publishes", "tables", j.request.Tables, "hint", "check the tables of the sinks; to repeat an outbox, name it without wildcards")
		}
		j.estimates = estimates
		for _, name := range names { // an earlier process started the tables in this order
			j.finished[name] = j.progress.Upto != nil && !j.progress.Upto.Before(snapshot.SavedName(name))
		}
	}
	j.listed, j.listedAt = true, noted
	j.queue(names)
	j.publishStatus()
	j.changed.Broadcast()
	return len(j.pending) == 0 && len(j.active) == 0, nil
}

// includeDenied adds the tables that a pattern names without wildcards, but that the source hides
// for lack of a grant. They then fail and are retried like any other, so it removes their grants
// from those of the omitted tables.
func (j *job) includeDenied(ctx context.Context, reader Reader, source *Source, scope scope, visible []tablename.Name, grants []string) ([]tablename.Name, []string, error) {
	if len(grants) == 0 {
		return visible, grants, nil
	}
	var hidden []tablename.Name
	for _, n := range tablefilter.Unlisted(visible, j.Captured.Patterns(), j.request.Tables, slices.Concat(j.request.Scope()...)) {
		if j.Captured.For(source.Caseless).MatchName(n) && scope.match(n.WithCaseless(source.Caseless)) {
			hidden = append(hidden, n)
		}
	}
	if len(hidden) == 0 {
		return visible, grants, nil
	}
	denied, err := reader.Denied(ctx, source.End.ServerUUID, hidden)
	for name, grant := range denied {
		visible = append(visible, name)
		grants = lists.Delete(grants, grant)
	}
	slices.SortFunc(visible, tablename.Compare)
	return visible, grants, err
}

// selectTables returns the tables that some recipient gets.
func (j *job) selectTables(ctx context.Context, scope scope, visible []tablename.Name, caseless bool) (names []tablename.Name, recipients RecipientsOf, err error) {
	names = slices.DeleteFunc(slices.Clone(visible), func(n tablename.Name) bool {
		return !scope.match(n.WithCaseless(caseless))
	})
	if j.HeldBack != nil {
		names = slices.DeleteFunc(names, j.HeldBack(j.request.Recipients(), caseless))
	}
	if j.Recipients != nil {
		recipients, err = j.Recipients(ctx, &j.request, caseless)
	}
	if recipients != nil {
		names = slices.DeleteFunc(names, func(n tablename.Name) bool {
			_, ok := recipients(n)
			return !ok
		})
	}
	return names, recipients, err
}

// clientsOf returns the recipients of a table's chunks, or none for all. A table that was begun
// under other settings is finished for all recipients of the request.
func (j *job) clientsOf(name tablename.Name) []string {
	if j.recipients != nil {
		if clients, ok := j.recipients(name); ok {
			return clients
		}
	}
	return j.request.Recipients()
}

// queue sets the pending tables: unread ones first, then those to read again.
func (j *job) queue(names []tablename.Name) {
	again := map[tablename.Name]bool{}
	for _, t := range j.progress.Again {
		again[tablename.Name(t).Fold(j.caseless)] = true
	}
	var unread, reread []tablename.Name
	for _, name := range names {
		switch {
		case slices.ContainsFunc(j.active, func(t *table) bool { return t.name == name }):
		case !j.finished[name]:
			unread = append(unread, name)
		case again[name.Fold(j.caseless)]:
			reread = append(reread, name)
		}
	}
	j.pending = append(unread, reread...)
}

// checkCoverage reports what the request would otherwise omit silently.
func (j *job) checkCoverage(names []tablename.Name, empty bool) error {
	grants := strings.Join(j.grants, "; ")
	if empty && len(names) == 0 && grants == "" {
		j.log.Info("source has no tables to snapshot yet", "hint", "the rows of new tables arrive through the binlog")
		return nil
	}
	forAllTables := j.request.Reason == snapshot.ReasonStart || j.request.Reason == snapshot.ReasonLost
	if len(names) == 0 && forAllTables && !j.progress.Begun() {
		// No operator checks the result of such a request, so it must not end.
		what, remedy := "the snapshot matches no table", "check tables and snapshot.tables"
		if grants != "" {
			what += ", and user " + j.User + " lacks SELECT on the requested tables"
			remedy = "run on the source: " + grants
		}
		return j.fatal(errcode.SnapshotNoTables, what, remedy+"; the snapshot starts once a table matches, or you can cancel it: "+tableread.CancelCommand)
	}
	if grants != "" {
		j.log.Warn("snapshot omits tables without SELECT privilege", "hint", j.warning())
	}
	if len(names) == 0 {
		j.log.Warn("snapshot matches no visible table", "tables", j.request.Tables, "hint", grants)
	}
	for _, table := range slices.Sorted(maps.Keys(j.request.Where)) {
		if !slices.ContainsFunc(names, func(n tablename.Name) bool { return sameName(table, n.String(), j.caseless) }) {
			j.log.Warn("snapshot condition matches no visible table", "table", table, "hint", grants)
		}
	}
	return nil
}

func (j *job) warning() string {
	if len(j.grants) == 0 {
		return ""
	}
	return "user " + j.User + " lacks SELECT on tables that snapshot " + j.request.ID + " can match, so they are omitted; run on the source: " +
		strings.Join(j.grants, "; ") + "; then request them with: binlogmq snapshot start"
}

// condition returns the requested condition for a table, or "".
func (j *job) condition(name tablename.Name) string {
	where := j.request.Where
	if text, ok := where[name.String()]; ok || !j.caseless {
		return text
	}
	for _, table := range slices.Sorted(maps.Keys(where)) {
		if strings.EqualFold(table, name.String()) {
			return where[table]
		}
	}
	return ""
}
