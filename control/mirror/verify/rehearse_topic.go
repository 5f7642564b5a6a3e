package verify

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/control/mirror/verify/extsort"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	lookupRows = 500 // in one statement

	// maxWaiting bounds the rows of a topic that wait for a later message. Others are judged at once.
	maxWaiting = 20_000
)

// rehearsedTopic pairs the last messages of the old tool with those of the sink.
type rehearsedTopic struct {
	*topicReader
	rehearsal *rehearsal
	waiting   map[keyDigest]*pair // by tableKey
}

// pair is one row as both tools publish it.
type pair struct {
	table    int32
	key      keyDigest // the tableKey of theirs
	theirs   *rowMessage
	ours     *rowMessage // nil if the sink would not publish the row
	filtered bool        // the row exists nevertheless
}

// rowMessage is a decoded message that owns its bytes.
type rowMessage struct {
	key       []byte // as JSON if it is Avro
	keyText   string // without a schema
	label     string // keyText, unless column rules may hide some of it
	partition int32
	time      int64
	row       []message.Field
	record    *sink.Record // only until the pair has been offered as the newest
}

func newRowMessage(key *message.Key, row []message.Field, partition int32) *rowMessage {
	m := &rowMessage{key: bytes.Clone(key.Bytes), keyText: string(key.Text), partition: partition, row: slices.Clone(row)}
	m.label = m.keyText
	for i, f := range row {
		m.row[i].Name = bytes.Clone(f.Name)
		m.row[i].Value = bytes.Clone(f.Value)
	}
	return m
}

func (c *rehearsedTopic) theirMessage(e *entry, key *message.Key, row []message.Field) *rowMessage {
	m := newRowMessage(key, row, e.partition)
	m.time = e.time
	if c.mayProtect(c.selection.tables[e.table], e, key) {
		m.label = ""
	}
	return m
}

// compare reads the topic and looks up the rows. Those that differ may remain in c.waiting.
func (c *rehearsedTopic) compare(ctx context.Context) error {
	sorted := extsort.NewCompressed(func(record []byte) []byte { return record[:keyDigestBytes] }, sortMemory)
	defer sorted.Clear()
	if err := c.sortMessages(ctx, sorted); err != nil {
		return err
	}
	// A change can be published before SELECT sees it.
	if err := c.env.source.WaitVisible(ctx); err != nil {
		return err
	}
	progress := c.selection.startStep(Progress{Step: "comparing topic " + c.topic.name, Unit: "rows"}, c.env.opts.RowRate)
	var batch []*entry // the last message of each key
	flush := func() error {
		err := c.compareBatch(ctx, batch)
		if err == nil {
			err = progress.add(ctx, len(batch))
		}
		batch = nil
		return err
	}
	for record, err := range sorted.All() {
		if err != nil {
			return tempFileError(err)
		}
		e := new(entry)
		e.decode(bytes.Clone(record))
		if n := len(batch); n > 0 && batch[n-1].key == e.key {
			if last := batch[n-1]; last.partition == e.partition || e.follows(last) {
				batch[n-1] = e
			}
			continue
		}
		if len(batch) >= min(lookupRows, progress.batch()) {
			if err := flush(); err != nil {
				return err
			}
		}
		batch = append(batch, e)
	}
	return flush()
}

// sortMessages sorts whole messages by table and key. With a limit it takes the newest ones
// of each partition, because those have the table's current columns.
func (c *rehearsedTopic) sortMessages(ctx context.Context, sorted *extsort.Sorter) error {
	if err := c.findPartitions(ctx); err != nil {
		return err
	}
	if len(c.partitions) == 0 {
		for _, t := range c.topic.tables {
			c.rehearsal.evidence[t.id].noTopic = true
		}
		return nil
	}
	limit := c.env.opts.Limit
	share := max(1, limit/len(c.partitions))
	// In a shared topic, the last messages of a quiet table can be anywhere.
	if limit > 0 && c.env.sink.Kafka != nil && len(c.topic.tables) == 1 && !c.topic.partial {
		states, _ := Observer{c.env}.InspectTopics(ctx, []string{c.topic.name}) // without them, all is read
		if ends := states[c.topic.name].Ends; len(ends) == len(c.partitions) {
			for i, p := range c.partitions {
				p.Offset = max(0, ends[i]-3*int64(share)) // tombstones and commit markers have offsets too
			}
		}
	}
	newest := map[[2]int32][][]byte{} // by table and partition
	err := c.readPartitions(ctx, phaseEarlier, everyMessage(func(m *decodedMessage) error {
		bootstrapMark := m.is(flagUnreadable) && bytes.Contains(m.record.Value, []byte(`"type":"bootstrap-`)) // of Maxwell
		if m.table < 0 || bootstrapMark {
			return nil
		}
		e := m.entry
		e.key = tableKey(&e)
		e.label = m.record.Key
		e.image = m.record.Value
		e.stored = m.record.SchemaVersion
		if limit == 0 {
			return tempFileError(sorted.Add(e.append(nil)))
		}
		in := [2]int32{e.table, e.partition}
		kept := append(newest[in], e.append(nil))
		newest[in] = kept[max(0, len(kept)-share):]
		return nil
	}), c.readPartition)
	for _, records := range newest {
		for i := 0; i < len(records) && err == nil; i++ {
			err = tempFileError(sorted.Add(records[i]))
		}
	}
	return err
}

