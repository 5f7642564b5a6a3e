package position

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// searchForLocalWrites is how much binlog before the file with the match is
// searched for changes that only the new server has.
const searchForLocalWrites = 1 << 30

// localChanges describes what a new server has logged before the match, and was never read.
type localChanges struct {
	search *originSearch
	ddl    *schema.LocalDDL

	exist    bool              // some concern captured tables, even if they are harmless
	first    event.Stamp       // the first transaction that may have changed captured rows or their messages
	accepted event.Fingerprint // covers all such transactions, unless mixed is set
	mixed    bool              // commit times do not distinguish them from read ones
	complete bool              // no earlier binlog can have had any
	matches  int               // transactions with the wanted origin

	pending []binlog.Statement // of the open transaction
}

// findLocalChanges reads the binlog up to the match.
func (o *originSearch) findLocalChanges(ctx context.Context) (*localChanges, error) {
	found, err := o.lookBack(ctx, searchForLocalWrites)
	if err == nil && found.exist && o.Protected() && !found.complete {
		return o.lookBack(ctx, math.MaxUint64) // column rules need every rename
	}
	return found, err
}

func (o *originSearch) lookBack(ctx context.Context, budget uint64) (*localChanges, error) {
	files, err := o.filesBeforeMatch(ctx, budget)
	if err != nil {
		return nil, err
	}
	charsets, err := o.s.Charsets(ctx, o.sv)
	if err != nil {
		return nil, err
	}
	if err := o.History.Load(ctx); err != nil {
		return nil, o.Diag.StopOf(err)
	}
	options := schema.ViewOptions{Server: o.sv.Dialect(), Scope: o.captured().MatchSchema, Charsets: charsets}
	for {
		found := &localChanges{search: o, ddl: o.History.LocalDDL(options), accepted: o.read}
		reached, err := found.scan(ctx, files[0].Name, charsets)
		// A file from before a change of gtid_mode, or one that has just expired, must not stop a failover.
		code := errcode.Of(o.Diag.Classify(err))
		unreadable := code == errcode.SourceGTIDModeChanged || code == errcode.SourceBinlogPurged
		files = files[max(indexOf(files, reached), 0)+1:]
		if !unreadable || len(files) == 0 {
			return found, err
		}
	}
}

// filesBeforeMatch returns the file with the match, and the earlier ones that may have unread changes.
func (o *originSearch) filesBeforeMatch(ctx context.Context, budget uint64) ([]source.BinlogFile, error) {
	files := o.files[:indexOf(o.files, o.at.File)+1]
	if len(files) == 0 { // the match is in a file that began during the search
		files = o.files
	}
	files = lastFiles(files, budget)
	covered := time.UnixMicro(min(o.wanted().Commit, o.read.Since)).Add(-clockSkew)
	i, err := lastAccepted(files, func(file string) (bool, error) {
		header, err := o.readHeader(ctx, file)
		return err == nil && int64(header.Created) < covered.Unix(), withoutServerError(err)
	})
	return files[max(i, 0):], err
}

// lastFiles returns the last file, and about budget bytes before it.
func lastFiles(files []source.BinlogFile, budget uint64) []source.BinlogFile {
	first := len(files) - 1
	for size := uint64(0); first > 0 && size <= budget; size += files[first].Size {
		first--
	}
	return files[first:]
}

func indexOf(files []source.BinlogFile, name string) int {
	return slices.IndexFunc(files, func(f source.BinlogFile) bool { return f.Name == name })
}

