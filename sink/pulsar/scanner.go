package pulsar

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// Survey implements sink.Broker. Pulsar answers for one partition at a time.
func (s *Sink) Survey(context.Context, map[string]int32) (sink.ScanFunc, error) { return nil, nil }

// Scan implements sink.Broker. Pulsar does not report whether retention has removed messages.
//
// Compaction drops a tombstone at once, so a reader of the compacted view can see a key
// and then miss its delete. Scan therefore takes from that view only what had been compacted
// when the cursor started. Later entries come from the topic itself, which has them all
// until retention removes them.
func (s *Sink) Scan(ctx context.Context, c *sink.ScanCursor, visit func(*sink.Record) error) error {
	name, err := parseTopic(c.Topic)
	if err != nil {
		return err
	}
	count, err := s.marker.client.ExistingPartitions(ctx, name.full)
	if err != nil {
		return err
	}
	p := partitionScan{sink: s, where: name.full, cursor: c, own: c.Claim, visit: visit}
	if count > 0 {
		p.where = name.partition(c.Partition)
	}
	p.own.Add(ownership.Producer{ID: s.opt.producerName()}, ownership.PerName) // in case there is no claim
	if c.Latest && p.next() == (wire.Position{}) {
		err = p.skipToLastEntry(ctx)
	}
	for done := false; err == nil && !done; {
		done, err = p.step(ctx)
	}
	if isMissing(err) { // a partition that was never used, or was deleted for inactivity
		c.Overtaken = c.Overtaken || p.next() != wire.Position{}
		return nil
	}
	return err
}

// partitionScan is one call of Sink.Scan.
type partitionScan struct {
	sink    *Sink
	where   string
	cursor  *sink.ScanCursor
	own     ownership.Claim
	visit   func(*sink.Record) error
	decoder wire.Decoder
	writer  string
}

func (p *partitionScan) next() wire.Position {
	return wire.Position{Ledger: p.cursor.Segment, Entry: p.cursor.Offset}
}

func (p *partitionScan) moveTo(next wire.Position) {
	p.cursor.Segment, p.cursor.Offset = next.Ledger, next.Entry
}

func (p *partitionScan) viewEnd() wire.Position {
	return wire.Position{Ledger: p.cursor.ViewEnd[0], Entry: p.cursor.ViewEnd[1]}
}

func (p *partitionScan) skipToLastEntry(ctx context.Context) error {
	last, err := p.sink.marker.client.LastEntry(ctx, p.where)
	if err == nil && endAfter(last) >= 0 {
		p.moveTo(last)
	}
	return err
}

// step reads from the compacted view or from the topic, or decides between them.
func (p *partitionScan) step(ctx context.Context) (done bool, err error) {
	if p.next().Before(p.viewEnd()) {
		return false, p.readView(ctx)
	}
	start, end, err := p.sink.marker.client.Bounds(ctx, p.where)
	switch next := p.next(); {
	case err != nil:
		return false, err
	case next == end:
		if next.Before(start) {
			p.moveTo(start) // the next entry must not look like the end of a gap
		}
		return true, nil
	case next.Before(start):
		p.cursor.Overtaken = p.cursor.Overtaken || next != wire.Position{}
		p.chooseView(ctx, start)
		return false, nil
	case end.Before(next):
		// Unless the cursor waits at a ledger that is still empty, it is from another cluster.
		p.cursor.Overtaken = p.cursor.Overtaken || next.Entry > 0
		return true, nil
	}
	if err = p.readTopic(ctx); errors.Is(err, errStopScan) {
		return false, nil
	}
	return true, err
}

// chooseView sets how much is read from the compacted view: at least what precedes start,
// the first retained entry, and at most what has been compacted by now.
func (p *partitionScan) chooseView(ctx context.Context, start wire.Position) {
	end := start
	if a := p.sink.admin; a != nil {
		stats, _ := a.settledStats(ctx, p.where) // without them, more is read from the topic
		if to := stats.skippedTo(); to != (wire.Position{}) && p.sink.opt.Mirror && !p.cursor.History {
			if to.Before(start) {
				to = start
			}
			p.moveTo(to) // the view is about to lose what precedes it
			return
		}
		compacted := stats.firstUnacknowledged(compactionSubscription)
		if p.cursor.Retained {
			compacted = start
		}
		if held := stats.firstUnacknowledged(wire.HoldSubscription); p.cursor.History && held.Before(compacted) && held != (wire.Position{}) {
			compacted = held
		}
		if end.Before(compacted) {
			end = compacted
		}
	}
	p.cursor.ViewEnd = [2]int64{end.Ledger, end.Entry}
}

func (p *partitionScan) readView(ctx context.Context) error {
	next, end := p.next(), p.viewEnd()
	_, err := p.sink.marker.client.Scan(ctx, p.where, wire.From{Ledger: next.Ledger, Entry: next.Entry, Compacted: true}, func(e *wire.Stored) error {
		if !(wire.Position{Ledger: e.Ledger, Entry: e.Entry}).Before(end) {
			return errStopScan
		}
		return p.visitEntry(ctx, e)
	})
	if err != nil && !errors.Is(err, errStopScan) {
		return err
	}
	p.moveTo(end)
	return nil
}

// readTopic returns errStopScan if retention may have removed the next entry.
func (p *partitionScan) readTopic(ctx context.Context) error {
	client, first := p.sink.marker.client, p.next()
	from := wire.From{Ledger: first.Ledger, Entry: max(first.Entry-1, 0), Resumed: first.Entry > 0}
	_, err := client.Scan(ctx, p.where, from, func(e *wire.Stored) error {
		if (wire.Position{Ledger: e.Ledger, Entry: e.Entry}).Before(first) {
			return nil
		}
		// Retention removes whole ledgers, oldest first. While the previous one remains, none was skipped.
		if e.Ledger != p.cursor.Segment {
			start, _, err := client.Bounds(ctx, p.where)
			if err != nil {
				return err
			}
			if p.next().Before(start) {
				return errStopScan
			}
		}
		return p.visitEntry(ctx, e)
	})
	return err
}

func (p *partitionScan) visitEntry(ctx context.Context, e *wire.Stored) error {
	if p.writer != string(e.Producer) {
		p.writer = string(e.Producer)
	}
	err := p.decoder.Decode(e, func(m *sink.Record) error {
		m.Producer, m.Segment, m.Offset = p.writer, e.Ledger, e.Entry
		if err := p.sink.attribute(ctx, &p.own, m); err != nil {
			return err
		}
		if err := p.checkKeyEncoding(m); err != nil {
			return err
		}
		return p.visit(m)
	})
	if err == nil {
		p.moveTo(wire.Position{Ledger: e.Ledger, Entry: e.Entry + 1})
	}
	return err
}
