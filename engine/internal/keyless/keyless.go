// Package keyless decides which tables without a key get a snapshot when a mirror's settings change.
//
// A mirror fills other tables by comparing them with their topics. Without a key it cannot compare,
// and a second message for a row is a second row. So it takes one snapshot, and only into an
// empty topic. The decision compares the file with the settings in the sink's cursor. Nothing but
// an edit changes those, so DDL, upgrades, failovers and audits start no snapshot.
package keyless

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// Warning describes the tables of [Fill.Left].
const Warning = "the mirror does not publish the existing rows of these tables, which have no key"

// Fill has the tables without a key that an edit adds to a mirror, or moves to another topic.
type Fill struct {
	Due    []tablename.Ref // they need a snapshot
	Queued []tablename.Ref // they have one, perhaps from before a crash
	Left   []tablename.Ref // only an operator may request one
}

// Edit is a sink that has yet to run with its settings. Its first message would make a topic
// look used, and its first save would hide the change.
type Edit struct {
	Global      *config.Config
	Destination *state.Destination // only its Config and Store are used
	Publisher   *factory.Publisher
	Saved       *bridge.State // nil before the sink's first run
}

// HasKey reports whether the source identifies a table's rows. Its message key does not matter.
func HasKey(t connector.CapturedTable) bool { return len(t.PrimaryKey)+len(t.UniqueKey) > 0 }

// MayFill reports whether a table may have joined the mirror or moved. It does no I/O.
func (e Edit) MayFill() bool {
	d, s := e.Destination.Config, e.Publisher.Config
	if !factory.Fills(s) {
		return false
	}
	if e.Saved == nil { // from an earlier position, the binlog would repeat the rows
		return d.Start == "latest" && !d.StartsWithSnapshot(s)
	}
	placement := func(r *bridge.Recipe) []any { return []any{r.Tables, r.Filter, r.Topic, r.Rules.Routes} }
	last := state.LastRecipe(e.Saved)
	return last != nil && !reflect.DeepEqual(placement(last), placement(e.Publisher.Bridge.Recipe()))
}

// Plan decides about each affected table. It changes nothing.
func (e Edit) Plan(ctx context.Context, tables []connector.CapturedTable) (fill Fill, _ error) {
	affected, err := e.affectedTables(ctx, tables)
	if err != nil || len(affected) == 0 {
		return fill, err
	}
	queued, err := e.Destination.AwaitedTables(ctx, e.Publisher.Config, e.Saved)
	if err != nil {
		return fill, err
	}
	var topics []string
	for _, t := range affected {
		topics = append(topics, t.topic)
	}
	slices.Sort(topics)
	unused, err := ownership.UnusedTopics(ctx, factory.Ownership(e.Publisher.Sink), slices.Compact(topics))
	if err != nil {
		return fill, err
	}
	wanted := factory.FilledTables(e.Destination.Config, e.Publisher.Config, true)
	for _, t := range affected {
		switch {
		case wanted(t.name) && queued(t.name):
			fill.Queued = append(fill.Queued, t.name)
		case wanted(t.name) && unused[t.topic] && !t.heldBack:
			fill.Due = append(fill.Due, t.name)
		default:
			fill.Left = append(fill.Left, t.name)
		}
	}
	return fill, nil
}

type affectedTable struct {
	name     tablename.Ref
	topic    string
	heldBack bool
}

func (e Edit) affectedTables(ctx context.Context, tables []connector.CapturedTable) (affected []affectedTable, _ error) {
	d, s := e.Destination.Config, e.Publisher.Config
	ledger, err := state.LoadDrift(ctx, e.Destination.Store, d.Name)
	if err != nil && !errors.Is(err, meta.ErrDamaged) {
		return nil, err
	}
	after, err := factory.NewPreviewer(e.Global, d, s, bridge.AutoKeys, nil)
	if err != nil {
		return nil, err
	}
	last := state.LastRecipe(e.Saved)
	var before *encode.Previewer
	if last != nil {
		before, _, _ = factory.ComparablePreviewers(e.Global, d, s, e.Saved, last) // if it fails, any table may have moved
	}
	published, mirrored := factory.MatchTables(s.Tables, state.WithoutOutboxes(s)), factory.MirroredTables(last, e.Destination.History)
	selection := factory.NewSelection(d, s, e.Destination.History)
	for _, t := range tables {
		if HasKey(t) || !published(t.Ref) || selection.Hold(t.Ref, nil) != nil {
			continue
		}
		topic, oldTopic := Place(ctx, after, t.Ref).Topic, Place(ctx, before, t.Ref).Topic
		stays := mirrored(t.Ref) && topic == oldTopic
		if stays || topic == "" {
			continue
		}
		known := ledger.Of(drift.TableOf(s.Name, t.Name), "")
		// Unread DDL may have made a table that the mirror has never met. After a CREATE, the stream
		// has its rows. After a RENAME, they may be those of an excluded table.
		neverMet := mirrored(t.Ref) && known.Checked.IsZero() && e.Saved.Partitions[oldTopic] == 0
		affected = append(affected, affectedTable{t.Ref, topic, known.WasExcluded || neverMet})
	}
	return affected, nil
}

// Place returns where a table's rows go. The topic is "" if it is invalid, or if p is nil.
func Place(ctx context.Context, p *encode.Previewer, t tablename.Ref) (to encode.Placement) {
	if p != nil {
		to, _ = p.Preview(ctx, &event.Event{Table: event.TableOf(t)}, nil)
	}
	return to
}
