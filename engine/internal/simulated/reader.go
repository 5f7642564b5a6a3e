package simulated

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// maxPendingChunks is how many unacknowledged chunks make a snapshot wait.
const maxPendingChunks = 2

// reader is one call of Read.
type reader struct {
	*Source
	at      event.Position
	ordinal int64
	put     func(context.Context, []*event.Event) error
	primary bool
	chunks  *snapshot.Reading // nil without snapshots
}

func (r *reader) report(change func(*connector.Status)) {
	if r.primary {
		r.mu.Lock()
		defer r.mu.Unlock()
		change(&r.status)
	}
}

// step emits one saved chunk, transaction or new chunk, or else waits.
func (r *reader) step(ctx context.Context) error {
	db := r.db
	db.mu.Lock()
	err, changed, end := r.check(r.at), db.changed, db.position(db.last, db.size, db.executed)
	next, found, waits := r.next()
	txn, after := db.begin(next), r.at
	after.GTIDs = after.GTIDs.Clone()
	db.advance(&after, next)
	db.mu.Unlock()
	if err != nil {
		return err
	}
	r.report(func(s *connector.Status) {
		s.Connected = true
		s.LagKnown = true
		s.Behind = found
		s.CommitWait = ""
		if waits {
			s.CommitWait = "the source has not committed"
		}
	})
	if r.chunks != nil {
		if chunk, err := r.chunks.At(ctx, r.ordinal, r.capture()); err != nil {
			return err
		} else if chunk != nil {
			return r.emitChunk(ctx, chunk)
		}
	}
	if found && r.cursors != nil {
		cursors, err := r.cursors(ctx)
		if err != nil {
			sleep(ctx, nil)
			return nil
		}
		db.decode(next, cursors)
	}
	if found {
		return r.emitTransaction(ctx, next, txn, after)
	}
	r.report(func(s *connector.Status) { s.File, s.Offset, s.ServerUUID = end.File, end.Offset, end.ServerUUID })
	if r.primary && r.snapshot {
		if progress, err := r.takeSnapshot(ctx, changed); progress || err != nil {
			return err
		}
	}
	sleep(ctx, changed)
	return nil
}

func (r *reader) emitTransaction(ctx context.Context, t transaction, txn *event.Txn, after event.Position) error {
	var events []*event.Event
	skipped := int64(0)
	for _, skip := range r.saved.Skips {
		if skip.Transaction().Same(txn.ID()) {
			skipped = skip.Ordinals
		}
	}
	switch {
	case skipped > 1:
		events = append(events, &event.Event{Kind: event.Rows, Rows: uint32(skipped - 1)})
	case skipped == 1:
	case t.unreadable:
		return &unreadable{connector.StopError{Destination: r.config.Name, Code: errcode.BinlogStatementFormat, Problem: "a statement changed rows"}, txn.ID()}
	default:
		events = r.captured(t)
	}
	if r.chunks != nil {
		r.chunks.Beyond()
	}
	r.at = after
	return r.emit(ctx, txn, events)
}

// unreadable is the error for a transaction that stops the reader.
type unreadable struct {
	connector.StopError
	id event.TxnID
}

func (e *unreadable) Transaction() (event.TxnID, bool) { return e.id, true }
func (e *unreadable) Unwrap() error                    { return &e.StopError }

func (r *reader) emitChunk(ctx context.Context, c *snapshot.Chunk) error {
	txn := &event.Txn{File: r.at.File, Start: r.at.Offset, ServerUUID: r.at.ServerUUID, Time: c.Time, Snapshot: c.Snapshot}
	var events []*event.Event
	var contents []Change
	for _, part := range c.Parts {
		e := &event.Event{Kind: event.Rows, Op: event.Insert, Table: c.Table, Rows: uint32(part.Rows), Raw: part.Raw}
		e.Images.After = c.Table.AllColumns()
		events = append(events, e)
		contents = append(contents, Change{Table: c.Table.Name, Large: len(part.Raw) > messageLimit})
	}
	id := txn.ID().String()
	r.db.mu.Lock()
	r.db.contents[id] = append(r.db.contents[id], contents...) // a chunk that is read again keeps its name
	r.db.mu.Unlock()
	return r.emit(ctx, txn, events)
}

