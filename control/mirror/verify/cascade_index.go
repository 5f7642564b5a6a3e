package verify

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/index"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

// ErrOutdated means that a TopicIndex must be built again.
var ErrOutdated = errors.New("the topic or the foreign keys have changed")

// TopicIndex has the messages of a topic's child tables, as far as the topic has been read.
//
// All its tables share one read position. When a table joins, or its foreign keys change, that
// position goes back to before its first message. The other tables then get some messages
// twice, which changes nothing once the end is reached again.
type TopicIndex struct {
	topic   string
	origins string // see Child
	tables  indexedTables
	alone   bool // no other table joins the first
	writer  indexWriter

	partitions []*partition
	history    bool // they are read with replaced messages
	starts     tableStarts
	built      bool // it has reached the topic's end since a table last joined
	expired    bool // retention may have removed messages before that
	builds     int
	lastBuild  int64 // messages that it has read
}

// NewIndex returns an index that [Child.Update] fills. Unless it is for this table alone, that
// also fills it for the other tables of the topic that have foreign keys.
func (c *Child) NewIndex(store *index.Store, alone bool) *TopicIndex {
	disk := store.NewTopic(c.topicReader.topic.anonymous)
	return &TopicIndex{topic: c.Topic(), origins: c.origins, alone: alone, tables: indexedTables{disk: disk}, writer: indexWriter{deleteUnowned: disk.Delete}}
}

// Disk returns the storage of an index from [Child.NewIndex].
func (x *TopicIndex) Disk() *index.Topic { return x.tables.disk }

// Tables returns the number of tables that it serves.
func (x *TopicIndex) Tables() int { return len(x.tables.byName) }

// Builds returns how often it has been filled for new tables, and how many messages the last time took.
func (x *TopicIndex) Builds() (count int, messages int64) { return x.builds, x.lastBuild }

// Keys estimates the live keys of a table in x, which must be up to date.
func (c *Child) Keys(x *TopicIndex) (int64, error) { return c.messagesIn(x).Keys() }

func (c *Child) messagesIn(x *TopicIndex) index.Messages { return x.tables.byName[c.Name()].messages }

// Update makes x serve the table, and reads the topic up to its end. After an error from the
// broker or the source, it can resume.
func (c *Child) Update(ctx context.Context, x *TopicIndex) error {
	if x.origins != c.origins {
		return ErrOutdated
	}
	if !x.tables.refresh(c) {
		if err := x.admit(ctx, c); err != nil {
			return err
		}
	}
	return x.read(ctx, c.topicReader)
}

// admit adds a table, and all others that would otherwise need a read of their own.
func (x *TopicIndex) admit(ctx context.Context, c *Child) error {
	children := []*Child{c}
	if !x.alone {
		siblings, err := c.openSiblings(ctx)
		if err != nil {
			return err
		}
		children = append(children, siblings...)
	}
	// Only the old position can show that the present tables have missed a tombstone.
	if x.Tables() > 0 {
		if err := x.read(ctx, c.topicReader); err != nil {
			return err
		}
	}
	joined, err := x.tables.add(children)
	if len(joined) > 0 {
		x.rewind(joined)
	}
	return err
}

// rewind moves the read position to before the first message of some new tables.
func (x *TopicIndex) rewind(joined []*Child) {
	x.built = false
	hasChildren := slices.ContainsFunc(joined, func(c *Child) bool { return len(c.referenced) > 0 })
	if x.starts.areKnown() && (x.history || !hasChildren) {
		x.partitions = x.starts.before(joined, x.partitions)
		return
	}
	x.partitions = nil
	x.history = x.history || hasChildren // a row's earlier parents lead to its descendants
	if x.tables.disk.IsDivided() {
		x.starts = newTableStarts()
	}
}

