package bridge

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/sink"
)

// topics implements encode.Topics. It pins each answer in the state at first
// use, so that a replay gets the same one (I5).
type topics struct {
	*schemaCache
	o          *Options
	saved      *savedState
	replay     *replayBounds
	reconciler *reconciler
	stats      *stats
}

// Partitions returns a topic's partition count from the sink. During a replay it
// keeps the saved count even if the topic has grown. At other times, a change is
// a *repartitionError.
func (t *topics) Partitions(ctx context.Context, topic string) (int32, error) {
	defer stuck.Wait(ctx).End() // for the broker
	was, n, err := t.pinPartitions(ctx, topic)
	if err != nil {
		return 0, err
	}
	switch {
	case n == was:
		return n, nil
	case !t.replay.dirty.Load():
		return 0, &repartitionError{topic, was, n}
	case n < was:
		return 0, stop(errcode.SinkPartitionsReduced,
			fmt.Errorf("topic %s has %d partitions instead of %d, so it was deleted and created again", topic, n, was), "")
	}
	t.o.Logger.Warn("new partitions are unused until the next restart or reload", "topic", topic, "partitions", n, "used", was)
	return was, nil
}

// pinPartitions returns a topic's saved partition count and the one for a new epoch. It first
// records what has happened to the topic since its last use.
func (t *topics) pinPartitions(ctx context.Context, topic string) (pinned, now int32, err error) {
	var earlier int32
	t.saved.read(func(st *State) { pinned, earlier = st.Partitions[topic], st.EarlierPartitions[topic] })
	isEmpty := false
	if t.o.Ownership != nil && pinned+earlier > 0 {
		empty, err := t.reportEmptied(ctx, []string{topic})
		if err != nil {
			return 0, 0, err
		}
		isEmpty = len(empty) > 0
	}
	if now, err = t.o.Sink.Partitions(ctx, topic); err == nil && !isEmpty {
		now = t.o.PartitionPolicy.choose(topic, cmp.Or(pinned, earlier), now)
		err = t.reportResized(ctx, topic, earlier, now)
	}
	if err != nil {
		return 0, 0, err
	}
	t.saved.updateEntries(topic, func(st *State) (added bool) {
		if isEmpty { // no stored message depends on the saved count
			delete(st.Partitions, topic)
			delete(st.EmptyTopics, topic)
		}
		delete(st.EarlierPartitions, topic)
		pinned, added = pin(&st.Partitions, topic, now)
		return added
	})
	return pinned, now, nil
}

// Limit returns the size limit that a topic had at its first use.
func (t *topics) Limit(ctx context.Context, topic string) (limit int, err error) {
	defer stuck.Wait(ctx).End() // for the broker
	now, err := t.o.Sink.(sink.Broker).MessageLimit(ctx, topic)
	if err != nil {
		return 0, err
	}
	if now <= 0 {
		t.saved.read(func(st *State) { limit = st.Limits[topic] })
		return limit, nil
	}
	t.saved.updateEntries(topic, func(st *State) (added bool) { limit, added = pin(&st.Limits, topic, now); return added })
	if now != limit {
		logonce.Warn(t.o.Logger, "topic size limit changed; oversize still uses the saved limit", "topic", topic, "limit", limit, "limit_now", now)
	}
	return limit, nil
}

// PinKeySchema returns the first ID that a key schema had. The ID 0 stands for
// an unregistered schema.
func (t *topics) PinKeySchema(name string, id int32) (first int32) {
	if id == 0 {
		t.saved.read(func(st *State) { first = st.KeySchemas[name] })
		return first
	}
	t.saved.updateEntries(name, func(st *State) (added bool) { first, added = pin(&st.KeySchemas, name, id); return added })
	return first
}

// KeyForms implements encode.Topics.
func (t *topics) KeyForms(use func(*keyform.Set) bool) {
	t.saved.updateKeyForms(use)
}

// KeyChanged implements encode.Topics.
func (t *topics) KeyChanged(ctx context.Context, d event.Drift) error {
	return t.o.saveDrift(ctx, d)
}

// HadColumn implements encode.Topics.
func (t *topics) HadColumn(e *event.Event, key string, exists bool) bool {
	var first, now encode.Sighting
	known := false
	t.saved.read(func(st *State) {
		first, known = st.FilterColumns[key]
		now = encode.Sighting{Epoch: st.Epoch, Ordinal: e.Ordinal, Time: e.Txn.Time}
	})
	if exists && !known {
		t.saved.updateEntries(key, func(st *State) bool {
			pin(&st.FilterColumns, key, now)
			return true
		})
	}
	return known && first.Precedes(now)
}

// Used implements encode.Topics.
func (t *topics) Used(topic string) (used bool) {
	t.saved.read(func(st *State) {
		_, used = st.Partitions[topic]
		used = used || st.EarlierPartitions[topic] > 0
	})
	return used
}

// pin adds a value to a map unless the name has one, and returns the one in effect.
func pin[V any](m *map[string]V, name string, value V) (pinned V, added bool) {
	if pinned, ok := (*m)[name]; ok {
		return pinned, false
	}
	if *m == nil {
		*m = map[string]V{}
	}
	(*m)[name] = value
	return value, true
}

// AddOutboxTopic implements encode.Topics.
func (t *topics) AddOutboxTopic(rule, topic string, check func(used []string) error) (err error) {
	t.saved.updateFields(func(st *State) bool {
		used := st.OutboxTopics[rule]
		if slices.Contains(used, topic) {
			return false
		}
		if err = check(used); err != nil {
			return false
		}
		if st.OutboxTopics == nil {
			st.OutboxTopics = map[string][]string{}
		}
		st.OutboxTopics[rule] = append(used, topic)
		return true
	})
	return err
}

// Withhold implements encode.Topics.
func (t *topics) Withhold(s encode.Withheld, first bool) {
	t.saved.updateFields(func(st *State) bool {
		if first {
			st.Withheld = append(st.withheldAfter(t.stats.acked.Load()), savedWithheld(s))
		}
		st.Withheld[len(st.Withheld)-1].Until = s.Until
		return true
	})
}

// Published implements encode.Topics.
func (t *topics) Published(ctx context.Context, topic string, partitions int32) (encode.Published, error) {
	defer stuck.Wait(ctx).End() // for the topic to be read
	p, err := t.reconciler.find(ctx, topic, partitions)
	if p == nil {
		return nil, err
	}
	return reconciledTopic{t.reconciler, p}, nil
}
