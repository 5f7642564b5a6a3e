package verify

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

// FollowKey is like Compare for the one key in Options.Key. The results of the selected tables have a KeyHistory.
func (v *Verifier) FollowKey(ctx context.Context, report func(*Result)) error {
	var outboxes []*Result
	s, err := v.begin(ctx, factory.MatchTables(v.env.opts.Tables), func(r *Result) {
		if v.env.outboxOf(r.Name) != nil {
			outboxes = append(outboxes, r)
		} else {
			report(r)
		}
	})
	if err != nil {
		return err
	}
	for _, r := range outboxes {
		r.Err = s.followEvents(ctx, v.env.outboxOf(r.Name), r)
		report(r)
	}
	for _, topic := range s.topics {
		if err := newFollower(s, topic).run(ctx, report); err != nil {
			return fmt.Errorf("topic %s: %w", topic.name, err)
		}
	}
	return nil
}

// follower is the only stage of the comparison of one key, and its own keySource. It reads only the
// partitions that can have the key, and lists the key's messages.
type follower struct {
	*inspection
	comparison *comparison
	rowKeys    map[*table]*rowKey // also of the other tables whose rows can have the key

	keys     map[keyDigest]bool
	wanted   map[int32]bool // partitions
	readsAll bool
	list     messageList
}

func newFollower(s *selection, topic *topic) *follower {
	f := &follower{comparison: newComparison(s, topic), rowKeys: map[*table]*rowKey{}}
	f.inspection = newInspection(f.comparison.topicReader, f)
	return f
}

func (f *follower) run(ctx context.Context, report func(*Result)) error {
	for _, t := range f.topic.tables {
		key, err := parseRowKey(t, f.env.opts.Key)
		if err == nil {
			f.rowKeys[t] = key
		} else if f.selection.selected(t.name) {
			t.result.Err = err
			report(&t.result)
		}
	}
	isFollowed := func(t *table) bool { return f.rowKeys[t] != nil && f.selection.selected(t.name) }
	if !slices.ContainsFunc(f.topic.tables, isFollowed) {
		return nil
	}
	if err := f.compare(ctx); err != nil {
		return err
	}
	for _, t := range f.topic.tables {
		if isFollowed(t) {
			t.result.KeyHistory = f.list.historyOf(t, f.rowKeys[t])
		} else if f.rowKeys[t] == nil || t.result.Rows+t.result.Extra == 0 {
			continue
		}
		if slices.ContainsFunc(f.topic.tables, (*table).protectsKey) {
			t.result.hideKeys()
		}
		report(&t.result)
	}
	return nil
}

