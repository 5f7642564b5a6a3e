package engine

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/engine/internal/check"
	"github.com/binlogmq/binlogmq/engine/internal/configdiff"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// reloadPlan is the difference between the running configuration and cfg.
type reloadPlan struct {
	cfg      *config.Config
	compared []*config.Destination // those of cfg; see frozenForm
	updates  []*update
	removed  []*supervisor
	found    []check.Warning
	agreed   bool // all live nodes apply the same settings
	admin.ReloadResult
}

func (plan *reloadPlan) runsElsewhere(destination string) bool {
	return slices.ContainsFunc(plan.NotChecked, func(n admin.NotChecked) bool { return n.Destination == destination })
}

// addActions omits those of another node's destination, because a setting applies only once the owner has it.
func (plan *reloadPlan) addActions(destination string, actions ...string) {
	if !plan.runsElsewhere(destination) {
		plan.Actions = append(plan.Actions, actions...)
	}
}

// update is the change of one destination.
type update struct {
	supervisor *supervisor // nil until an added destination is launched
	old, next  *settings   // old is nil for an added destination
}

// restartsWhole reports whether replacing single sinks is not enough.
func (u *update) restartsWhole() bool {
	if u.old == nil || (len(u.old.Sinks) == 0) != (len(u.next.Sinks) == 0) {
		return true
	}
	if u.old.publishesAllByOmission() != u.next.publishesAllByOmission() { // a start checks the grants
		return true
	}
	before, after := *u.old.written(), *u.next.written()
	before.Sinks, after.Sinks = nil, nil
	// A new sink's snapshot request and first cursor need a stopped reader.
	needsSnapshot := slices.ContainsFunc(u.next.Sinks, func(s config.Sink) bool {
		return after.StartsWithSnapshot(&s) && u.old.FindSink(s.Name) == nil
	})
	return needsSnapshot || factory.NeedsNewReader(u.old.Destination, u.next.Destination) || len(configdiff.Compare(before, after)) > 0
}

// changesSink reports whether the sink is added, removed or edited.
func (u *update) changesSink(name string) bool {
	old, next := u.old.FindSink(name), u.next.FindSink(name)
	mayEndStop := old != nil && next != nil && factory.WritesOutDefault(old, next)
	return u.old.global.StopTimeout != u.next.global.StopTimeout || mayEndStop || len(configdiff.Compare(old, next)) > 0
}

func (u *update) actions() (actions []string) {
	switch {
	case u.old == nil:
		return []string{"start pipeline " + u.next.Name}
	case u.restartsWhole():
		return []string{"restart pipeline " + u.next.Name}
	}
	for _, s := range u.old.Sinks {
		if u.next.FindSink(s.Name) == nil {
			actions = append(actions, "stop sink "+u.next.Name+"/"+s.Name)
		}
	}
	for _, s := range u.next.Sinks {
		if u.old.FindSink(s.Name) == nil {
			actions = append(actions, "start sink "+u.next.Name+"/"+s.Name)
		} else if u.changesSink(s.Name) {
			actions = append(actions, "restart sink "+u.next.Name+"/"+s.Name)
		}
	}
	return actions
}

// startWarning says what ends with start: snapshot, a line that seems to concern only new sinks.
// It returns "" if nothing does.
func (u *update) startWarning() string {
	if u.old == nil || u.old.Start != config.StartSnapshot || u.next.Start == config.StartSnapshot {
		return ""
	}
	for i := range u.next.Sinks {
		s := &u.next.Sinks[i]
		old := u.old.FindSink(s.Name)
		stillLoads := u.next.LoadsAddedTables(s) || factory.Fills(s)
		if old != nil && u.old.LoadsAddedTables(old) && !stillLoads {
			return errcode.Join("removing start: snapshot from pipeline "+u.next.Name+" ends the loads of added tables",
				"to keep them, restore the line; docs/guide/operating.md shows how to add a sink without a snapshot")
		}
	}
	return ""
}

