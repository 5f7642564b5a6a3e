package verify

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink"
)

// minBrokerWait keeps a short Options.Wait from failing on a slow broker.
const minBrokerWait = 10 * time.Second

// partition is the state of reading one partition.
type partition struct {
	sink.ScanCursor
	oldest     time.Time // when its first remaining message was published
	lastDelete uint64    // keyBytes of the previous message, if that was a delete

	parts    []byte // of the split value that is being read
	partsKey []byte
	nextPart int
}

// topicReader reads a topic, and reduces each message to an entry without its details.
type topicReader struct {
	env          *environment
	selection    *selection
	topic        *topic
	index        *tableIndex
	digester     *digester
	snapshots    []snapshot.Ended // for this sink, and finished before the comparison
	snapshotsEnd int64            // the ordinal of their last chunk
	partitions   []*partition

	updatesEndKeys bool // an update of the key is the only message that ends the old one

	producers   producers
	ownsNothing bool
	secondEpoch int64 // its first sequence
	topicLimit  *int  // see sizeLimit; nil until the broker has been asked

	needsTombstones bool // see lingers
	verbatim        bool // the visitor needs only the text of each row, and not its fields

	current decodedMessage
}

// decodedMessage is valid until the next one is read.
type decodedMessage struct {
	entry
	record *sink.Record
	parsed *message.Key
	row    []message.Field
	text   []byte // see message.Value.RowText
	upsert bool   // it has, or should have, a row of a compared table
}

// messageVisitor receives the messages of a read.
type messageVisitor interface {
	// needs reports whether the messages of e's key matter. The values of the others may not be decoded.
	needs(e *entry) bool
	addMessage(*decodedMessage) error
}

// everyMessage is a messageVisitor for all keys.
type everyMessage func(*decodedMessage) error

func (everyMessage) needs(*entry) bool                    { return true }
func (f everyMessage) addMessage(m *decodedMessage) error { return f(m) }

func newTopicReader(selected *selection, topic *topic) *topicReader {
	s := selected.env
	if topic.digester == nil {
		topic.digester = newDigester()
		topic.digester.exact = s.sink.Mirror && s.opts.Automatic != nil && s.opts.Automatic.AfterAlter
	}
	started, secondEpoch := s.saved.Origin()
	return &topicReader{env: s, selection: selected, topic: topic, index: newTableIndex(topic.tables), digester: topic.digester, ownsNothing: s.atLeastOnce(),
		producers: producers{started: started.UnixMilli(), numbers: map[string]int32{}, copies: newCopies(s)}, secondEpoch: secondEpoch,
		needsTombstones: s.sink.Mirror && factory.DeletesKeys(s.sink),
		updatesEndKeys:  s.sink.KeyChange == "update" && !factory.DeletesOldKeys(s.sink)}
}

// awaitSink returns once the topic has the finished snapshots, and the changes that are logged now.
func (c *topicReader) awaitSink(ctx context.Context) error {
	return c.env.awaitPublished(ctx, c.index.has, c.snapshotsEnd)
}

// readTopic visits the messages that it has not read yet.
func (c *topicReader) readTopic(ctx context.Context, when phase, visitor messageVisitor) error {
	if err := c.findPartitions(ctx); err != nil {
		return err
	}
	return c.readPartitions(ctx, when, visitor, c.readPartition)
}

