package engine

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/meta"
)

const (
	notesInterval = time.Second
	// settleTime is how long another node needs to finish a handover, and to publish its notes.
	settleTime = 3 * notesInterval
)

// member is the engine as a node of a cluster. It is safe for concurrent use.
type member struct {
	engine    *Engine
	clustered bool
	roster    *cluster.Roster // shows no nodes unless clustered
	access    *accessChecks
	rollout   *rollout
}

func newMember(e *Engine) *member {
	m := &member{engine: e, roster: cluster.NewRoster(func() {})}
	if store, ok := e.store.(interface{ Roster() *cluster.Roster }); ok && !e.opts.Once {
		m.clustered = true
		m.roster = store.Roster()
	}
	m.access = newAccessChecks(m)
	m.rollout = newRollout(m)
	m.advertise()
	return m
}

func (m *member) advertises() bool { return m.clustered && m.engine.cfg.Admin.Advertise != "" }

// view returns the cluster, with an error if that may be outdated.
func (m *member) view() (cluster.View, error) {
	view := m.roster.View()
	if remote, ok := m.engine.store.(meta.Remote); ok {
		if err := remote.Health(); err != nil {
			return view, err
		}
	}
	if _, joined := view.Self(); !joined {
		return view, errcode.StateUnreachable.New("this node has not joined the cluster yet").WithFix("see its log")
	}
	return view, nil
}

// run keeps this node's notes current until the engine stops.
func (m *member) run() {
	if !m.clustered {
		return
	}
	ctx := m.engine.scope.soft
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { m.rollout.run(ctx) })
	tasks.Go(func() { m.access.answer(ctx) })
	for retry.Sleep(ctx, notesInterval) == nil {
		m.advertise() // the token's file may have changed
		m.noteSettings()
		var notRunning []string
		for _, s := range m.engine.supervisors() {
			if now := s.observe(); now.phase.holdsLease() && !now.works() {
				notRunning = append(notRunning, s.name)
			}
		}
		m.roster.Edit(func(notes *cluster.Notes) { notes.NotRunning = notRunning })
	}
}

func (m *member) noteSettings() {
	m.roster.Edit(func(notes *cluster.Notes) {
		notes.Settings = map[string]cluster.Settings{}
		for _, s := range m.engine.supervisors() {
			notes.Settings[s.name] = s.settings.Load().notes()
		}
	})
}

func (m *member) advertise() {
	if !m.advertises() {
		return
	}
	cfg := &m.engine.current.Load().Admin
	token, err := adminAccess(cfg).Token(m.engine.scope.soft)
	if err != nil {
		return // the admin server reports it
	}
	scheme := "http://"
	if cfg.TLS != nil {
		scheme = "https://"
	}
	m.roster.Advertise(scheme+cfg.Advertise, strings.TrimSpace(token))
}

// works reports whether the destination has started, with at least one of its sinks.
func (now observation) works() bool { return now.phase == running && now.pipeline.works() }

func (p *pipeline) works() bool {
	if p.source.Status().Err != nil {
		return false
	}
	sinks := p.sinks()
	return len(sinks) == 0 || slices.ContainsFunc(sinks, func(r *sinkRunner) bool {
		return r.suspended() || r.publisher.Load().Bridge.Status().Restored
	})
}