// Follow reads the topic of x up to its end, and removes the tables that the sink no longer
// publishes to it. It describes no table.
func (v *Verifier) Follow(ctx context.Context, x *TopicIndex) error {
	s, err := v.env.prepare(ctx, func(tablename.Ref) bool { return false })
	if err != nil {
		return err
	}
	if x.Tables() == 0 {
		return ErrOutdated
	}
	if err := x.read(ctx, newTopicReader(s, &topic{name: x.topic, tables: x.tables.identities})); err != nil {
		return err
	}
	if err := x.tables.keep(v.env.routedTo(x.topic)); err != nil {
		return err
	}
	if x.Tables() == 0 {
		return ErrOutdated
	}
	return nil
}

// HasNews reports whether the topic of x may have messages that x lacks. It does not ask the source.
func (v *Verifier) HasNews(ctx context.Context, x *TopicIndex) bool {
	ctx, cancel := context.WithTimeout(ctx, v.env.brokerWait())
	defer cancel()
	return !x.built || slices.ContainsFunc(x.partitions, func(p *partition) bool {
		cursor := p.ScanCursor
		return v.env.broker.Scan(ctx, &cursor, func(*sink.Record) error { return io.EOF }) != nil
	})
}

func (x *TopicIndex) read(ctx context.Context, v *topicReader) error {
	v.partitions = nil
	if err := v.findPartitions(ctx); err != nil {
		return err
	}
	if len(v.partitions) < len(x.partitions) {
		return ErrOutdated
	}
	x.partitions = append(x.partitions, v.partitions[len(x.partitions):]...)
	x.starts.beginRead(x.partitions)
	progress := v.selection.startStep(Progress{Step: "indexing topic " + x.topic, Unit: "messages", Whole: !x.built, Index: !x.built}, 0)
	progress.estimate = v.sizeEstimator(ctx, x.partitions)
	defer v.env.opts.Progress(Progress{})
	read := v.survey(ctx)
	for i, p := range x.partitions {
		p.State = v.partitions[i].State
		p.Claim = v.partitions[i].Claim
		p.History = x.history
		err := read(ctx, p, func(r *sink.Record) error {
			return cmp.Or(x.addMessage(ctx, v, p, r), progress.add(ctx, 1))
		})
		if err != nil {
			return err
		}
		if p.Overtaken {
			return ErrOutdated
		}
	}
	if err := x.writer.flush(ctx, v.env.source); err != nil {
		return err
	}
	x.writer.release()
	if x.built {
		return nil
	}
	x.lastBuild = progress.Done
	return x.finishBuild(ctx, v.env)
}

func (x *TopicIndex) finishBuild(ctx context.Context, s *environment) error {
	mayBeTrimmed := slices.ContainsFunc(x.partitions, func(p *partition) bool { return !p.Untrimmed })
	if x.history && mayBeTrimmed {
		bounded, cancel := context.WithTimeout(ctx, s.brokerWait())
		defer cancel()
		command, err := s.broker.CompactCommand(bounded, x.topic)
		if err != nil {
			return topicError(ctx, err)
		}
		x.expired = x.expired || command != ""
	}
	x.built = true
	x.builds++
	return nil
}

func (x *TopicIndex) addMessage(ctx context.Context, v *topicReader, p *partition, r *sink.Record) error {
	var e entry
	if morePartsFollow := v.applyHeaders(&e, p, r); morePartsFollow || len(r.Key) == 0 {
		return nil
	}
	key, value, err := v.env.format.decode(ctx, p.Topic, r)
	switch {
	case err != nil:
		return topicError(ctx, err)
	case value == nil:
		value = new(message.Value)
	case value.Kind == message.Statement || value.Kind == message.Truncate:
		return nil
	}
	owners := x.tables.ownersOf(key, value)
	if value.Kind == message.Upsert {
		x.starts.note(x.tables.finder, key, value)
	}
	if value.Kind != message.Upsert || len(owners) == 0 {
		x.writer.addDelete(owners, p.Partition, r.Key)
	} else {
		if e.is(flagOversized) {
			value.Row = nil // only the key of a stub is true
		}
		stored := index.Entry{Partition: p.Partition, Record: x.writer.copyRecord(r, !e.is(flagOversized))}
		x.writer.addRow(owners, stored, key, value.Row, v.env.format.omitsNulls)
	}
	if !x.writer.isFull() {
		return nil
	}
	return x.writer.flush(ctx, v.env.source)
}
