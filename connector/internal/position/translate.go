package position

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

const (
	// clockSkew is how far the clocks of two servers may differ.
	clockSkew = time.Hour
	// searchForLocalWrites is how much binlog before the file with the position is
	// searched for changes that only the new server has.
	searchForLocalWrites = 1 << 30
)

// Translate finds a position without GTIDs on this server. more reports whether
// changes follow it.
func (b *Binlog) Translate(ctx context.Context, cursor *event.Cursor) (pos event.Position, more bool, err error) {
	old := &cursor.Position
	if same, err := b.hasSameFiles(ctx, old); same || err != nil || old.ServerUUID == b.sv.UUID {
		pos = *old
		pos.ServerUUID = b.sv.UUID
		return pos, false, err
	}
	refuse := func(class error, why string, args ...any) (event.Position, bool, error) {
		return event.Position{}, false, b.otherServer(class, old, fmt.Sprintf(why, args...))
	}
	last := old.Fingerprint.Last
	switch {
	case last.IsZero():
		return refuse(event.ErrNoPosition, "no transaction has been read by which to find it")
	case last.Commit == 0:
		return refuse(event.ErrNoPosition, "without GTIDs, a failover needs MySQL 8.0 or later on all servers")
	case last.Reordered:
		return refuse(event.ErrNoPosition, "that server is a replica without replica_preserve_commit_order")
	}
	search := &originSearch{Binlog: b, read: old.Fingerprint, tables: b.captured()}
	if err := search.run(ctx); err != nil {
		return pos, false, err
	}
	obstacles, err := b.obstacles(ctx, search.matches > 0 && last.ServerID != b.sv.ID)
	switch {
	case err != nil:
		return pos, false, err
	case len(obstacles) > 0:
		return refuse(event.ErrNoPosition, "%s", strings.Join(obstacles, "; "))
	case search.matches == 0 && search.purged:
		return refuse(event.ErrPurged, "it has purged the last transaction that was read, %s", describeOrigin(last.Origin))
	case search.matches == 0:
		_, _, err := refuse(event.ErrNoPosition, "it lacks the last transaction that was read, %s", describeOrigin(last.Origin))
		return pos, false, &behindError{err}
	case search.matches > 1:
		return refuse(event.ErrNoPosition, "it has several transactions that were %s", describeOrigin(last.Origin))
	case !search.unread.IsZero():
		return refuse(event.ErrNoPosition, "it changed captured tables at %s:%d, before that position, in a transaction that has not been read", search.unread.File, search.unread.Start)
	case cursor.Progress > 0 && search.next.IsZero():
		_, _, err := refuse(event.ErrNoPosition, "it lacks a partly published transaction")
		return pos, false, &behindError{err}
	case cursor.Progress > 0 && search.next.ServerID != last.ServerID:
		return refuse(event.ErrNoPosition, "its next transaction may not be the one that is partly published")
	}
	return search.at, !search.next.IsZero(), nil
}

func (b *Binlog) otherServer(class error, pos *event.Position, why string) error {
	return b.Diag.Gone(class, fmt.Sprintf("the position %s:%d belongs to server %s, but the source is now %s, and %s", pos.File, pos.Offset, pos.ServerUUID, b.sv.UUID, why),
		"correct source.address, or "+remedy.VerifyAndMove+"; GTIDs make failovers more reliable", nil)
}

func describeOrigin(o event.Origin) string {
	return fmt.Sprintf("committed by server ID %d at %s", o.ServerID, time.UnixMicro(o.Commit).UTC().Format(time.RFC3339Nano))
}

// obstacles lists the settings with which this server's binlog may lack or reorder
// replicated transactions. replicated means that it is known to have been a replica.
func (b *Binlog) obstacles(ctx context.Context, replicated bool) (found []string, err error) {
	replica, err := b.s.Replication(ctx, b.sv)
	if err != nil || !replicated && len(replica.Channels) == 0 {
		return nil, err
	}
	if !b.sv.LogsReplicaUpdates() {
		found = append(found, "it has "+b.sv.ReplicaUpdatesVariable()+"=OFF")
	}
	if !b.sv.KeepsCommitOrder() {
		found = append(found, "it applies transactions in parallel without replica_preserve_commit_order")
	}
	if len(replica.Channels) > 1 {
		found = append(found, "it has several replication channels")
	}
	filtered, err := b.FilteredTables(ctx, replica)
	if len(filtered) > 0 {
		found = append(found, "its replication filters exclude "+diagnose.Names(filtered))
	}
	return found, err
}