// compare sets the results of the tables.
func (f *follower) compare(ctx context.Context) error {
	if err := f.loadSnapshots(ctx); err != nil {
		return err
	}
	err := f.comparison.runStage(ctx, f, f.entries)
	if errcode.Of(err) == errcode.VerifySinkBehind { // there is no verdict, but the messages show how far the key has got
		for t := range f.rowKeys {
			t.result.Err = err
		}
		f.partitions = nil
		defer f.entries.discard()
		return f.readMessages(ctx, phaseEarlier)
	}
	if err != nil {
		return err
	}
	// An unread partition would look like one that has lost all its messages.
	f.partitions = slices.DeleteFunc(f.partitions, f.skips)
	d := newDecider(f.comparison)
	d.assignKeptKeys(ctx)
	for t := range f.rowKeys {
		if err := d.decide(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// begin finds the message keys and their partitions. A row adds its own key to the given one,
// from which it can differ under a collation.
func (f *follower) begin(ctx context.Context, _ *inspection) error {
	f.keys = map[keyDigest]bool{}
	f.wanted = map[int32]bool{}
	f.list = messageList{}
	saved := f.env.saved
	reconfigured := saved.Offset >= f.secondEpoch // other settings or partition counts need a new epoch
	resized := int(saved.Partitions[f.topic.name]) != len(f.partitions)
	sendsTruncates := f.env.sink.Debezium.Skipped == "none" // to only one partition
	f.readsAll = reconfigured || resized || sendsTruncates
	for t, key := range f.rowKeys {
		layout, err := f.env.format.shaped.MessageLayout(ctx, t.definition)
		if err != nil {
			return err
		}
		f.readsAll = f.readsAll || layout.KeysMove() || layout.KeyChanged
		addKeys := func(rows *event.Event) error {
			return f.env.format.preview(ctx, f.env.format.unfiltered, asInserts(rows), func(m *sink.Message, parsed *message.Key, _ *message.Value) error {
				digest := f.digestOf(parsed)
				key.digests[digest] = true
				f.keys[digest] = true
				f.wanted[m.Partition] = true
				f.readsAll = f.readsAll || m.Partition < 0
				return nil
			})
		}
		if err := addKeys(key.asRow()); err != nil {
			return err
		}
		if err := key.find(ctx, f.env.source, addKeys); err != nil {
			return err
		}
	}
	return nil
}

func (f *follower) digestOf(key *message.Key) keyDigest {
	var e entry
	f.digester.setKey(&e, key)
	return e.key
}

func (f *follower) admits(e *entry) bool { return f.keys[e.key] }

func (*follower) noteRow([]*table, *entry, *message.Key, []message.Field) {}

func (f *follower) readTable(ctx context.Context, c *inspection, t *table) error {
	key := f.rowKeys[t]
	if key == nil {
		return nil
	}
	err := key.find(ctx, f.env.source, func(rows *event.Event) error { return c.addRows(ctx, t, rows, c.add) })
	if err != nil || !key.exists || !f.env.marksSelected(t) {
		return err
	}
	return f.env.source.Select(ctx, t.name, key.condition+" AND ("+t.fill.where+"\n)", func(rows *event.Event) error {
		return c.markRows(ctx, t, f.env.format.shaped, rows, flagSelected)
	})
}

func (f *follower) skips(p *partition) bool { return !f.readsAll && !f.wanted[p.Partition] }

func (f *follower) readMessages(ctx context.Context, when phase) error {
	if err := f.findPartitions(ctx); err != nil {
		return err
	}
	if when == phaseEarlier {
		if err := f.begin(ctx, f.inspection); err != nil {
			return err
		}
	}
	err := f.readPartitions(ctx, when, f, f.readAndList)
	// Nothing is known about the partitioning of messages that are older than the sink.
	predatesSink := func(p *partition) bool {
		return !p.oldest.IsZero() && p.oldest.UnixMilli() < f.producers.started
	}
	if err != nil || f.readsAll || !slices.ContainsFunc(f.partitions, predatesSink) {
		return err
	}
	f.readsAll = true
	return f.readPartitions(ctx, when, f, f.readAndList)
}

// needs also asks for other keys, until one shows that the table has been published.
func (f *follower) needs(e *entry) bool { return f.inspection.needs(e) || !f.topic.tables[0].published }

func (f *follower) addMessage(m *decodedMessage) error {
	if m.table >= 0 {
		f.selection.tables[m.table].observe(nil, &m.entry)
	}
	return f.inspection.addMessage(m)
}

func (f *follower) readAndList(ctx context.Context, p *partition, visit func(*sink.Record) error) error {
	if f.skips(p) {
		return nil
	}
	p.Retained = true
	return f.readPartition(ctx, p, func(r *sink.Record) error {
		if err := visit(r); err != nil { // first, because it joins the parts of a value
			return err
		}
		return f.listMessage(ctx, p, r)
	})
}

// listMessage lists a record if it has one of the keys, or deletes one.
func (f *follower) listMessage(ctx context.Context, p *partition, r *sink.Record) error {
	key, err := f.env.format.decodeKey(ctx, p.Topic, r)
	if err != nil {
		return topicError(ctx, err)
	}
	// f.current has the old key if the message is an update that has changed it.
	digests := [2]keyDigest{f.digestOf(key), f.current.key}
	hasKey := r.Key != nil && (f.keys[digests[0]] || f.keys[digests[1]])
	if !hasKey && len(r.Key) > 0 {
		return nil
	}
	value, err := f.env.format.decodeValue(ctx, p.Topic, r)
	if err != nil {
		return topicError(ctx, err)
	}
	truncates := value != nil && value.Kind == message.Truncate && f.index.has(string(value.Schema), string(value.Table))
	if hasKey || truncates {
		m := f.env.newKeyMessage(p.Partition, r, key, value)
		m.digests = digests
		f.list.add(m)
	}
	return nil
}

// protectsKey reports whether a column rule covers a column of the message key.
func (t *table) protectsKey() bool {
	return slices.ContainsFunc(t.layout.Key, func(i int) bool {
		return t.revealed[i] == "" || slices.ContainsFunc(t.edited, func(c event.Column) bool { return strings.EqualFold(c.Name, t.revealed[i]) })
	})
}
