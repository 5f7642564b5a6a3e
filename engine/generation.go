package engine

import (
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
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
	for attempt := 0; ; attempt++ {
		g, err := state.LoadGeneration(p.soft, p.Store, s.Name)
		if err == nil {
			if err := g.Admit(s.Name, s.stamp); err != nil {
				return g.Revision, err
			}
			err = g.Advance(p.soft, p.Store, s.Name, s.stamp)
		}
		if err == nil || errors.Is(err, meta.ErrDamaged) || errors.Is(err, meta.ErrFenced) || backoff.Wait(p.soft) != nil {
			return newer, err
		}
		if attempt == 0 {
			p.Log.Error("cannot record the output settings; retrying", "destination", s.Name, "error", err)
		}
	}
}

func isOutdated(err error) bool { return errcode.Of(err) == errcode.ControlConfigOutdated }

// followFile adopts the destination's settings from the configuration file if they
// are the newer ones. A standby whose file is current then needs no reload before it
// takes over.
func (s *supervisor) followFile(outdated *settings, newer state.Revision) {
	cfg, err := s.engine.loadConfig()
	if err != nil {
		s.log.Warn("cannot reread the configuration", "error", errcode.Line(err))
		return
	}
	if d := findDestination(cfg, s.name); d != nil {
		if next := newSettings(cfg, d); next.stamp.Same(newer) && s.settings.CompareAndSwap(outdated, next) {
			s.log.Info("destination reloaded to match its previous owner")
		}
	}
}