// originSearch looks for the last transaction of a fingerprint, newest file first.
type originSearch struct {
	*Binlog
	read   event.Fingerprint
	tables *tablefilter.Filter

	matches int
	at      event.Position // after the match
	next    event.Stamp    // the first change after the match
	unread  event.Stamp    // a change before the match that the fingerprint does not cover
	purged  bool           // the binlog begins after the transaction
}

func (o *originSearch) run(ctx context.Context) error {
	files, err := o.s.Binlogs(ctx)
	if err != nil {
		return err
	}
	var searched uint64
	for _, file := range slices.Backward(files) {
		if o.matches > 0 {
			searched += file.Size
		}
		created, err := o.searchFile(ctx, file.Name)
		if err != nil {
			return err
		}
		begin := time.Unix(int64(created), 0)
		o.purged = begin.After(time.UnixMicro(o.read.Last.Commit).Add(clockSkew))
		oldest := o.read.Last.Commit
		if o.matches > 0 {
			oldest = min(oldest, o.read.Since)
		}
		if searched > searchForLocalWrites || begin.Add(clockSkew).Before(time.UnixMicro(oldest)) {
			break
		}
	}
	return nil
}

// searchFile reads one file. After the match, it reads on until the match is unique.
func (o *originSearch) searchFile(ctx context.Context, file string) (created uint32, err error) {
	last, earlierFile := o.read.Last, o.matches > 0
	var unread event.Stamp
	touches := false // the open transaction may change a captured table
events:
	for s, err := range o.Dumps.Events(ctx, o.scan(event.Position{File: file, Offset: 4, ByFile: true})) {
		if err != nil {
			return created, err
		}
		if created == 0 && s.Raw.Type == binlog.TypeFormatDescription {
			created = s.Raw.Time
		}
		afterMatch := o.matches > 0 && !earlierFile
		if current, _ := s.Machine.Position(); current != file && !afterMatch {
			break events
		}
		touches = touches || o.touchesCaptured(s)
		end := s.End()
		if end == nil {
			continue
		}
		t, touched := end.Txn.Stamp(), touches
		switch touches = false; {
		case t.IsZero():
		case t.Origin == last.Origin:
			o.matches++
			o.at = event.Position{ByFile: true, Fingerprint: o.read}
			o.at.Advance(end)
		case afterMatch:
			o.next = t
			break events
		case touched && !o.read.Covers(t.Origin):
			unread = t
		}
		// A match after such a transaction would be out of order, or would be refused.
		past := t.Commit > last.Commit && (t.ServerID == last.ServerID || touched) || t.Commit > last.Commit+clockSkew.Microseconds()
		if o.matches == 0 && past {
			break
		}
	}
	if o.matches > 0 && o.unread.IsZero() {
		o.unread = unread
	}
	return created, nil
}

func (o *originSearch) touchesCaptured(s *dump.Step) bool {
	if s.Raw.Type == binlog.TypeTableMap {
		t, err := binlog.ParseTableMap(s.Raw.Body())
		return err != nil || o.tables.Match(string(t.Schema), string(t.Table))
	}
	// A compressed transaction hides its tables. Account statements change none.
	return s.Raw.Type == binlog.TypePayload || slices.ContainsFunc(s.Emitted, func(e *event.Event) bool {
		return e.Kind == event.DDL && e.Stmt != nil && len(e.Stmt.Changes) > 0 && e.Stmt.Concerns(o.tables.Match, o.tables.MatchSchema)
	})
}

// FilteredTables returns the captured tables that no replication channel applies.
func (b *Binlog) FilteredTables(ctx context.Context, replica source.Replication) (names []string, err error) {
	s, sv := b.s, b.sv
	if !replica.HasFilters() {
		return nil, nil
	}
	all, err := s.TableNames(ctx)
	if err != nil {
		return nil, err
	}
	tables, replicated := b.captured(), false
	for schema, table := range all {
		switch {
		case !tables.Match(schema, table):
		case replica.Applies(sv.Folded(schema), sv.Folded(table)):
			replicated = true
		default:
			names = append(names, schema+"."+table)
		}
	}
	if !replicated && !sv.ReadOnly() { // the tables are its own, and it replicates others
		return nil, nil
	}
	return names, nil
}
