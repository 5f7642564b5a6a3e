package verify

import (
	"context"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

// Nomination names the keys of a table that cascades may have changed.
type Nomination struct {
	Table    tablename.Ref
	Messages []StoredMessage   // the last one of each key
	Read     []sink.ScanCursor // the end of the messages among which they are the last
	Where    string            // a trusted SQL condition for the rows with new parent values, or ""
	Deleted  bool              // each message refers to a parent whose delete was read
	Updated  bool              // likewise, whose key update was read
	Keys     int64             // about how many the table has in the topic

	// Gone, if set, receives the index of each message whose row no longer exists.
	Gone func(message int)
	// BeforeRepair, if set, runs after Gone and before anything is published.
	BeforeRepair func(context.Context) error
}

// StoredMessage is a message with its partition.
type StoredMessage struct {
	Partition int32
	sink.Record
}

// nominees is the keySource of the keys of a nomination.
type nominees struct {
	*Nomination
	keys      map[keyDigest]bool
	images    map[*table]map[keyDigest][]byte // for looking up their rows
	messages  map[keyDigest]int               // their indexes in Messages
	adding    int                             // the index of the one that is being added
	needsScan bool                            // a message does not reveal its primary key
	growing   bool                            // the entries that are being added are nominated
}

func (n *nominees) admits(e *entry) bool {
	if n.growing {
		n.keys[e.key] = true
		e.flags |= flagNominated
	}
	return n.keys[e.key]
}

// noteRow keeps what is needed to look up a message's key in each table that can have it.
func (n *nominees) noteRow(tables []*table, e *entry, key *message.Key, row []message.Field) {
	if n.growing {
		n.messages[e.key] = n.adding
	}
	for _, t := range tables {
		image := e.image
		if image == nil || e.table != t.id {
			image = t.imager.KeyImage(key, row)
		}
		if image == nil || t.hidesPrimaryKey() || t.imager.IsAmbiguous(key, row) {
			n.needsScan = true
			continue
		}
		if n.images[t] == nil {
			n.images[t] = map[keyDigest][]byte{}
		}
		n.images[t][e.key] = image
	}
}

func (n *nominees) reportGone(m *entry) {
	if i, nominated := n.messages[m.key]; nominated && n.Gone != nil {
		n.Gone(i)
	}
}

// beforeRepair calls BeforeRepair. n may be nil.
func (n *nominees) beforeRepair(ctx context.Context) error {
	if n == nil || n.BeforeRepair == nil {
		return nil
	}
	return n.BeforeRepair(ctx)
}

// begin adds the nominated messages, and skips the part of the topic that they stand for.
func (n *nominees) begin(ctx context.Context, c *inspection) error {
	n.growing = true
	defer func() { n.growing = false }()
	for i, m := range n.Messages {
		n.adding = i
		if int(m.Partition) >= len(c.partitions) {
			continue // the topic was deleted
		}
		if err := c.readMessage(ctx, c.partitions[m.Partition], phaseEarlier, &m.Record, everyMessage(c.addMessage)); err != nil {
			return err
		}
	}
	for _, read := range n.Read {
		if int(read.Partition) < len(c.partitions) {
			p := c.partitions[read.Partition]
			p.Segment, p.Offset = read.Segment, read.Offset
		}
	}
	return nil
}

// readTable adds the rows of the nominated keys, and those with new parent values.
func (n *nominees) readTable(ctx context.Context, c *inspection, t *table) (err error) {
	if n.needsScan {
		if err := c.scanTable(ctx, t, c.add); err != nil {
			return err
		}
	}
	n.growing = true
	defer func() { n.growing = false }()
	visit := func(e *event.Event) error { return c.addRows(ctx, t, e, c.add) }
	if !n.needsScan {
		err = c.env.source.Lookup(ctx, t.name, t.definition, slices.Collect(maps.Values(n.images[t])), visit)
	}
	if err == nil && n.Where != "" && t == c.topic.tables[0] {
		err = c.env.source.Select(ctx, t.name, n.Where, visit)
	}
	return err
}
