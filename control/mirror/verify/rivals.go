package verify

import (
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// twinOf returns a table's definition under another name.
func twinOf(t *event.Table, name tablename.Ref) (*event.Table, error) {
	twin := *t
	twin.Schema = name.Schema
	twin.Name = name.Table
	twin.Columns = slices.Clone(twin.Columns)
	return &twin, twin.Compile()
}

// canShareKeys reports whether the sink's keys fail to tell a table from another one.
func (s *shaper) canShareKeys(ctx context.Context, t *table, other tablename.Ref) bool {
	return t.definition != nil && KeysIgnoreName(ctx, s.format.shaped, t.definition, other)
}

// KeysIgnoreName reports whether a table may have the same keys under another name.
func KeysIgnoreName(ctx context.Context, p *encode.Previewer, t *event.Table, other tablename.Ref) bool {
	twin, err := twinOf(t, other)
	if err != nil {
		return true
	}
	own, ownErr := p.SampleKeys(ctx, t)
	theirs, err := p.SampleKeys(ctx, twin)
	if ownErr != nil || err != nil {
		return true
	}
	return len(own) > 0 && len(theirs) > 0 && own[0].Key == theirs[0].Key
}

// topicShape stands for the tables of a topic that have the same definition.
type topicShape struct {
	topic      string
	tables     int
	keyRule    bridge.KeyRule
	definition string
}

// standsApart reports that no other table of a topic can have the keys or messages of t, so that
// its comparison need not look at them. Tenants share the answer; otherwise each would look at all.
func (s *catalog) standsApart(ctx context.Context, t *table, routed []tablename.Ref) bool {
	if t.definition == nil {
		return false
	}
	shape := topicShape{t.result.Topic, len(routed), s.format.keyRule, fmt.Sprint(snapshot.Layout(t.definition), t.definition.Aliases(""))}
	apart, known := s.listing.apart[shape]
	if !known {
		apart = s.tellsTwinsApart(ctx, t, routed)
		s.listing.apart[shape] = apart
	}
	return apart
}

// tellsTwinsApart reports whether t would have other keys and messages under each of some names.
func (s *shaper) tellsTwinsApart(ctx context.Context, t *table, names []tablename.Ref) bool {
	keys, origins := map[string]bool{}, map[string]bool{}
	for _, name := range names {
		twin, err := twinOf(t.definition, name)
		if err != nil {
			return false
		}
		samples, err := s.format.shaped.SampleKeys(ctx, twin)
		if err != nil || len(samples) == 0 || keys[samples[0].Key] {
			return false
		}
		keys[samples[0].Key] = true
		if s.format.Envelope != message.Flat { // its messages name their table
			continue
		}
		layout, err := s.format.shaped.Layout(ctx, twin)
		if err != nil || len(layout.Key) == 0 || origins[layout.KeyValue] {
			return false
		}
		origins[layout.KeyValue] = true
	}
	return true
}
