package position

import (
	"context"
	"errors"
	"slices"
	"strings"
	"uuid"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// FindErrant returns an unread transaction in which this server changed captured rows by itself,
// before a transaction that the cursor has read on another server. The stream publishes it out of
// order, or on MariaDB maybe never. The result is zero if there is none.
func (b *Binlog) FindErrant(ctx context.Context, cursor *event.Cursor, changesRows func(*event.Statement) bool) (event.GTID, error) {
	search := &errantSearch{Binlog: b, read: cursor.Position.GTIDs.Clone(), changesRows: changesRows}
	if cursor.Done != nil {
		search.read = search.read.Union(cursor.Done.GTIDs)
	}
	search.last.Add(cursor.Position.Fingerprint.Last.GTID)
	if cursor.Progress > 0 {
		search.read.Add(cursor.Open)
		search.last.Add(cursor.Open)
	}
	from, err := search.start(ctx)
	if from == nil || err != nil {
		return event.GTID{}, err
	}
	return search.run(ctx, *from)
}

type errantSearch struct {
	*Binlog
	read        event.GTIDSet
	last        event.GTIDSet // the search ends when it has seen these
	changesRows func(*event.Statement) bool
}

func (e *errantSearch) hasOwnUnread(set event.GTIDSet) bool {
	return slices.ContainsFunc(origins(set.Subtract(e.read)), e.wrote)
}

// start returns where to search, or nil if GTID sets show that there is nothing to find.
func (e *errantSearch) start(ctx context.Context) (*event.Position, error) {
	executed, read, err := e.s.ExecutedGTIDs(ctx, e.sv, e.read)
	if err != nil || !e.hasOwnUnread(executed) {
		return nil, err
	}
	hasStamp := !e.last.IsEmpty()
	if !hasStamp {
		e.last = read
	}
	newest, err := e.newestFile(ctx, func(before event.GTIDSet) bool { return !before.ContainsSet(e.last) })
	if newest == "" {
		return nil, err
	}
	oldest, err := e.newestFile(ctx, func(before event.GTIDSet) bool { return !e.hasOwnUnread(before) })
	if err != nil {
		return nil, err
	}
	files, err := e.s.Binlogs(ctx)
	first := max(indexOf(files, oldest), 0)
	end := indexOf(files, newest) + 1
	if first >= end {
		return nil, err
	}
	file := lastFiles(files[first:end], searchForLocalWrites)[0].Name
	if e.sv.MariaDB || !e.sv.GTIDs || !hasStamp {
		return new(startOf(file)), nil
	}
	// MySQL skips the read transactions much faster than it sends them.
	header, err := e.readHeader(ctx, file)
	from := startOf(file)
	from.GTIDs = e.read.Subtract(e.last).Union(header.Before)
	return &from, err
}

func (e *errantSearch) run(ctx context.Context, from event.Position) (none event.GTID, _ error) {
	changes := changeWatch{tables: e.captured()}
	sawCaptured := false // only Match sees into compressed transactions, and each table only once
	scan := e.scan(from)
	scan.Purpose = "the new server's own changes"
	scan.Configure = func(o *binlog.Options) {
		o.Match = func(schema, table string) bool {
			sawCaptured = sawCaptured || changes.tables.Match(schema, table)
			return false
		}
	}
	changesByDDL := func(ev *event.Event) bool { return ev.Kind == event.DDL && ev.Stmt != nil && e.changesRows(ev.Stmt) }
	var own event.GTID // the latest unread one that changed captured rows
	touched := false
	for s, err := range e.Dumps.Events(ctx, scan) {
		if err != nil {
			return none, err
		}
		hasRows := changes.touchesRows(s) && (sawCaptured || s.Truncated())
		touched = touched || hasRows || slices.ContainsFunc(s.Emitted, changesByDDL)
		if s.End() == nil {
			continue
		}
		switch g := s.End().Txn.GTID; {
		case g.IsZero():
		case g.IsMariaDB() && g.Domain == own.Domain && g.Seq > own.Seq && !e.wrote(g):
			// Another server has counted on from it, so it was replicated. A position need not name former primaries.
			own = none
		case e.read.Contains(g) && own != none:
			return own, nil
		case !e.read.Contains(g) && e.wrote(g) && touched:
			own = g
		}
		if s.After.GTIDs.ContainsSet(e.last) {
			break
		}
		touched = false
	}
	return none, nil
}

// wrote reports whether a transaction originated on this server. A group's have the group's UUID.
func (b *Binlog) wrote(g event.GTID) bool {
	if g.IsMariaDB() {
		return g.Server == b.sv.ID
	}
	return uuid.UUID(g.SID).String() == b.sv.UUID
}

// origins returns a GTID for each writer in a set.
func origins(set event.GTIDSet) (all []event.GTID) {
	for text := range strings.SplitSeq(set.String(), ",") {
		if uuid, _, isMySQL := strings.Cut(text, ":"); isMySQL {
			text = uuid + ":1"
		}
		if g, err := event.ParseGTID(text); err == nil && !g.IsZero() {
			all = append(all, g)
		}
	}
	return all
}

// errantPurge returns the unread transactions that a new server has purged, if all are its own. It must
// still have one of another server that was read, which shows that they preceded the switchover.
func (b *Binlog) errantPurge(ctx context.Context, pos *event.Position) (none event.GTIDSet, _ error) {
	hasOthers := func(set event.GTIDSet) bool {
		return slices.ContainsFunc(origins(set), func(g event.GTID) bool { return !b.wrote(g) })
	}
	first, err := b.Resolver(dump.Identity{}).earliest(ctx)
	lost := first.GTIDs.Subtract(pos.GTIDs)
	if err != nil || lost.IsEmpty() || hasOthers(lost) {
		return none, err
	}
	executed, read, err := b.s.ExecutedGTIDs(ctx, b.sv, pos.GTIDs)
	holdsRead := hasOthers(read.Subtract(first.GTIDs)) && !read.Behind(first.GTIDs)
	if err != nil || !holdsRead || !executed.ContainsSet(read) {
		return none, err
	}
	return lost, nil
}

// checkErrantPurge fails if only an errantPurge keeps a new server from sending what follows pos.
// The error has the cure errcode.Earliest, with which recovery skips those transactions.
func (b *Binlog) checkErrantPurge(ctx context.Context, pos *event.Position) error {
	lost, err := b.errantPurge(ctx, pos)
	if lost.IsEmpty() {
		return err
	}
	if b.sv.MariaDB && !errors.Is(b.CheckDump(ctx, *pos), event.ErrPurged) { // it skips those in a domain that was read
		return nil
	}
	if err := b.CheckGTID(ctx, pos); err != nil { // the skip discards the fingerprint
		return err
	}
	return errcode.Earliest.Mark(b.Diag.Purged("the new source server has purged only transactions of its own, from before the switchover: "+lost.String(), nil))
}
