package state

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/control/verify/policy"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// The choices of binlogmq recover that apply to drift.
const (
	Acknowledge   = "acknowledge"
	ApproveDelete = "delete"
	Adopt         = "adopt"
)

// IsDriftChoice reports whether a recovery choice applies to drift instead of a stop.
func IsDriftChoice(choice string) bool {
	return choice == Acknowledge || choice == ApproveDelete || choice == Adopt
}

func (r *DriftRecord) needsApproval() bool { return !r.Approved && r.Waiting > 0 }

// approvable includes a dropped table whose keys have not been counted yet.
func (r *DriftRecord) approvable() bool {
	return r.needsApproval() || !r.Approved && !r.Compared && r.Definition != ""
}

// ApplyChoice applies a choice for drift to what a request selects, and adds that to result
// as it was. With another choice, it changes nothing.
func (l *DriftLog) ApplyChoice(ctx context.Context, path string, d *config.Destination, request admin.RecoverRequest, result *admin.RecoverResult) error {
	filter, err := tablefilter.New(request.Tables)
	if err != nil {
		return errcode.ControlChoiceInvalid.Errorf("%w: tables: %w", admin.ErrOrder, err)
	}
	selected := func(t SinkTable) bool {
		named := len(request.Tables) == 0 || slices.Contains(request.Tables, t.Pattern()) || t.Table != "" && !request.Exact && filter.Match(t.Schema, t.Table)
		return named && (request.Sink == "" || t.Sink == request.Sink)
	}
	var recorded []SinkTable
	for _, r := range l.Records(request.Sink) {
		if selected(r.SinkTable) && (request.Choice != ApproveDelete || r.approvable()) {
			recorded = append(recorded, r.SinkTable)
			result.Drift = append(result.Drift, admin.SinkDrift{Destination: d.Name, Sink: r.Sink, Drift: l.Describe(&r, path, d)})
		}
	}
	var tables []*TableDrift
	for _, s := range d.Sinks {
		for _, t := range l.Tables(s.Name) {
			repairing := s.AutoRepair != nil && s.File == nil && len(t.Records) > 0
			if (repairing || t.Obstacle != "" || t.Others.Keys > 0) && selected(t.SinkTable) {
				tables = append(tables, t)
				result.Tables = append(result.Tables, admin.SinkTableState{Destination: d.Name, Sink: s.Name, TableState: t.Describe(path, d)})
			}
		}
	}
	switch request.Choice {
	case Acknowledge:
		l.acknowledge(selected, tables, request)
	case ApproveDelete:
		l.approve(recorded)
	case Adopt:
		err = l.adopt(tables, request)
	default:
		return nil
	}
	return cmp.Or(err, l.Save(ctx))
}

// acknowledge leaves the tables unchecked, unless a comparison has found them equal.
func (l *DriftLog) acknowledge(selected func(SinkTable) bool, tables []*TableDrift, request admin.RecoverRequest) {
	now := time.Now()
	l.Resolve(func(r *DriftRecord) bool { return selected(r.SinkTable) }, cmp.Or(request.UpTo, now))
	for _, table := range tables {
		if len(table.Records) == 0 {
			continue
		}
		l.Check(table.SinkTable, func(t *CheckedTable) {
			if t.Uncovered && !request.Equal {
				return
			}
			t.Unblock()
			t.Checked, t.Problem, t.Others = now.UTC(), "its drift was acknowledged", OtherKeys{}
			if request.Equal {
				t.Equal, t.Problem, t.WasExcluded = t.Checked, "", false
			}
		})
		if len(l.Of(table.SinkTable, "").Records) > 0 { // newer than the request
			l.RequireScan(table.SinkTable)
		}
	}
}

func (l *DriftLog) approve(tables []SinkTable) {
	for _, table := range tables {
		l.Edit(func(r *DriftRecord) bool { return r.SinkTable == table && r.approvable() }, func(r *DriftRecord) { r.Approved = true })
		l.Check(table, func(t *CheckedTable) {
			if t.Charged = nil; remedies[t.Obstacle].choice == ApproveDelete {
				t.Unblock()
			}
		})
		l.RequireScan(table)
	}
}

// adopt lets the next repair delete the other producers' keys that were counted. It
// changes all tables or none.
func (l *DriftLog) adopt(tables []*TableDrift, request admin.RecoverRequest) error {
	if len(request.Tables) == 0 {
		return errcode.ControlChoiceInvalid.Errorf("%w: adopt deletes the keys of other producers; fix: name the tables with --tables", admin.ErrOrder)
	}
	tables = slices.DeleteFunc(tables, func(t *TableDrift) bool { return t.Others.Keys == 0 })
	for _, t := range tables {
		switch {
		case t.Others.Adoptable == 0 || t.activeProducer() != "":
			r := remedies[policy.ActiveProducer]
			reason := "their producer is a running sink, or has written since this sink first started"
			if t.Obstacle == policy.AtLeastOnce || t.Obstacle == policy.ProtectedKey {
				r, reason = remedies[t.Obstacle], "the sink's settings do not allow it to delete them"
			}
			return errcode.ControlChoiceInvalid.Errorf("%w: sink %s, table %s: cannot adopt %d keys, because %s; fix: %s",
				admin.ErrOrder, t.Sink, t.Name(), t.Others.Keys, reason, r.change)
		case !request.UpTo.IsZero() && t.Others.Counted.After(request.UpTo):
			return errcode.ControlChoiceInvalid.Errorf("%w: sink %s, table %s: the number of keys has changed; fix: run the command again", admin.ErrConflict, t.Sink, t.Name())
		}
	}
	for _, table := range tables {
		l.Check(table.SinkTable, func(t *CheckedTable) {
			if t.Others.Adopted = true; t.Obstacle == policy.SilentProducer {
				t.Unblock()
			}
		})
		l.RequireScan(table.SinkTable)
	}
	return nil
}
