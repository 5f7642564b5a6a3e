package position

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

const (
	// clockSkew is how far the clocks of two servers may differ.
	clockSkew = time.Hour
	// longestLocalRun is how much a lagging replica may log by itself between two replicated
	// transactions. After more, it counts as promoted.
	longestLocalRun = 64 << 20
)

// originSearch looks for the last transaction of a fingerprint, newest file first.
type originSearch struct {
	*Binlog
	read  event.Fingerprint
	files []source.BinlogFile

	// filtered also accepts an earlier transaction, if no captured change was read after it.
	// A replica applies the transactions of one origin in order, so it then has them all.
	filtered bool

	matches int
	at      event.Position // after the match
	next    event.Stamp    // the first change after the match
	purged  bool           // the binlog begins after the transaction

	earlier, later bool // such transactions from the same origin have been seen
}

// findOrigin searches for the position of a fingerprint from another server.
func (b *Binlog) findOrigin(ctx context.Context, read event.Fingerprint) (*originSearch, error) {
	files, err := b.s.Binlogs(ctx)
	if err != nil {
		return nil, err
	}
	exact := &originSearch{Binlog: b, read: read, files: files}
	if err := exact.searchLikelyFile(ctx); err != nil || exact.matches > 0 {
		return exact, err
	}
	if err := exact.run(ctx); err != nil || exact.matches > 0 || read.Captured.Commit == 0 || read.Captured == read.Last.Origin {
		return exact, err
	}
	filtered := &originSearch{Binlog: b, read: read, files: files, filtered: true}
	return filtered, filtered.run(ctx)
}

// wanted returns the oldest transaction that matches.
func (o *originSearch) wanted() event.Origin {
	if o.filtered {
		return o.read.Captured
	}
	return o.read.Last.Origin
}

// readAfterCaptured reports whether the commit time of t is between the last captured change
// and the position.
func (o *originSearch) readAfterCaptured(t event.Origin) bool {
	return o.filtered && t.ServerID == o.read.Captured.ServerID && t.Commit > o.read.Captured.Commit && o.read.Covers(t)
}

// searchLikelyFile skips a backlog by bisection, and reads on from there. It can miss the match if
// commit times are out of order.
func (o *originSearch) searchLikelyFile(ctx context.Context) error {
	i, err := lastAccepted(o.files, func(file string) (bool, error) {
		for s, err := range o.Dumps.Events(ctx, o.scan(startOf(file))) {
			if err != nil {
				return true, withoutServerError(err)
			}
			if first := s.Stamp(); !first.IsZero() {
				return first.Commit <= o.read.Last.Commit, nil
			}
		}
		return false, nil
	})
	i = max(i, 0)
	if err == nil && i < len(o.files)-1 { // run begins with the newest
		_, err = o.searchFile(ctx, o.files[i].Name, true)
	}
	if o.matches == 0 {
		return withoutServerError(err)
	}
	return err
}

func (o *originSearch) run(ctx context.Context) error {
	for _, file := range slices.Backward(o.files) {
		created, err := o.searchFile(ctx, file.Name, false)
		if err != nil || o.matches > 0 {
			return err
		}
		begin := time.Unix(int64(created), 0)
		o.purged = begin.After(time.UnixMicro(o.read.Last.Commit).Add(clockSkew))
		if begin.Add(clockSkew).Before(time.UnixMicro(o.wanted().Commit)) {
			return nil
		}
	}
	o.purged = o.purged || o.later && !o.earlier
	return nil
}

// searchFile reads one file, or with onward also later ones. After the match, it reads on until the match is unique.
func (o *originSearch) searchFile(ctx context.Context, file string, onward bool) (created uint32, err error) {
	last := o.read.Last
	var localRun uint64 // bytes since the latest transaction from the same origin
	changes := changeWatch{tables: o.captured()}
	for s, err := range o.Dumps.Events(ctx, o.scan(event.Position{File: file, Offset: 4, ByFile: true})) {
		if err != nil {
			return created, err
		}
		if created == 0 && s.Raw.Type == binlog.TypeFormatDescription {
			created = s.Raw.Time
		}
		afterMatch := o.matches > 0
		if current, _ := s.Machine.Position(); current != file && !afterMatch && !onward {
			break
		}
		localRun += uint64(s.Raw.Size)
		t, captured := changes.ended(s)
		switch {
		case t.IsZero():
			continue
		case t.Origin == o.wanted():
			o.matches++
			o.moveAfter(s)
		case o.readAfterCaptured(t.Origin) && !captured:
			o.matches = max(o.matches, 1)
			o.moveAfter(s)
		case afterMatch:
			o.next = t
		}
		if t.ServerID == last.ServerID {
			o.earlier, o.later = o.earlier || t.Commit < last.Commit, o.later || t.Commit > last.Commit
			localRun = 0
		}
		// A match after such a transaction would be out of order.
		promoted := captured && localRun > longestLocalRun
		later := t.Commit > last.Commit && (t.ServerID == last.ServerID || promoted)
		laterDespiteSkew := t.Commit > last.Commit+clockSkew.Microseconds()
		missed := o.matches == 0 && (later || laterDespiteSkew)
		if o.next == t || missed {
			break
		}
	}
	return created, nil
}

func (o *originSearch) moveAfter(s *dump.Step) {
	o.at = event.Position{ByFile: true, Fingerprint: o.read}
	o.at.Advance(s.End())
}