// scan reads from the start of a file to the match, and returns the last file that it has entered.
func (l *localChanges) scan(ctx context.Context, file string, charsets map[uint32]string) (string, error) {
	o := l.search
	scan := o.scan(event.Position{File: file, Offset: fileStart, ByFile: true})
	scan.Purpose, scan.Until = "the new server's own changes", o.at
	scan.Configure = func(opt *binlog.Options) { opt.Tables, opt.Charsets = l, charsets }
	l.complete = event.FileNumber(file) == 1
	changes := changeWatch{tables: o.captured()}
	hasRows := false
	for s, err := range o.Dumps.Events(ctx, scan) {
		if err != nil {
			return file, err
		}
		file = s.After.File
		if s.Raw.Type == binlog.TypeFormatDescription {
			copied := s.Raw.ServerID == o.read.Last.ServerID // with the disk of the former server
			l.complete = l.complete || copied || int64(s.Raw.Time) < time.UnixMicro(o.read.Since).Unix()
		}
		hasRows = hasRows || changes.touchesRows(s)
		t, captured := changes.ended(s)
		if s.End() == nil {
			continue
		}
		if !t.IsZero() {
			l.add(t, captured, hasRows)
		}
		l.pending = nil
		hasRows = false
		if s.After.Reached(&o.at) {
			return file, nil
		}
	}
	return file, binlog.ErrStreamEnd
}

// Table implements binlog.Tables.
func (*localChanges) Table(*binlog.TableMap) (*event.Table, error) { return nil, nil }

// Changed implements binlog.Tables.
func (l *localChanges) Changed(st *binlog.Statement) error {
	kept := *st
	kept.Text, kept.Schema = bytes.Clone(st.Text), bytes.Clone(st.Schema)
	l.pending = append(l.pending, kept)
	return nil
}

// add judges a transaction.
func (l *localChanges) add(t event.Stamp, captured, hasRows bool) {
	o := l.search
	if t.Origin == o.wanted() && !o.filtered {
		l.matches++
	}
	between := captured && o.readAfterCaptured(t.Origin) // a clock that went back can put it there
	local := between || !o.read.Covers(t.Origin)
	harmless := !hasRows && len(l.pending) > 0
	for i := range l.pending {
		harmless = l.ddl.Add(&l.pending[i], local) && harmless
	}
	if !local || !captured {
		return
	}
	l.exist = true
	if harmless {
		return
	}
	l.first = cmp.Or(l.first, t)
	others := l.accepted.Others[:]
	i := slices.IndexFunc(others, func(known event.Origin) bool { return known.ServerID == t.ServerID || known == event.Origin{} })
	if i < 0 {
		i = len(others) - 1 // the origin that was read longest ago
	}
	others[i] = event.Origin{ServerID: t.ServerID, Commit: max(t.Commit, others[i].Commit)}
	l.mixed = l.mixed || between || t.ServerID == o.read.Last.ServerID
}

// localError is a lost position that an operator may continue from.
type localError struct {
	error
	changes *localChanges
}

func (e *localError) Unwrap() error { return e.error }

// stop returns the error for a position before which the server has changed captured tables.
func (l *localChanges) stop(old *event.Position) error {
	o := l.search
	why := fmt.Sprintf("it changed captured tables at %s:%d, before that position, in a transaction that has not been read", l.first.File, l.first.Start)
	traceable := l.complete && l.ddl.Traceable()
	switch {
	case l.mixed:
	case o.Protected() && !traceable:
		why += "; column rules cannot follow all of its renames and copies"
	default:
		return errcode.Continue.Mark(&localError{o.otherServer(event.ErrNoPosition, old, why), l})
	}
	return o.otherServer(event.ErrNoPosition, old, why)
}

// AcceptLocalChanges returns the cursor's position with a fingerprint that counts this server's own
// changes as read, so that [Binlog.Translate] passes them. It first saves their lineage (I16).
func (b *Binlog) AcceptLocalChanges(ctx context.Context, cursor event.Cursor) (event.Position, error) {
	_, _, err := b.Translate(ctx, &cursor)
	local, ok := errors.AsType[*localError](err)
	if !ok {
		return cursor.Position, err
	}
	local.changes.ddl.RecordLineage(local.changes.search.at)
	cursor.Position.Fingerprint = local.changes.accepted
	return cursor.Position, b.History.Save(ctx, event.Position{})
}
