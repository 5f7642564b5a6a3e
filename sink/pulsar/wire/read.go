package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

const (
	tailEntries = 1000 // of a topic's end that are read first
	permits     = 1000 // messages that the broker may send ahead

	maxBatchSize = 1 << 24 // bounds the count that an entry may claim

	viewSilence = time.Second // without entries, before a scan checks the end of the compacted view
)

// Stored is an entry that a topic holds. Its byte strings are valid during the visit only.
type Stored struct {
	Ledger, Entry int64
	Producer      []byte // name of the producer
	First, Last   int64  // lowest and highest id; equal unless the entry is a batch
	Messages      int

	Metadata []byte // MessageMetadata (PulsarApi.proto)
	Payload  []byte // compressed and batched as it was sent
}

// Tail returns the highest ID of a producer's messages in a topic, or -1. It
// reads the whole topic if the last entries have none. It needs the consume
// permission and leaves no subscription.
func (c *Client) Tail(ctx context.Context, topic, producer string) (int64, error) {
	last := int64(-1)
	visit := func(e *Stored) error {
		if string(e.Producer) == producer {
			last = max(last, e.Last)
		}
		return nil
	}
	all, err := c.Scan(ctx, topic, From{Entries: tailEntries}, visit)
	if err == nil && last < 0 && !all {
		_, err = c.Scan(ctx, topic, From{}, visit)
	}
	return last, err
}

// From is the start of a scan. The zero value is the start of the topic.
type From struct {
	Back    time.Duration // by publish time, rounded up to seconds; overrides Entries
	Entries int64         // entries before the end, within the last ledger

	Ledger, Entry int64 // skip the entries before this position
	Compacted     bool  // read the compacted view, which outlives retention

	// Resumed marks a scan that follows a topic, and has read the entry at Ledger and
	// Entry before. If that is still the last one, it is visited without its content.
	// Such scans reuse their connection.
	Resumed bool
}

func (f *From) skips(ledger, entry int64) bool {
	return ledger < f.Ledger || ledger == f.Ledger && entry < f.Entry
}

// Scan visits entries up to the current end of the topic, or until visit fails.
// all reports that the scan certainly covered the whole topic. The operation
// timeout applies to each entry.
func (c *Client) Scan(ctx context.Context, topic string, from From, visit func(*Stored) error) (all bool, err error) {
	all, err = c.scanOnce(ctx, topic, from, visit)
	if errors.Is(err, errNoEntries) {
		// Retention may have removed the entries after the scan located them.
		return c.scanOnce(ctx, topic, from, visit)
	}
	return all, err
}

var errNoEntries = errors.New("no entry has arrived")

func (c *Client) scanOnce(ctx context.Context, topic string, from From, visit func(*Stored) error) (all bool, err error) {
	if from.Resumed {
		return false, c.follow(ctx, topic, from, visit)
	}
	r, err := c.newScanner(ctx, topic)
	if err != nil {
		return false, err
	}
	defer r.close()
	err = r.do(ctx, func() (err error) {
		all, err = r.scan(from, visit)
		return err
	})
	return all, err
}

func (r *scanner) scan(from From, visit func(*Stored) error) (all bool, err error) {
	r.consumer++
	locator := r.consumer
	r.compacted = from.Compacted
	if err := r.subscribe(locator, -1, -1, 0); err != nil {
		return false, err
	}
	ledger, entry, err := r.lastPosition(locator)
	if err != nil {
		return false, err
	}
	if ledger < 0 || entry < 0 || from.skips(ledger, entry) {
		return true, nil
	}
	if from.Resumed && ledger == from.Ledger && entry == from.Entry {
		return false, visit(&Stored{Ledger: ledger, Entry: entry})
	}
	trimmed := false
	if start := r.f.bytes(lastAnswerConsumerMarkDeletePosition); start != nil {
		// The consumer's start position. It is after the last message if that was
		// trimmed, although the broker still reports that message's ID.
		if err := r.id.parse(start); err != nil {
			return false, err
		}
		trimmed = !r.id.position().Before(Position{ledger, entry})
		if trimmed && !from.Compacted {
			return true, nil
		}
	}
	if err := r.closeConsumer(locator); err != nil {
		return false, err
	}
	r.consumer++
	reader := r.consumer
	switch {
	case from.Back > 0:
		err = r.subscribe(reader, -1, -1, from.Back)
	case from.Entries > 0:
		err = r.subscribe(reader, ledger, max(entry-from.Entries, -1), 0) // begins after it
	case from.Ledger > 0 || from.Entry > 0:
		err = r.subscribe(reader, from.Ledger, from.Entry-1, 0)
	default:
		all = true
		err = r.subscribe(reader, -1, -1, 0)
	}
	if err != nil {
		return false, err
	}
	next := Position{from.Ledger, from.Entry}
	for room, first := 0, true; ; first = false {
		if room <= permits/2 {
			if err := r.flow(reader, permits-room); err != nil {
				return false, err
			}
			room = permits
		}
		if from.Compacted && r.viewEndsBefore(next) {
			return all, nil
		}
		e, _, err := r.receive(reader)
		if first && errors.Is(err, errTimeout) {
			if trimmed {
				return all, nil // there is no compacted view either
			}
			return false, fmt.Errorf("%w: %w", err, errNoEntries)
		}
		if err != nil {
			return false, err
		}
		room -= e.Messages
		if from.skips(e.Ledger, e.Entry) {
			continue
		}
		next = Position{e.Ledger, e.Entry + 1}
		if err := visit(&e); err != nil {
			return false, err
		}
		if e.Ledger > ledger || e.Ledger == ledger && e.Entry >= entry {
			return all, nil
		}
	}
}

// viewEndsBefore reports whether a compaction has removed all entries that a scan still
// waits for. It asks the broker only while no frame arrives.
func (r *scanner) viewEndsBefore(next Position) bool {
	for began := time.Now(); r.br.Buffered() == 0 && time.Since(began) < r.c.o.OperationTimeout; {
		r.n.nc.SetReadDeadline(time.Now().Add(viewSilence))
		if _, err := r.br.Peek(1); !errors.Is(mapTimeout(err), errTimeout) {
			break // the next read reports an error
		}
		if last, err := r.c.lastEntry(r.c.ctx, r.topic, true); err != nil || last.Before(next) {
			return err == nil
		}
	}
	return false
}

// parse takes an entry as a consumer gets it:
//
//	[0x0e02][size][BrokerEntryMetadata], if the broker keeps it, [0x0e01][CRC-32C], [metadata size][MessageMetadata][payload]
func (e *Stored) parse(b []byte, f *fields) error {
	if len(b) >= 6 && b[0] == 0x0e && b[1] == 0x02 {
		n := binary.BigEndian.Uint32(b[2:])
		if uint64(n) > uint64(len(b)-6) {
			return errMalformed
		}
		b = b[6+n:]
	}
	if len(b) >= 6 && b[0] == 0x0e && b[1] == 0x01 {
		b = b[6:]
	}
	if len(b) < 4 {
		return errMalformed
	}
	n := binary.BigEndian.Uint32(b)
	if uint64(n) > uint64(len(b)-4) {
		return errMalformed
	}
	e.Metadata, e.Payload = b[4:4+n], b[4+n:]
	if err := f.parse(e.Metadata); err != nil {
		return err
	}
	e.Producer = f.bytes(metadataProducerName)
	e.First = f.int(metadataSequenceID, -1)
	e.Last = max(e.First, f.int(metadataHighestSequenceID, -1))
	e.Messages = int(min(max(f.int(metadataNumMessagesInBatch, 1), 1), maxBatchSize))
	return nil
}
