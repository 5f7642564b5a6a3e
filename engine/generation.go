package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/meta"
)

// claimGeneration records the settings that the destination is about to run with.
// If another node has replaced them, it fails and returns the newer ones.
func (p *pipeline) claimGeneration(s *settings) (newer state.Revision, err error) {
	if _, shared := p.Store.(meta.Remote); !shared {
		return newer, nil
	}
	backoff := retry.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	var tries outage.Retry
	for {
		g, err := state.LoadGeneration(p.soft, p.Store, s.Name)
		if err == nil {
			if err := g.Admit(s.Name, s.stamp); err != nil {
				return g.Revision, err
			}
			stamps := s.stamps()
			if !s.shared.Reloaded {
				stamps.Shared = state.Revision{} // see recordOnceWorking
			}
			err = p.engine.recordSettings(p.soft, s, stamps) // first, while the generation is the replaced one
		}
		if err == nil {
			err = g.Advance(p.soft, p.Store, s.Name, s.stamp)
		}
		if err == nil {
			tries.Succeeded()
			return newer, nil
		}
		if errors.Is(err, meta.ErrDamaged) || errors.Is(err, meta.ErrFenced) || backoff.Wait(p.soft) != nil {
			return newer, err
		}
		tries.Failed(p.Log, "cannot record the output settings; retrying", err, "destination", s.Name)
	}
}

// recordSettings makes stamps current in the log of a cluster. The caller holds the lease.
func (e *Engine) recordSettings(ctx context.Context, s *settings, stamps state.Stamps) error {
	if !e.member.clustered {
		return nil
	}
	log, err := e.loadSettingsLog(ctx, s)
	if err != nil {
		return err
	}
	if log.Corrupt {
		e.log.Warn("replacing the corrupt list of replaced settings", "destination", s.Name, "hint", "check that no node has an old file")
	}
	log.Remember(s.replaced...)
	log.Advance(stamps)
	if log.Keys != nil {
		return nil // they were current
	}
	log.Keys = s.keys
	return log.Save(ctx, e.store, s.Name)
}

// recordOnceWorking makes the shared settings of a start current. Doing so at once would let
// a node with a wrong address keep the others from taking over.
func (p *pipeline) recordOnceWorking() {
	if !p.engine.member.advertises() {
		return
	}
	record := func() error {
		s := p.settings.Load()
		return p.engine.recordSettings(p.soft, s, s.stamps())
	}
	backoff := retry.Backoff{Min: 20 * time.Millisecond, Max: settingsCheckInterval}
	for backoff.Wait(p.soft) == nil {
		reads := slices.ContainsFunc(p.sinks(), func(r *sinkRunner) bool { return !r.suspended() })
		connected := !reads || p.source.Status().Connected
		if connected && p.works() && p.changeSinks(record) == nil {
			return
		}
	}
}

// recordRemoval keeps a node with an old file from running a removed destination again. All
// nodes of a reload try it after they have stopped the destination, so its last owner succeeds.
func (e *Engine) recordRemoval(last *settings) error {
	ctx, cancel := context.WithTimeout(e.scope.soft, state.Timeout)
	defer cancel()
	lease, err := e.store.TryAcquire(ctx, last.Name)
	for began := time.Now(); errors.As(err, new(*meta.OwnedError)); {
		// An owner that has not reloaded keeps its lease.
		if time.Since(began) > saveTimeout || retry.Sleep(ctx, settingsCheckInterval) != nil {
			return nil
		}
		lease, err = e.store.TryAcquire(ctx, last.Name)
	}
	if err != nil {
		return err
	}
	removed := &settings{Destination: last.Destination, stamp: last.stamp, replaced: []string{last.shared.Digest}}
	removal := state.Revision{Digest: state.RemovedDigest, Loaded: time.Now(), Reloaded: true}
	err = e.recordSettings(ctx, removed, state.Stamps{Shared: removal})
	return errors.Join(err, lease.Release(ctx))
}

func isOutdated(err error) bool { return errcode.Of(err) == errcode.ControlConfigOutdated }

// followFile adopts the destination's settings from the configuration file if they
// are the current ones. A standby whose file is current then needs no reload before it
// takes over.
func (s *supervisor) followFile(outdated *settings, isCurrent func(*settings) bool) bool {
	cfg, err := s.engine.loadConfig()
	if err != nil {
		logonce.Warn(s.log, "cannot reread the configuration", "error", errcode.Line(err))
		return false
	}
	d := cfg.FindDestination(s.name)
	if d == nil {
		return false
	}
	next, err := s.engine.loadSettings(s.scope.soft, cfg, d)
	if err != nil || !isCurrent(next) || !s.settings.CompareAndSwap(outdated, next) {
		return false
	}
	s.log.Info("destination reloaded to match its previous owner")
	return true
}
