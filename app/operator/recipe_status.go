package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/recipe"
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// mirrorStatus is what a destination's owner says about one of its sinks.
type mirrorStatus struct {
	report      admin.Report
	destination admin.Destination
	sink        admin.Sink
	tables      map[string]admin.TableState // by name
}

func (o *Operator) mirrorStatus(ctx context.Context, destination, sink string) (*mirrorStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var report admin.Report
	if err := o.callAPI(ctx, "/api/status?owner_of="+url.QueryEscape(destination), nil, &report); err != nil {
		return nil, err
	}
	for _, d := range report.Destinations {
		for _, s := range d.Sinks {
			if d.Name != destination || s.Name != sink || !s.Notes().AutoRepair {
				continue
			}
			tables := map[string]admin.TableState{}
			for _, t := range s.Tables {
				tables[t.Table] = t
			}
			return &mirrorStatus{report, d, s, tables}, nil
		}
	}
	return nil, errcode.CLIAdminUnreachable.Errorf("the process at %s does not run the mirror %s of pipeline %s", o.adminURL(), sink, destination).
		WithFix("see binlogmq status; reload a changed file, or pass the owner's address with --admin")
}

// behind returns why the mirror may not know of a change from before a time, or nil.
func (m *mirrorStatus) behind(at time.Time) error {
	switch problem := cmp.Or(m.destination.Error, m.sink.Error); {
	case problem != "":
		return errcode.Received(problem)
	case m.sink.State != bridge.Running.String():
		return errors.New("the sink is " + m.sink.State)
	case m.sink.Replaying, m.destination.ReadUpTo.Before(at):
		return errors.New("the mirror has yet to reach the end of the binlog")
	}
	return nil
}

// repairNotices names the sources whose copies are incomplete. It asks the running mirror, and
// otherwise reads the saved state.
func (o *Operator) repairNotices(ctx context.Context, d *config.Destination, r recipe.Request, sources []*recipe.Source) (notices []string) {
	var tables map[string]admin.TableState
	live, doubt := o.mirrorStatus(ctx, d.Name, r.Sink.Name)
	if doubt == nil {
		tables = live.tables
		doubt = live.behind(live.report.Time.Add(-drift.MaxLag))
	} else {
		tables = o.savedTableStates(ctx, d, r.Sink, sources)
	}
	if tables == nil && !r.Sync { // a consumer may be prepared before the mirror's first run
		return nil
	}
	var awaiting []string
	for _, source := range sources {
		switch t, known := tables[source.String()]; {
		case t.Awaits == drift.AwaitsOperator:
			notices = append(notices, blockedCopy(t).Error())
		case t.Awaits == drift.AwaitsRepair, !known:
			awaiting = append(awaiting, source.String())
		}
	}
	if len(awaiting) > 0 {
		notices = append(notices, fmt.Sprintf("these tables await a repair, and their copies are incomplete until then (%d): %s",
			len(awaiting), strings.Join(awaiting, ", ")))
	}
	if doubt != nil {
		notices = append(notices, "the tables' states are not current, so any copy may lack a recent migration: "+doubt.Error())
	}
	return notices
}

func blockedCopy(t admin.TableState) error {
	return errcode.Errorf("the copy of %s is incomplete until its topic is repaired (%s): %s", t.Table, t.State, t.Reason).WithFix(t.Fix)
}

// savedTableStates returns nil if there is no readable state of the mirror.
func (o *Operator) savedTableStates(ctx context.Context, d *config.Destination, s *config.Sink, sources []*recipe.Source) map[string]admin.TableState {
	var saved *state.DriftLog
	_, err := o.inspect(ctx, func(ctx context.Context, store state.Store) (err error) {
		saved, err = state.LoadDrift(ctx, store, d.Name)
		return err
	})
	if err != nil || saved.Sink(s.Name).Digest == "" {
		return nil
	}
	tables := map[string]admin.TableState{}
	describer := state.NewDescriber(o.Config.Path(), d, s.Name)
	for _, source := range sources {
		name := drift.TableOf(s.Name, source.Name)
		tables[source.String()] = describer.Table(saved.Of(name, source.Layout.Topic))
	}
	return tables
}