func (e *Engine) planReload(ctx context.Context, cfg *config.Config, request admin.ReloadRequest) (*reloadPlan, error) {
	plan, running := &reloadPlan{cfg: cfg}, *e.current.Load()
	running.Destinations = nil
	view := e.member.roster.View()
	reachesAll := e.member.advertises() && !slices.ContainsFunc(view.Nodes, func(n cluster.Node) bool { return n.URL == "" })
	plan.agreed = request.Digest != "" && reachesAll
	renew := request.Force || plan.agreed
	for _, s := range e.supervisors() {
		running.Destinations = append(running.Destinations, *s.settings.Load().written())
		if owner, found := view.OtherOwner(s.name); found && !s.observe().phase.holdsLease() {
			plan.NotChecked = append(plan.NotChecked, admin.NotChecked{Destination: s.name, Owner: owner.Name})
		}
		if cfg.FindDestination(s.name) == nil {
			plan.removed = append(plan.removed, s)
			plan.addActions(s.name, "stop pipeline "+s.name)
		}
	}
	if err := e.checkDefaultName(plan); err != nil {
		return nil, err
	}
	var fixed []string
	changes := configdiff.Compare(&running, cfg)
	for _, c := range changes {
		if configdiff.NeedsRestart(c.Key) {
			fixed = append(fixed, c.Key)
		}
	}
	if edits := e.edits(cfg); len(edits) > 0 { // otherwise any change is from a program's code
		changes = edits
	}
	for _, c := range changes {
		plan.Changes = append(plan.Changes, admin.Change(c))
	}
	for i := range cfg.Destinations {
		next, err := e.loadSettings(ctx, cfg, &cfg.Destinations[i])
		if err != nil {
			return nil, err
		}
		plan.compared = append(plan.compared, frozenForm(cfg, next.Destination))
		u := &update{next: next}
		if u.supervisor, _ = e.supervisor(u.next.Name); u.supervisor != nil {
			u.old = u.supervisor.settings.Load()
		}
		u.next.succeed(u.old, renew)
		actions := u.actions()
		if len(actions) == 0 && u.supervisor.hasOutdatedSettings(ctx) {
			if renew {
				actions = []string{"retry pipeline " + u.next.Name}
			} else if !request.DryRun {
				plan.Warnings = append(plan.Warnings, errcode.Join("this node's settings for pipeline "+u.next.Name+" remain outdated",
					"update its file; to return to the older settings, run: binlogmq reload --force"))
			}
		}
		if warning := u.startWarning(); warning != "" {
			plan.Warnings = append(plan.Warnings, warning)
		}
		if len(actions) > 0 {
			plan.updates = append(plan.updates, u)
			plan.addActions(u.next.Name, actions...)
		}
		if !e.canalServerAccepts(u.next) {
			fixed = append(fixed, "pipeline "+u.next.Name+" of the Canal server")
		}
	}
	if len(fixed) > 0 {
		return nil, errcode.ControlRestartRequired.Errorf("a reload cannot change %s", strings.Join(fixed, ", "))
	}
	return plan, nil
}

// checkDefaultName refuses a plan that replaces a destination with one that the file does not name.
// The user has edited the source's URL, and may not know that the cursors belong to the name.
func (e *Engine) checkDefaultName(plan *reloadPlan) error {
	name := plan.cfg.Destinations[0].Name
	isRunning := slices.ContainsFunc(e.supervisors(), func(s *supervisor) bool { return s.name == name })
	if isRunning || len(plan.removed) == 0 || !plan.cfg.OmitsName(name) {
		return nil
	}
	var lines []string
	for _, s := range plan.removed {
		lines = append(lines, "`name: "+s.name+"`")
	}
	return errcode.StatePredecessor.Errorf("this edit renames the pipeline to its default, %s, which could skip changes", name).
		WithFixf("to keep its saved positions, add to the pipeline: %s; for a new pipeline, add `name: %s`", strings.Join(lines, " or "), name)
}

// hasOutdatedSettings is false while the state store cannot tell.
func (s *supervisor) hasOutdatedSettings(ctx context.Context) bool {
	now := s.observe()
	if _, err := s.engine.member.view(); err != nil || now.phase.holdsLease() {
		return isOutdated(now.err)
	}
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	v, _ := s.judge(ctx)
	return v.outdated || isOutdated(now.err)
}

// canalServerAccepts reports whether the destination matches what the Canal
// server fixed at startup: its default filters and its ZooKeeper registrations.
func (e *Engine) canalServerAccepts(s *settings) bool {
	if e.cfg.Canal == nil {
		return true
	}
	tables := s.global.ClientTables(s.written())
	if initial := e.cfg.FindDestination(s.Name); initial != nil {
		return slices.Equal(e.cfg.ClientTables(initial), tables)
	}
	return tables == nil && cmp.Or(e.cfg.Canal.ZooKeeperRoot, "off") == "off"
}

// validateReload builds everything that the plan restarts, and unless force is set
// also checks it against the sources and brokers.
func (e *Engine) validateReload(ctx context.Context, plan *reloadPlan, force bool) error {
	if err := checkAdminFiles(ctx, &plan.cfg.Admin); err != nil {
		return err
	}
	var updates []*check.Update
	for _, u := range plan.updates {
		update := &check.Update{Next: u.next.Destination, Whole: u.restartsWhole(), ChangesSink: u.changesSink}
		if u.old != nil {
			update.Old = u.old.Destination
		}
		if plan.runsElsewhere(u.next.Name) {
			update.Next = withoutReplicaID(update.Next)
		}
		updates = append(updates, update)
	}
	warnings, err := check.Reload(ctx, plan.cfg, updates, force, check.Options{State: e.store, Drivers: e.drivers})
	plan.found = warnings
	return err
}
