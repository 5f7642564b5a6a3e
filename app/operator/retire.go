package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	backlogTimeout = 20 * time.Second // for counting one subscription's unpublished changes
	maxListed      = 10               // tables or topics of one subscription
)

// Retire removes the held subscriptions, the identity marker and the state of one sink, or
// for "" of the whole destination, after confirmation.
//
// The state goes last, because it alone proves which marker is the sink's own, and lists its
// topics. Every step can be repeated, so a second call finishes an interrupted one.
func (o *Operator) Retire(ctx context.Context, d *config.Destination, sink string) error {
	return o.edit(ctx, d.Name, o.withExecutor(ctx, d, func(x *executor.Executor) error {
		saved, err := x.Load(ctx)
		if err != nil {
			return err
		}
		retiring := slices.DeleteFunc(slices.Clone(saved.Subscriptions), func(s *state.Subscription) bool {
			return sink != "" && s.ID != state.SinkID(d.Name, sink)
		})
		if sink != "" && len(retiring) == 0 {
			return errcode.CLINotFound.Errorf("pipeline %s has no sink %q", d.Name, sink).
				WithFixf("list the saved positions with: %s", errcode.Command("cursor show", o.Config.Path()))
		}
		var footprints []*footprint
		for _, s := range retiring {
			o.printf("%s", s.ID)
			o.describeUnpublished(ctx, x, saved, s)
			f, err := o.findFootprint(ctx, x, s)
			if err != nil {
				return fmt.Errorf("nothing was changed, because the broker of %s cannot be inspected: %w", s.ID, err)
			}
			if f != nil {
				defer f.close(ctx)
				o.describeFootprint(f)
				footprints = append(footprints, f)
			}
		}
		whole := len(retiring) == len(saved.Subscriptions)
		if whole {
			o.printf("This DELETES all saved state of pipeline %s. No data topic is deleted.", d.Name)
		} else {
			o.printf("This DELETES the saved state of sink %s. No data topic is deleted, and other sinks are not affected.", sink)
		}
		if err := o.Confirm(); err != nil {
			return err
		}
		if err := removeAll(ctx, x, footprints, retiring, whole); err != nil {
			return fmt.Errorf("retired only in part; run the command again to finish: %w", err)
		}
		switch {
		case slices.ContainsFunc(footprints, func(f *footprint) bool { return f.marker.Shared && !f.marker.Own }):
			o.printf("The saved state is deleted, but another state's marker stays.")
			o.printTakeover(d, sink)
		case sink != "" && retiring[0].Role == state.Removed:
			o.printf("Retired.")
		default:
			o.printf("Retired. Remove it from %s, or the next run starts it like a new one.", o.Config.Path())
		}
		return nil
	}))
}

// printTakeover explains how to remove the marker of a lost state: a new state must own it first.
func (o *Operator) printTakeover(d *config.Destination, sink string) {
	path := o.Config.Path()
	o.printf("If that state is lost, and no other process uses these names, take the marker over and retire again.")
	o.printf("The second command publishes new changes, and a mirror's missing rows:")
	o.printf("  %s", errcode.Command("cursor set", path, "--destination", d.Name, "--sink", sink, "--at", "latest"))
	o.printf("  %s", errcode.Command("run --once", path))
	o.printf("  %s", errcode.Command("retire", path, "--destination", d.Name, "--sink", sink))
}

func removeAll(ctx context.Context, x *executor.Executor, footprints []*footprint, retiring []*state.Subscription, whole bool) error {
	for _, f := range footprints {
		if err := f.remove(ctx); err != nil {
			return err
		}
	}
	var w recovery.Write
	for _, s := range retiring {
		w.Cursors = append(w.Cursors, recovery.Change{ID: s.ID})
	}
	if err := x.Edit(ctx, executor.Always(w)); err != nil || !whole {
		return err
	}
	return x.Erase(ctx)
}

// printField prints one line of a subscription's description.
func (o *Operator) printField(label, format string, args ...any) {
	o.printf("  %-12s %s", label, fmt.Sprintf(format, args...))
}

// printList continues a field with the first of its items.
func (o *Operator) printList(items []string) {
	slices.Sort(items)
	for _, item := range items[:min(len(items), maxListed)] {
		o.printField("", "  %s", item)
	}
	if rest := len(items) - maxListed; rest > 0 {
		o.printField("", "  and %d more", rest)
	}
}

func (o *Operator) describeUnpublished(ctx context.Context, x *executor.Executor, saved *state.Saved, s *state.Subscription) {
	if !s.HasPosition() {
		o.printField("unpublished", "unknown, because no readable position is saved")
		return
	}
	o.printField("position", "%s", state.PositionText(s.Record.Cursor.Position))
	o.describeBacklog(ctx, x, s)
	if s.Rewind != nil {
		o.printField("rewind", "its rest, from %s, will NEVER be published", state.PositionText(s.Rewind.Cursor.Position))
	}
	receives := func(r snapshot.Request) bool { return len(r.Clients) == 0 || slices.Contains(r.Clients, s.ID.Client) }
	if slices.ContainsFunc(saved.Snapshots, receives) || s.Ordinal() < saved.LastChunk {
		o.printField("snapshot", "its remaining rows will NEVER be published")
	}
}

// describeBacklog does not fail, because the source of a retired pipeline may be gone.
func (o *Operator) describeBacklog(ctx context.Context, x *executor.Executor, s *state.Subscription) {
	ctx, cancel := context.WithTimeout(ctx, backlogTimeout)
	defer cancel()
	rows, err := x.Backlog(ctx, s)
	published := factory.MatchTables()
	if s.Recipe != nil && s.Recipe.Filter != "" {
		published = factory.MatchTables(strings.Split(s.Recipe.Filter, ","))
	}
	var total int64
	var tables []string
	for t, n := range rows {
		if published(t) {
			total += n
			tables = append(tables, fmt.Sprintf("%s: %d", t.Name, n))
		}
	}
	problem := errcode.Describe(errcode.Quote(err)).Problem
	if errors.Is(err, context.DeadlineExceeded) {
		problem = fmt.Sprintf("counting stopped after %v", backlogTimeout)
	}
	switch {
	case err == nil && total == 0:
		o.printField("unpublished", "no row changes")
	case err == nil:
		o.printField("unpublished", "row changes that will NEVER be published: %d", total)
	case total == 0:
		o.printField("unpublished", "unknown (%s); changes after the position will NEVER be published", problem)
	default:
		o.printField("unpublished", "row changes that will NEVER be published: at least %d (%s)", total, problem)
	}
	o.printList(tables)
}
