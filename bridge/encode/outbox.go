package encode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

// outboxPlan is the part of a plan for an outbox table. Its rows choose their
// topics, so the encoding's only writer resolves those as it meets them.
type outboxPlan struct {
	*transform.Outbox
	template string
	planner  *planner
	diverted *plan              // for bad rows, under on_bad_row: divert
	targets  map[string]*target // by routing value
}

// Limits of outboxPlan.targets. A regex can map any number of values to one topic.
const (
	maxCachedRoutes = 1024
	maxCachedRoute  = 256 // bytes
)

var errOutboxMoved = errors.New("they change the column that chooses an outbox event's topic, key or partition")

// outboxTopics returns the topic template of an outbox table.
func (p *planner) outboxTopics(t *event.Table) (string, error) {
	defaultTopic, _ := p.c.topics.legal(t.Schema, t.Name) // only for its namespace
	template, err := p.c.rules.OutboxTopics(t, p.o.Destination, defaultTopic, p.c.routed)
	return template, ruleError(t, err)
}

func (p *planner) makeOutbox(ctx context.Context, t *event.Table) (_ *plan, err error) {
	box := &outboxPlan{planner: p, targets: map[string]*target{}}
	pl := &plan{table: t, keyed: t, name: []byte(t.FullName()), schema: []byte(t.Schema), tableName: []byte(t.Name), outbox: box, rowCodecs: p.rows}
	if box.template, err = p.outboxTopics(t); err != nil {
		return nil, err
	}
	if pl.key, err = p.c.rules.OutboxKey(t); err != nil {
		return nil, ruleError(t, err)
	}
	if err := p.bindRules(pl); err != nil {
		return nil, err
	}
	p.logRules(pl)
	saved := pl.columns
	if pl.replay != nil {
		saved = pl.replay.previous
	}
	if box.Outbox, err = p.c.rules.Outbox(t, saved, p.outboxEncoder()); err != nil {
		return nil, ruleError(t, err)
	}
	if err := p.bindOutboxReplay(pl); err != nil {
		return nil, replayConflict(ruleError(t, err))
	}
	if p.c.dead != nil {
		if pl.dead, err = p.deadLetters(ctx, pl); err != nil {
			return nil, err
		}
	}
	if box.OnBadRow == "divert" {
		box.diverted, err = p.make(ctx, t)
	}
	return pl, err
}

// bindOutboxReplay applies newer column rules if they leave the number and the
// placement of messages as they were (I5).
func (p *planner) bindOutboxReplay(pl *plan) error {
	if pl.replay == nil || !pl.replay.reshaped {
		return nil
	}
	current, err := p.c.rules.Outbox(pl.table, pl.columns, p.outboxEncoder())
	if err != nil {
		return err
	}
	samePlacement, sameContent := current.Compare(pl.outbox.Outbox)
	if !samePlacement {
		return errOutboxMoved
	}
	if !sameContent && (p.o.Oversize == SplitOversize || p.o.Oversize == DeadLetterOversize) {
		return errSizeDecides
	}
	pl.outbox.Outbox, pl.replay.reshaped = current, !sameContent
	return nil
}

// outboxChange writes the event of an outbox row, if it has one.
func (x *Writer) outboxChange(r *event.Row, p *plan) error {
	box := p.outbox
	switch {
	case r.Op == event.Delete: // applications delete events once they are logged
		return nil
	case r.Op == event.Update && box.OnUpdate == "stop":
		return stopAt(errcode.SinkOutboxRow, r.Event, box.RowError("on_update", "an outbox row was updated"), "set on_update: skip")
	case r.Op == event.Update:
		if x.counters.outboxUpdates.Add(1) == 1 {
			logonce.Warn(x.o.Logger, "skipping updates of outbox rows", "table", string(p.name), "hint", "only inserts are events")
		}
		return nil
	}
	to, partition, err := x.placeEvent(r, p)
	if errcode.Of(err) == errcode.SinkOutboxRow {
		return x.badRow(r, p, err)
	}
	if err != nil {
		return err
	}
	o := outgoing{e: r.Event, r: r, p: p, to: to, op: operation(r)}
	if o.key, err = x.eventKey(r, p); err != nil {
		return stopAt(errcode.SinkEncodeFailed, r.Event, err, "")
	}
	if err := x.prepare(&o); err != nil {
		return err
	}
	if partition >= 0 {
		o.partition, o.partitioned = partition, true
	}
	if err := x.eventContent(&o); err != nil {
		return stopAt(errcode.SinkEncodeFailed, r.Event, err, "")
	}
	_, err = x.send(&o)
	return err
}