// tableKey returns a digest that also differs between the tables of a topic, which may share keys.
func tableKey(e *entry) keyDigest {
	key := e.key
	binary.BigEndian.PutUint32(key[keyDigestBytes-4:], uint32(e.table))
	return key
}

func (c *rehearsedTopic) compareBatch(ctx context.Context, batch []*entry) error {
	pairs := map[*table][]*pair{}
	images := map[*table][][]byte{}
	for _, e := range batch {
		if e.is(flagDeleted) {
			continue
		}
		t := c.selection.tables[e.table]
		record := &sink.Record{Key: e.label, Value: e.image, SchemaVersion: e.stored}
		key, value, err := c.env.format.decode(ctx, c.topic.name, record)
		if err != nil {
			return topicError(ctx, err)
		}
		var image []byte
		if value != nil {
			image = t.imager.Image(key, value.Row, maxImageBytes)
		}
		if image == nil {
			c.rehearsal.evidence[t.id].note(Mismatch{Kind: kindFormat}, e.time)
			continue
		}
		p := &pair{table: t.id, key: e.key, theirs: c.theirMessage(e, key, value.Row)}
		p.theirs.record = record
		pairs[t] = append(pairs[t], p)
		images[t] = append(images[t], image)
	}
	for t := range pairs {
		if t.result.Err == nil { // one table does not hide the others
			t.result.Err = c.findOurs(ctx, t, pairs[t], images[t])
		}
		if t.result.Err == nil {
			c.addPairs(c.rehearsal.evidence[t.id], pairs[t])
		}
	}
	return context.Cause(ctx)
}

// findOurs completes pairs, whose messages gave the row images. An image and its row
// are matched by the key that the sink would give them.
func (c *rehearsedTopic) findOurs(ctx context.Context, t *table, pairs []*pair, images [][]byte) error {
	f := c.env.format
	byKey := map[keyDigest][]*pair{}
	each := func(with *encode.Previewer, rows *event.Event, visit func(keyDigest, *sink.Message, *message.Key, *message.Value)) error {
		return f.preview(ctx, with, asInserts(rows), func(m *sink.Message, key *message.Key, value *message.Value) error {
			var e entry
			c.digester.setKey(&e, key)
			visit(e.key, m, key, value)
			return nil
		})
	}
	rebuilt := &event.Event{Kind: event.Rows, Op: event.Insert, Rows: uint32(len(images)), Table: t.definition,
		Images: event.Images{After: t.definition.AllColumns()}, Raw: slices.Concat(images...)}
	err := each(f.unfiltered, rebuilt, func(digest keyDigest, m *sink.Message, _ *message.Key, _ *message.Value) {
		byKey[digest] = append(byKey[digest], pairs[m.Sequence])
	})
	if err != nil {
		return err
	}
	return c.env.source.Lookup(ctx, t.name, t.definition, images, func(rows *event.Event) error {
		if t.layout.Filtered {
			// As in an inspection, a row that the filter drops need not be encodable.
			_ = each(f.unfiltered, rows, func(digest keyDigest, _ *sink.Message, _ *message.Key, _ *message.Value) {
				for _, p := range byKey[digest] {
					p.filtered = true
				}
			})
		}
		return each(f.shaped, rows, func(digest keyDigest, m *sink.Message, key *message.Key, value *message.Value) {
			for _, p := range byKey[digest] {
				p.ours = newRowMessage(key, value.Row, m.Partition)
				p.ours.record = &sink.Record{Value: bytes.Clone(m.Value)}
				if m.Partition < 0 && len(c.env.sink.Partitioning) == 0 {
					// An Avro key starts with the ID of its schema, which stays if the schema does.
					p.ours.partition = sink.Partition(p.theirs.record.Key, int32(len(c.partitions)))
				}
			}
		})
	})
}

func (c *rehearsedTopic) addPairs(e *evidence, pairs []*pair) {
	for _, p := range pairs {
		e.offerNewest(p)
		if e.changedColumns(p) > 0 && len(c.waiting) < maxWaiting {
			c.waiting[p.key] = p
		} else {
			e.add(p)
		}
	}
}

// addLater compares a message that followed the first read with the row that waits for it.
func (c *rehearsedTopic) addLater(m *decodedMessage) error {
	if r := c.rehearsal; !m.is(flagTombstone | flagUnreadable) {
		if at := c.env.format.CommitTime(); at.After(r.lastCommit) {
			r.lastCommit = at
		}
	}
	key := tableKey(&m.entry)
	p := c.waiting[key]
	if p == nil || m.is(flagUnreadable) {
		return nil
	}
	if m.is(flagDeleted) { // whatever the key had, consumers have lost it
		delete(c.waiting, key)
		return nil
	}
	e := c.rehearsal.evidence[m.table]
	later := *p
	later.theirs = c.theirMessage(&m.entry, m.parsed, m.row)
	switch changed := e.changedColumns(&later); {
	case changed == 0:
		delete(c.waiting, key)
		e.add(&later)
	case changed <= e.changedColumns(p):
		*p = later
	}
	return nil
}
