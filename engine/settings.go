package engine

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/configdiff"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// settings is the configuration of one destination. A reload replaces it whole.
type settings struct {
	*config.Destination
	global *config.Config // contains the destination, but see written
	stamp  state.Revision // of the output settings

	shared   state.Revision    // of all that a cluster's reload compares; zero without admin.advertise
	all      string            // the digest that shared would have; only without admin.advertise
	keys     map[string]string // see state.SettingsLog
	effect   string            // see state.Stamps
	columns  string            // the digest of the column rules
	replaced []string          // the digests before the reload that loaded them
}

func newSettings(cfg *config.Config, d *config.Destination) *settings {
	now := time.Now()
	compared := frozenForm(cfg, d)
	shared := configdiff.SharedSettings(compared)
	s := &settings{Destination: d, global: cfg, keys: configdiff.HashKeys(shared)}
	s.stamp = state.Revision{Digest: outputDigest(cfg, compared), Secrets: factory.SecretChecks(compared), Loaded: now, Modified: now}
	s.columns = configdiff.ColumnRules(shared, s.stamp.Secrets)
	if info, err := os.Stat(cfg.Path()); err == nil {
		s.stamp.Modified = info.ModTime()
	}
	all := s.stamp
	all.Digest = fmt.Sprintf("%q", shared)
	if cfg.Admin.Advertise != "" {
		s.shared = all.Folded()
		s.effect = configdiff.Effect(s.keys)
	} else {
		s.all = all.Folded().Digest
	}
	return s
}

// frozenForm returns the form of a destination from which a cluster's digests are computed. Nodes save and
// compare those, so the form never changes: not with a release, nor with a line that keeps a former behavior.
func frozenForm(cfg *config.Config, d *config.Destination) *config.Destination {
	compared := factory.WithFrozenSafeguards(factory.WithFrozenColumnRules(d))
	if written := cfg.FindDestination(d.Name); written != nil {
		compared.Versioned = written.Versioned // see state.KeepVersioned
	}
	return factory.WithFrozenDefaults(compared)
}

// loadSettings is newSettings with the tables spelled as in the saved state.
func (e *Engine) loadSettings(ctx context.Context, cfg *config.Config, d *config.Destination) (*settings, error) {
	ctx, cancel := context.WithTimeout(ctx, state.Timeout)
	defer cancel()
	d, err := e.keepVersioned(ctx, d)
	if err != nil {
		return nil, err
	}
	if s, _ := e.supervisor(d.Name); s != nil { // it knows the spelling, so a reload need not wait for the store
		kept := *d
		kept.Tables = s.settings.Load().Tables
		if slices.ContainsFunc(tablefilter.Spellings(d.Tables), func(tables []string) bool { return slices.Equal(tables, kept.Tables) }) {
			return newSettings(cfg, &kept), nil
		}
	}
	d, err = state.KeepSpelling(ctx, e.store, d)
	if err != nil {
		return nil, err
	}
	return newSettings(cfg, d), nil
}

// keepVersioned is [state.KeepVersioned]. It needs the store only if a reload edits that key.
func (e *Engine) keepVersioned(ctx context.Context, d *config.Destination) (*config.Destination, error) {
	s, _ := e.supervisor(d.Name)
	if s == nil {
		return d, nil // acquiring the lease applies it
	}
	running := s.settings.Load()
	if running.written().Versioned != d.Versioned {
		return state.KeepVersioned(ctx, e.store, d)
	}
	if running.Versioned == d.Versioned {
		return d, nil
	}
	kept := *d
	kept.Versioned = running.Versioned
	return &kept, nil
}

// written returns the destination as the file has it; see [state.KeepSpelling].
func (s *settings) written() *config.Destination { return s.global.FindDestination(s.Name) }

func (s *settings) publishesAllByOmission() bool {
	return factory.PublishesAllByOmission(s.global, s.written())
}

// respell applies the result of [state.KeepSpelling] to settings that were made before the state
// could be read. They keep their age, which decides whether they are outdated.
func (s *supervisor) respell(old *settings, d *config.Destination) {
	if d == old.Destination {
		return
	}
	next := newSettings(old.global, d)
	output, shared := old.stamp, old.shared
	output.Digest = next.stamp.Digest
	shared.Digest = next.shared.Digest
	next.stamp = output
	next.shared = shared
	next.replaced = old.replaced
	s.settings.CompareAndSwap(old, next)
	s.engine.member.noteSettings()
}

func (s *settings) stamps() state.Stamps {
	return state.Stamps{Output: s.stamp.Folded(), Shared: s.shared, Effect: s.effect}
}

// succeed marks s as the result of a reload. old is nil for an added destination. Unless renew
// is set, unchanged parts keep their stamps, so that rereading an outdated file changes nothing.
func (s *settings) succeed(old *settings, renew bool) {
	s.stamp.Reloaded = true
	s.shared.Reloaded = s.shared.Digest != ""
	if old == nil {
		return
	}
	if !old.stamp.Same(s.stamp) {
		s.replaced = append(s.replaced, old.stamps().Output.Digest)
	} else if !renew {
		s.stamp = old.stamp
	}
	if !old.shared.Same(s.shared) {
		s.replaced = append(s.replaced, old.shared.Digest)
	} else if !renew {
		s.shared = old.shared
	}
}

// outputDigest hashes what a destination publishes. It omits addresses and
// credentials, which may differ between nodes.
func outputDigest(cfg *config.Config, d *config.Destination) string {
	var sinks []string
	for i := range d.Sinks {
		// Building the pipeline reports an invalid sink.
		if b, err := factory.NewPreviewer(cfg, d, &d.Sinks[i], bridge.AutoKeys, nil); err == nil {
			sinks = append(sinks, d.Sinks[i].Name+" "+b.Digest)
		}
	}
	slices.Sort(sinks)
	text := fmt.Appendf(nil, "%q %q", d.Tables, sinks)
	for _, c := range d.Columns { // they also apply to clients, which have no fingerprint
		text = fmt.Appendf(text, " %q %q %q", c.Table, c.Include, c.Exclude)
	}
	return fmt.Sprintf("%.16x", sha256.Sum256(text))
}