// emit numbers the rows and delivers them between a Begin and an End, in two parts,
// so that a cursor can stop inside the transaction.
func (r *reader) emit(ctx context.Context, txn *event.Txn, rows []*event.Event) error {
	index := int64(0)
	for i, e := range rows {
		e.Ordinal, e.Index, e.Last = r.ordinal+1, index, e.Kind == event.Rows && i == len(rows)-1
		index += int64(e.Rows)
		r.ordinal += max(1, int64(e.Rows)) // DDL takes one
	}
	r.ordinal++
	events := slices.Concat([]*event.Event{{Kind: event.Begin}}, rows, []*event.Event{{Kind: event.End, Ordinal: r.ordinal, Index: index}})
	for _, e := range events {
		e.Txn, e.File, e.Start, e.Next, e.Time, e.Size = txn, txn.File, txn.Start, r.at.Offset, txn.Time, 100+len(e.Raw)
	}
	half := (len(events) + 1) / 2
	if err := r.put(ctx, events[:half]); err != nil {
		return err
	}
	r.delay(ctx)
	return r.put(ctx, events[half:])
}

// takeSnapshot reads the next table of the current request as one chunk. The
// reader is at the end of the binlog, unless changed is closed.
func (r *reader) takeSnapshot(ctx context.Context, changed <-chan struct{}) (progress bool, err error) {
	log := r.saved.Snapshots
	if err := log.Release(ctx); err != nil {
		return false, err
	}
	request, before, active := log.Current()
	pending, _ := log.Pending()
	state := connector.SnapshotNone
	if active && pending >= maxPendingChunks {
		state = connector.SnapshotWaiting
	}
	r.report(func(s *connector.Status) { s.Snapshot.State = state })
	if !active || state == connector.SnapshotWaiting {
		return false, nil
	}
	after := before
	if after.Of != r.capture() {
		after.Of, after.Upto = r.capture(), nil
	}
	table := r.nextTable(request, after.Upto)
	if table == "" {
		if err = log.Finish(ctx, request.ID); err == nil {
			r.db.OnFinish(request.ID)
		}
		return true, err
	}
	chunk := &snapshot.Chunk{
		Ordinal: r.ordinal, End: r.ordinal + 1, Counts: r.capture(), Time: time.Now().UnixMicro(),
		Snapshot: &event.Snapshot{ID: request.ID, Clients: request.Recipients()}, Before: before,
	}
	r.db.mu.Lock()
	chunk.Table = r.db.definitions[table]
	rows, current := r.db.selectAll(table), r.db.changed == changed
	r.db.mu.Unlock()
	if !current {
		return true, nil
	}
	for _, row := range rows {
		chunk.Parts = append(chunk.Parts, snapshot.Part{Rows: 1, Raw: row.appendImage(nil, chunk.Table)})
	}
	after.Upto, after.Rows = &snapshot.SavedName{Schema: Schema, Table: table}, after.Rows+int64(len(rows))
	chunk.After, chunk.End = after, chunk.End+int64(len(rows))
	if !r.process.Dead() {
		r.db.OnChunk(request, chunk)
	}
	switch err := r.chunks.Append(ctx, chunk); {
	case errors.Is(err, snapshot.ErrPassed), errors.Is(err, snapshot.ErrEnded):
		return false, nil
	case err != nil:
		return false, err
	}
	return true, r.emitChunk(ctx, chunk)
}

func (r *reader) nextTable(request snapshot.Request, done *snapshot.SavedName) string {
	wanted, err := tablefilter.New(request.Tables)
	if err != nil {
		panic(err)
	}
	for _, table := range r.db.Tables {
		if r.tables.Match(Schema, table) && wanted.Match(Schema, table) && (done == nil || table > done.Table) {
			return table
		}
	}
	return ""
}

// Prepare must be called once outside synctest. The compressor of snapshot chunks is
// global, and would otherwise belong to the first bubble that uses it.
func Prepare(ctx context.Context) error {
	log, table := snapshot.NewLog(nil), definition("t", firstColumns)
	chunk := &snapshot.Chunk{
		End: 2, Table: table, Snapshot: &event.Snapshot{ID: "r"}, After: snapshot.Progress{Request: "r"},
		Parts: []snapshot.Part{{Rows: 1, Raw: row{}.appendImage(nil, table)}},
	}
	if err := errors.Join(log.Order(ctx, snapshot.Request{ID: "r"}), log.Append(ctx, chunk)); err != nil {
		return err
	}
	_, err := log.At(ctx, 0, "")
	return err
}