// readPartitions is readTopic for the partitions that it has found.
func (c *topicReader) readPartitions(ctx context.Context, when phase, visitor messageVisitor, read func(context.Context, *partition, func(*sink.Record) error) error) error {
	progress := c.selection.startStep(Progress{Step: "reading topic " + c.topic.name, Unit: "messages"}, c.env.opts.MessageRate)
	progress.estimate = c.sizeEstimator(ctx, c.partitions)
	for _, p := range c.partitions {
		err := read(ctx, p, func(r *sink.Record) error {
			return cmp.Or(c.readMessage(ctx, p, when, r, visitor), progress.add(ctx, 1))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *topicReader) findPartitions(ctx context.Context) error {
	counts, err := c.env.countPartitions(ctx, c.topic.name)
	c.addPartitions(counts[c.topic.name])
	return err
}

func (c *topicReader) addPartitions(count int32) {
	for i := int32(len(c.partitions)); i < count; i++ {
		c.partitions = append(c.partitions, &partition{Topic: c.topic.name, Partition: i, State: c.env.saved.Sink, Claim: c.env.saved.Claim})
	}
	c.env.setPartitions(c.topic.name, count)
}

// setPartitions lets the format place rows as the sink does in a topic with count partitions.
func (s *environment) setPartitions(topic string, count int32) {
	s.format.partitions[topic] = bridge.NewPartitionPolicy(s.sink).InUse(s.saved, topic, count)
}

func (c *topicReader) isOvertaken() bool {
	return slices.ContainsFunc(c.partitions, func(p *partition) bool { return p.Overtaken })
}

// readPartition retries broker errors until they have lasted for Options.Wait.
func (c *topicReader) readPartition(ctx context.Context, p *partition, visit func(*sink.Record) error) error {
	backoff, moved := retry.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}, time.Now()
	var tries outage.Retry
	for {
		var failed error
		before := p.Offset
		err := c.env.broker.Scan(ctx, &p.ScanCursor, func(r *sink.Record) error {
			failed = visit(r)
			return failed
		})
		if err == nil || failed != nil {
			tries.Succeeded()
			return failed
		}
		if errcode.Of(err) == errcode.VerifyNotComparable {
			return err
		}
		if p.Offset != before {
			moved = time.Now()
		}
		c.env.opts.Progress(Progress{Step: "waiting for the broker"}) // that time is no load
		if time.Since(moved) > c.env.brokerWait() || backoff.Wait(ctx) != nil || c.isDeleted(ctx, p) {
			return topicError(ctx, fmt.Errorf("partition %d: %w", p.Partition, err))
		}
		tries.Failed(c.env.log, "cannot read a topic; retrying", err, "topic", p.Topic, "partition", p.Partition)
	}
}

// isDeleted reports that a partition is gone, so that waiting for it would only delay its refill.
func (c *topicReader) isDeleted(ctx context.Context, p *partition) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	counts, err := c.env.broker.Recount(ctx, []string{p.Topic})
	return err == nil && counts[p.Topic] <= p.Partition
}

func topicError(ctx context.Context, err error) error {
	return cmp.Or[error](context.Cause(ctx), errcode.VerifyTopicUnreadable.Errorf("cannot read the topic: %w", err))
}

// readMessage visits a record if it says something about a key.
func (c *topicReader) readMessage(ctx context.Context, p *partition, when phase, r *sink.Record, visitor messageVisitor) error {
	if p.oldest.IsZero() {
		p.oldest = time.UnixMilli(r.Time)
	}
	m, e := &c.current, &c.current.entry
	*e = entry{phase: when, partition: p.Partition, time: r.Time}
	if pending := c.applyHeaders(e, p, r); pending {
		return nil
	}
	e.producer = c.producers.observe(r, e)
	key, err := c.env.format.decodeKey(ctx, p.Topic, r)
	if err != nil {
		return topicError(ctx, err)
	}
	c.digester.setKey(e, key)
	// A TRUNCATE has no key, and an update can stand for the delete of another one.
	mayAffectOtherKeys := len(r.Key) == 0 || c.updatesEndKeys
	if !mayAffectOtherKeys && !visitor.needs(e) {
		p.lastDelete = 0
		return nil
	}
	if err := c.markOutdatedStub(ctx, e, r); err != nil {
		return err
	}
	value, err := c.decodeValue(ctx, p.Topic, r)
	switch {
	case err != nil:
		return topicError(ctx, err)
	case value == nil, key.Avro == unknownSchema && value.Kind == message.Upsert:
		value, e.flags = new(message.Value), e.flags|flagUnreadable
	case value.Kind == message.Truncate && !c.env.sink.Mirror: // a consumer that keeps the last message of each key misses it
		if t := c.index.named(string(value.Schema), string(value.Table)); t != nil {
			t.truncations[when] = &entry{sequence: e.sequence, time: e.time}
		}
	}
	// On a compacted Kafka topic, the rows of a table without a key have an empty one.
	emptyKey := r.Key != nil && e.is(flagOwn) && c.env.sink.Kafka != nil && value.Kind != message.Truncate
	if len(r.Key) == 0 && !emptyKey || value.Kind == message.Statement {
		return nil
	}
	// A tombstone does not name its table, but the delete before it does.
	if len(r.Value) == 0 && e.keyBytes == p.lastDelete && !c.needsTombstones {
		return nil
	}
	if p.lastDelete = 0; value.Kind == message.Delete {
		p.lastDelete, e.flags = e.keyBytes, e.flags|flagDeleted
	}
	if len(r.Value) == 0 {
		e.flags |= flagTombstone
	}
	e.table = c.index.find(key, value)
	switch unmatched := e.table == otherTable && e.is(flagOwn); {
	case unmatched && c.env.sink.Mirror && c.index.lacksOrigin(key):
		// It is from before unique_keys, so no newer message replaces it, and compaction would keep it for good.
		if t := c.index.named(string(value.Schema), string(value.Table)); t != nil {
			e.table = t.id
		}
	case unmatched && c.topic.partial:
		return nil // the keys of the tables that were left out differ from these
	}
	if len(value.Before) > 0 && e.table >= 0 {
		c.surfaceHiddenValues(c.tableOf(e), e, value)
	}
	m.record, m.parsed, m.row, m.upsert = r, key, value.Row, value.Kind == message.Upsert && e.table != otherTable
	m.text = value.RowText
	if err := visitor.addMessage(m); err != nil || e.table == otherTable || !c.updatesEndKeys || !key.Revert(value.Before) {
		return err
	}
	// This update also stands for the delete of its old key.
	c.digester.setKey(e, key)
	e.flags, e.keyBytes, m.upsert = e.flags|flagDeleted, 0, false
	return visitor.addMessage(m)
}

// applyHeaders copies a message's metadata to e. It joins split values in r, and
// reports whether more parts follow.
func (c *topicReader) applyHeaders(e *entry, p *partition, r *sink.Record) (pending bool) {
	if r.Own && !c.ownsNothing {
		e.flags |= flagOwn
	}
	for _, h := range r.Headers {
		switch h.Name {
		case headername.Seq:
			e.sequence, _ = strconv.ParseInt(string(h.Value), 10, 64) // 0 if it is another producer's
			e.flags |= c.epochFlags(e.sequence)
		case headername.Snapshot:
			id := h.Value[:max(bytes.LastIndexByte(h.Value, '/'), 0)]
			e.snapshot = 1 + slices.IndexFunc(c.snapshots, func(s snapshot.Ended) bool { return s.Request.ID == string(id) })
		case headername.Stub:
			e.flags |= flagOversized
		case headername.Part:
			var part, parts int
			if _, err := fmt.Sscanf(string(h.Value), "%d/%d", &part, &parts); err != nil {
				continue
			}
			pending = part < parts
			if !p.join(r, part, parts) {
				e.flags |= flagOversized
			}
		}
	}
	return pending
}

func (c *topicReader) epochFlags(sequence int64) (flags uint32) {
	if sequence <= 0 {
		return 0
	}
	if sequence < c.secondEpoch {
		flags |= flagFirstEpoch
	}
	if sequence >= c.env.saved.Offset {
		flags |= flagCurrentEpoch
	}
	return flags | flagSequenced
}

// join collects a part. If that completes a value, it puts the value in r.
func (p *partition) join(r *sink.Record, part, parts int) (complete bool) {
	if part == 1 {
		p.parts, p.partsKey, p.nextPart = nil, bytes.Clone(r.Key), 1
	}
	if part != p.nextPart || !bytes.Equal(r.Key, p.partsKey) {
		return false
	}
	p.parts, p.nextPart = append(p.parts, r.Value...), part+1
	if part == parts {
		r.Value, p.parts = p.parts, nil
	}
	return part == parts
}
