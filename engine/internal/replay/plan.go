// Package replay finishes interrupted work with the settings that started it.
//
// After a crash, the broker may hold messages after the cursor. It recognizes
// them as duplicates only if they are resent with the same output settings,
// sequences and partitions (I5). If any of those changed, a temporary pipeline
// first runs with the saved settings until it has passed everything that may
// have been sent. Then the sink starts a new epoch with the new settings.
//
// The rewind of one sink uses a temporary pipeline, too.
package replay

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine/internal/memlimit"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
)

// Replayer runs the replays of one destination. It is safe for concurrent use.
type Replayer struct {
	*state.Destination

	Global  *config.Config
	SinkEnv factory.SinkEnv
	Limiter *memlimit.Limiter

	// Failed receives the errors of a replay's readers.
	Failed func(error)
	// Observe receives a sink's temporary components, and nil when they are gone.
	Observe func(sink string, parts *Parts)
}

// Parts are the components that stand in for a sink during a replay.
type Parts struct {
	Source factory.Source
	Server *server.Server
	Bridge *bridge.Bridge
}

// Concurrent readers need different replica identities.
const (
	tablesReader    = 1
	firstSinkReader = 2
)

// ReplayTables brings the sinks that last ran with other captured tables to one
// transaction end. Ordinals count captured rows, so the sinks can only switch
// together. It must finish before they subscribe.
func (r *Replayer) ReplayTables(soft, hard context.Context, sinks []*factory.Publisher) error {
	jobs, err := r.planTables(soft, sinks)
	if len(jobs) == 0 {
		return err
	}
	return r.run(soft, hard, tablesReader, jobs)
}

// Switching returns the sinks that ReplayTables would run, or the error that would
// prevent it from starting.
func (r *Replayer) Switching(ctx context.Context, sinks []*factory.Publisher) (names []string, err error) {
	jobs, err := r.planTables(ctx, sinks)
	for _, j := range jobs {
		names = append(names, j.current.Config.Name)
	}
	return names, err
}

func (r *Replayer) planTables(ctx context.Context, sinks []*factory.Publisher) (jobs []*job, err error) {
	needed := false
	for _, s := range sinks {
		v, err := r.load(ctx, s)
		if err != nil {
			return nil, err
		}
		if v == nil {
			continue
		}
		if v.countedDifferently(r.Config) {
			return nil, errcode.EngineCaptureChanged.Errorf("%s is inside a transaction whose rows this version may count differently: %w; "+
				"fix: run the previous version until a graceful shutdown, or use binlogmq cursor set", r.id(s), v.recipeErr)
		}
		if v.recipe == nil || v.recipe.Counts(s.Bridge.Recipe()) {
			continue
		}
		jobs = append(jobs, &job{current: s, saved: v})
		first := jobs[0]
		if !first.saved.recipe.Counts(v.recipe) {
			return nil, errcode.EngineCaptureChanged.Errorf("%s and %s last ran with different tables or system_versioned settings (%q and %q); "+
				"fix: run with one of those settings until a graceful shutdown, or use binlogmq cursor set",
				r.id(first.current), r.id(s), first.saved.recipe.Tables, v.recipe.Tables)
		}
		needed = needed || v.unfinished || v.insideTransaction() || v.cursor.Ordinal != first.saved.cursor.Ordinal
	}
	if !needed {
		return nil, nil
	}
	return jobs, nil
}

// SettingsChanged reports whether the sink needs a replay because its output
// settings changed. It does not contact the broker.
func (r *Replayer) SettingsChanged(ctx context.Context, s *factory.Publisher) (bool, error) {
	v, err := r.load(ctx, s)
	return v != nil && v.unfinished && v.state.Fingerprint != s.Bridge.Fingerprint(), err
}

// Needed reports whether the sink needs a replay because its output settings
// changed or a topic gained partitions. It may wait for the broker.
func (r *Replayer) Needed(ctx context.Context, s *factory.Publisher) (bool, error) {
	v, err := r.load(ctx, s)
	if v == nil || !v.unfinished {
		return false, err
	}
	if v.state.Fingerprint != s.Bridge.Fingerprint() {
		return true, nil
	}
	counter, ok := s.Sink.(sink.Recounter)
	if !ok || len(v.state.Partitions) == 0 {
		return false, nil
	}
	grown, err := bridge.Grown(ctx, counter, v.state)
	return len(grown) > 0, err
}

// ReplaySink replays one disconnected sink while the others run. index
// distinguishes it from them.
func (r *Replayer) ReplaySink(soft, hard context.Context, index int, s *factory.Publisher) error {
	v, err := r.load(soft, s)
	if v == nil || !v.unfinished {
		return err
	}
	return r.run(soft, hard, firstSinkReader+index, []*job{{current: s, saved: v}})
}

func (r *Replayer) id(s *factory.Publisher) meta.Identity {
	return state.SinkID(r.Config.Name, s.Config.Name)
}

// saved is the decoded cursor of a sink.
type saved struct {
	cursor     event.Cursor
	state      *bridge.State
	recipe     *bridge.Recipe
	recipeErr  error // why recipe is nil
	unfinished bool  // a deduplicating broker may hold messages after the cursor
}

// load returns nil if the sink has no state that could be replayed.
func (r *Replayer) load(ctx context.Context, s *factory.Publisher) (*saved, error) {
	record, err := r.Store.Load(ctx, r.id(s))
	if errors.Is(err, meta.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	st, err := bridge.ParseState(record.Cursor.State)
	if err != nil || st == nil || st.Fingerprint == bridge.MovedFingerprint {
		return nil, nil // the bridge reports an unreadable state
	}
	v := &saved{cursor: record.Cursor, state: st}
	v.recipe, v.recipeErr = bridge.ParseRecipe(st.Recipe)
	if !st.Clean && v.recipe != nil {
		previous, err := factory.PreviousSink(s.Config, v.recipe)
		v.unfinished = err == nil && factory.ExactlyOnce(previous)
	}
	return v, nil
}

func (v *saved) insideTransaction() bool {
	return v.cursor.Progress > 0 || v.cursor.Done != nil && len(v.cursor.Done.Parts) > 0
}

// countedDifferently reports whether another version may have counted the rows
// of the open transaction differently. Versions differ only in how patterns with
// capitals match on case-insensitive servers.
func (v *saved) countedDifferently(d *config.Destination) bool {
	capitals := slices.ContainsFunc(d.Tables, func(p string) bool { return strings.ToLower(p) != p })
	return capitals && v.insideTransaction() && errors.Is(v.recipeErr, bridge.ErrRule)
}