func (x *Writer) badRow(r *event.Row, p *plan, cause error) error {
	box := p.outbox
	if box.OnBadRow != "skip" && box.diverted == nil {
		return stopAt(errcode.SinkOutboxRow, r.Event, cause, "set on_bad_row to divert or skip")
	}
	x.counters.outboxBadRows.Add(1)
	x.o.Logger.Warn("outbox row is not a valid event", "on_bad_row", box.OnBadRow, "table", string(p.name), "position", Position(r.Event), "row", r.Index, "error", cause)
	if box.diverted == nil {
		if omissions := x.encoding.omissions; omissions != nil {
			omissions.Report(driftOf(p.table, event.DriftSkipped, "on_bad_row skipped a row at "+Position(r.Event)))
		}
		return nil
	}
	r.Table = box.diverted.keyed
	err := x.messages(r, box.diverted)
	if box.diverted.replay.mayFail() && !p.replay.mayFail() {
		return replayConflict(err)
	}
	return err
}

// placeEvent returns an event's topic, and its partition or -1.
func (x *Writer) placeEvent(r *event.Row, p *plan) (to *target, partition int32, err error) {
	box, e := p.outbox, r.Event
	if p.columns.Value != nil {
		r, err = p.columns.Value.Row(r, &x.buffers.projection)
	}
	if err == nil {
		x.buffers.route, err = box.AppendRoute(x.buffers.route[:0], r)
	}
	if err != nil {
		return nil, 0, stopAt(errcode.SinkEncodeFailed, e, err, "")
	}
	route := x.buffers.route
	if to = box.targets[string(route)]; to == nil {
		if to, err = x.resolveRoute(p, string(route)); err != nil {
			return nil, 0, err
		}
		if len(box.targets) < maxCachedRoutes && len(route) <= maxCachedRoute {
			box.targets[string(route)] = to
		}
	}
	if x.o.Names == AnyNames { // a file has no partitions to choose from
		return to, -1, nil
	}
	if partition, err = box.Partition(r, to.partitions); errcode.Of(err) == errcode.SinkRowImageIncomplete {
		err = stopAt(errcode.SinkRowImageIncomplete, e, err, "")
	}
	return to, partition, err
}

func (x *Writer) resolveRoute(p *plan, route string) (*target, error) {
	box := p.outbox
	topic, err := box.TopicOf(box.template, route)
	if err != nil {
		return nil, err
	}
	if x.o.Names.check(topic) != nil { // its text would quote the row
		return nil, box.RowError("route_by", "the value does not give a legal topic name")
	}
	if topic == x.c.ddlTopic || topic == x.c.transactionTopic || p.dead != nil && topic == p.dead.topic {
		return nil, box.RowError("route_by", "topic "+topic+" is reserved for other messages")
	}
	if err := box.admit(topic); err != nil {
		return nil, err
	}
	if !box.TombstoneOnEmpty || x.o.Oversize == SplitOversize {
		box.planner.keepAll(topic)
	}
	to, err := box.planner.resolve(x.ctx, topic, x.o.MaxMessageBytes)
	if err == nil && p.partitioner != nil {
		err = ruleError(p.table, p.partitioner.CheckCount(topic, to.partitions))
	}
	return &to, err
}

// admit counts a topic toward its rule's limit. The list only grows within an
// epoch and is saved before the next send, so a replay decides alike (I5).
func (box *outboxPlan) admit(topic string) error {
	collides := func(other string) bool { return FoldKafkaTopic(other) == FoldKafkaTopic(topic) }
	return box.planner.topics.AddOutboxTopic(box.Table, topic, func(used []string) error {
		switch {
		case len(used) >= box.MaxTopics:
			return box.RowError("max_topics", fmt.Sprintf("the row needs a new topic, but %d are in use", len(used))).WithFix("raise max_topics")
		case box.planner.o.Names == KafkaNames && slices.ContainsFunc(used, collides):
			return box.RowError("route_by", "topic "+topic+" differs from another only in . and _, which Kafka does not allow")
		}
		return nil
	})
}

func (x *Writer) eventKey(r *event.Row, p *plan) (_ []byte, err error) {
	if p.columns.Key != nil {
		if r, err = p.columns.Key.KeyRow(r, &x.buffers.projection); err != nil {
			return nil, err
		}
	}
	buf, null, err := p.outbox.AppendKey(slices.Grow(x.s.Values, 1), r) // an empty key must not be nil
	if err != nil || null {
		return nil, err
	}
	return x.adopt(buf), nil
}

// eventContent writes the headers and the value of o, whose row is projected.
func (x *Writer) eventContent(o *outgoing) error {
	buf, headers, err := o.p.outbox.AppendHeaders(x.s.Values, x.buffers.headers[:0], o.r)
	if err != nil {
		return err
	}
	x.buffers.headers, o.fields, o.from = headers, headers, len(buf)
	buf, null, err := o.p.outbox.AppendValue(buf, o.r, &x.buffers.payload)
	if err != nil {
		return err
	}
	x.s.Values = buf
	o.until = len(buf)
	o.empty = !null && len(buf) == o.from
	return nil
}
