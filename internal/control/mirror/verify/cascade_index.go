package verify

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/binlogmq/binlogmq/internal/control/mirror/index"
	"github.com/binlogmq/binlogmq/internal/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/shape/transform"
	"github.com/binlogmq/binlogmq/sink"
)

// Messages are indexed in batches, because hashing text takes a query.
const (
	indexBatch      = 2000
	indexBatchBytes = 1 << 20
)

// ErrOutdated means that a TopicIndex must be built again.
var ErrOutdated = errors.New("the topic or the foreign keys have changed")

// TopicIndex has the messages of one table, as far as its topic has been read.
type TopicIndex struct {
	messages   index.Messages
	signature  string // of the Child that fills it
	partitions []*partition
	built      bool // it has reached the topic's end once
	expired    bool // retention may have removed messages before that

	pending      []pendingMessage // read, but not yet in messages
	pendingBytes int
}

type pendingMessage struct {
	index.Entry
	parents []foreignkey.Tuple // nil if the key has no live row of the table
}

// NewIndex returns an index that [Child.Update] fills.
func (c *Child) NewIndex(messages index.Messages) *TopicIndex {
	return &TopicIndex{messages: messages, signature: c.signature}
}

// Update reads the topic up to its end. After an error from the broker or the source, it can resume.
func (c *Child) Update(ctx context.Context, x *TopicIndex) error {
	v := c.topicReader
	v.partitions = nil
	if err := v.findPartitions(ctx); err != nil {
		return err
	}
	if x.signature != c.signature || len(v.partitions) < len(x.partitions) {
		return ErrOutdated
	}
	x.partitions = append(x.partitions, v.partitions[len(x.partitions):]...)
	progress := v.selection.startStep(Progress{Step: "indexing topic " + v.topic.name, Unit: "messages", Whole: !x.built}, 0)
	defer v.session.opts.Progress(Progress{})
	for i, p := range x.partitions {
		p.State, p.Claim = v.partitions[i].State, v.partitions[i].Claim
		p.History = len(c.referenced) > 0 // a row's earlier parents lead to its descendants
		err := v.readPartition(ctx, p, func(r *sink.Record) error {
			return cmp.Or(c.addMessage(ctx, x, p, r), progress.add(ctx, 1))
		})
		if err != nil {
			return err
		}
		if p.Overtaken {
			return ErrOutdated
		}
	}
	if err := c.storePending(ctx, x); err != nil {
		return err
	}
	hasChildren, mayBeTrimmed := len(c.referenced) > 0, slices.ContainsFunc(x.partitions, func(p *partition) bool { return !p.Untrimmed })
	if !x.built && hasChildren && mayBeTrimmed {
		bounded, cancel := context.WithTimeout(ctx, v.session.brokerWait())
		defer cancel()
		command, err := v.session.broker.CompactCommand(bounded, v.topic.name)
		if err != nil {
			return topicError(ctx, err)
		}
		x.expired = command != ""
	}
	x.built = true
	return nil
}

// HasNews reports whether the topic of x may have messages that x lacks. It does not ask the source.
func (v *Verifier) HasNews(ctx context.Context, x *TopicIndex) bool {
	ctx, cancel := context.WithTimeout(ctx, v.session.brokerWait())
	defer cancel()
	return !x.built || slices.ContainsFunc(x.partitions, func(p *partition) bool {
		cursor := p.ScanCursor
		return v.session.broker.Scan(ctx, &cursor, func(*sink.Record) error { return io.EOF }) != nil
	})
}

func (c *Child) addMessage(ctx context.Context, x *TopicIndex, p *partition, r *sink.Record) error {
	v := c.topicReader
	var e entry
	if morePartsFollow := v.applyHeaders(&e, p, r); morePartsFollow || len(r.Key) == 0 {
		return nil
	}
	key, value, err := v.session.format.decode(ctx, p.Topic, r)
	switch {
	case err != nil:
		return topicError(ctx, err)
	case value == nil:
		value = new(message.Value)
	case value.Kind == message.Statement || value.Kind == message.Truncate:
		return nil
	}
	m := pendingMessage{Entry: index.Entry{Partition: p.Partition}}
	id := v.index.find(key, value)
	if mayBeChild := id == c.table.id || id == anyTable; mayBeChild && value.Kind == message.Upsert {
		if e.is(flagOversized) {
			value.Row = nil // only the key of a stub is true
		}
		m.Record = copyRecord(r, !e.is(flagOversized))
		c.readValues(&m, key, value.Row)
	}
	m.Key = bytes.Clone(r.Key)
	x.pending = append(x.pending, m)
	x.pendingBytes += len(m.Key) + len(m.Value)
	if len(x.pending) < indexBatch && x.pendingBytes < indexBatchBytes {
		return nil
	}
	return c.storePending(ctx, x)
}

// copyRecord copies what a comparison needs of a message, except for its key.
func copyRecord(r *sink.Record, whole bool) sink.Record {
	out := *r
	out.Value, out.SchemaVersion, out.Headers = bytes.Clone(r.Value), bytes.Clone(r.SchemaVersion), nil
	for _, h := range r.Headers {
		if h.Name == "seq" || h.Name == "stub" || h.Name == "part" && !whole {
			out.Headers = append(out.Headers, sink.Header{Name: h.Name, Value: bytes.Clone(h.Value)})
		}
	}
	return out
}

func (c *Child) readValues(m *pendingMessage, key *message.Key, row []message.Field) {
	omitsNulls := c.topicReader.session.format.omitsNulls && len(row) > 0 && !c.mayHaveRenamedField(row)
	read := func(keys []keyColumns) []foreignkey.Tuple {
		tuples := make([]foreignkey.Tuple, len(keys))
		for i := range keys {
			tuples[i] = keys[i].read(key, row, omitsNulls)
		}
		return tuples
	}
	m.parents = read(c.referring)
	m.Parents = make([]index.Parent, len(m.parents))
	m.Referenced = []byte(foreignkey.NewTuple(read(c.referenced)))
}

// mayHaveRenamedField reports whether a field is no column, and so may be the earlier name of a missing one.
func (c *Child) mayHaveRenamedField(row []message.Field) bool {
	return slices.ContainsFunc(row, func(f message.Field) bool { return transform.FindColumn(c.table.definition, string(f.Name)) < 0 })
}

func (c *Child) storePending(ctx context.Context, x *TopicIndex) (err error) {
	tuples := make([]foreignkey.Tuple, len(x.pending))
	for k := range c.referring {
		for i := range x.pending {
			if m := &x.pending[i]; m.parents != nil {
				tuples[i] = m.parents[k]
			}
		}
		parents, err := c.referring[k].hash(ctx, c.topicReader.session.reader, tuples)
		if err != nil {
			return err
		}
		for i := range x.pending {
			if m := &x.pending[i]; m.parents != nil {
				m.Parents[k] = parents[i]
			}
		}
	}
	for i := 0; i < len(x.pending) && err == nil; i++ {
		if m := &x.pending[i]; m.parents != nil {
			err = x.messages.Put(&m.Entry)
		} else {
			err = x.messages.Delete(m.Partition, m.Key)
		}
	}
	x.pending, x.pendingBytes = nil, 0
	return err
}
