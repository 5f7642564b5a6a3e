package engine

import (
	"context"
	"strings"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/configdiff"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
)

// verdict says how this node's settings for a destination relate to the cluster's.
type verdict struct {
	cfg      *settings
	log      *state.SettingsLog // with the reloads of live nodes
	outdated bool
	yields   bool // it is outdated, and a live node has the current settings
}

// judge needs no lease. Any goroutine may call it.
func (s *supervisor) judge(ctx context.Context) (verdict, error) {
	cfg := s.settings.Load()
	d, err := state.KeepSpelling(ctx, s.engine.store, cfg.Destination)
	if err != nil {
		return verdict{}, err
	}
	s.respell(cfg, d)
	cfg = s.settings.Load()
	log, err := s.engine.loadSettingsLog(ctx, cfg)
	if err != nil {
		return verdict{}, err
	}
	return newVerdict(cfg, log, s.engine.member.roster.View().Nodes), nil
}

func (e *Engine) loadSettingsLog(ctx context.Context, own *settings) (*state.SettingsLog, error) {
	log, err := state.LoadSettingsLog(ctx, e.store, own.Name, own.stamp)
	if err == nil {
		log.Current.Effect = configdiff.Effect(log.Keys)
	}
	return log, err
}

func newVerdict(cfg *settings, log *state.SettingsLog, nodes []cluster.Node) verdict {
	for _, node := range nodes {
		noted := node.Settings[cfg.Name]
		if node.Self {
			noted = cfg.notes() // the view lags
		}
		log.Remember(noted.Replaced...)
		log.FollowReload(notedStamps(noted))
	}
	v := verdict{cfg: cfg, log: log, outdated: log.Outdates(cfg.stamps())}
	for _, node := range nodes {
		noted, configured := node.Settings[cfg.Name]
		other := notedStamps(noted)
		if !configured {
			other.Shared.Digest = state.RemovedDigest
		}
		unknown := node.Settings == nil // its notes are missing or unreadable, so it may have the current settings
		if v.outdated && !node.Self && (unknown || log.Prefers(other, cfg.stamps())) {
			v.yields = true
		}
	}
	return v
}

func (v verdict) isCurrent(s *settings) bool {
	current := v.log.Current
	sharedUnknown := s.shared.Digest == "" || current.Shared.Digest == ""
	return s.stamps().Output.Same(current.Output) && (sharedUnknown || v.log.HasEffectOf(s.stamps()))
}

// problem names the difference between outdated settings and the current ones.
func (v verdict) problem() string {
	if v.log.Current.Shared.Digest == state.RemovedDigest {
		return "the node still has pipeline " + v.cfg.Name + ", which a reload has removed"
	}
	text := "the node's settings for " + v.cfg.Name + " differ from the active ones"
	if keys := configdiff.DifferingKeys(v.cfg.keys, v.log.Keys); len(keys) > 0 {
		text += " in " + strings.Join(keys, ", ")
	}
	return text
}

// notes returns what other nodes need to know of the settings.
func (s *settings) notes() cluster.Settings {
	note := func(r state.Revision) cluster.Stamp {
		if r.Reloaded {
			return cluster.Stamp{Digest: r.Digest, Reloaded: r.Loaded}
		}
		return cluster.Stamp{Digest: r.Digest}
	}
	return cluster.Settings{Output: note(s.stamps().Output), Shared: note(s.shared), All: s.all, Effect: s.effect, Columns: s.columns, Replaced: s.replaced}
}

func notedStamps(noted cluster.Settings) state.Stamps {
	stamp := func(s cluster.Stamp) state.Revision {
		return state.Revision{Digest: s.Digest, Loaded: s.Reloaded, Reloaded: !s.Reloaded.IsZero()}
	}
	return state.Stamps{Output: stamp(noted.Output), Shared: stamp(noted.Shared), Effect: noted.Effect}
}
