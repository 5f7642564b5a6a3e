package state

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// ApplyChoice applies a choice for drift to what a request selects, and adds that to result
// as it was. With another choice, it changes nothing.
func (l *DriftLog) ApplyChoice(ctx context.Context, path string, d *config.Destination, request admin.RecoverRequest, result *admin.RecoverResult) error {
	scope, err := scopeOf(d, &request)
	if err != nil {
		return err
	}
	input := inputOf(scope, &request)
	records := scope.Records
	if approval, ok := input.(drift.Approved); ok {
		records = approval.Records
	}
	l.mu.Lock()
	for _, r := range l.ledger.OutboxRecords("") {
		if scope.Selects(r.SinkTable) && (input == nil || isOperatorsAcknowledgment(&request)) {
			result.Drift = append(result.Drift, admin.SinkDrift{Destination: d.Name, Sink: r.Sink, Drift: NewDescriber(path, d, r.Sink).OutboxRecord(&r)})
		}
	}
	for _, h := range l.ledger.HeldBack("") {
		ends := h.Dropped && isOperatorsAcknowledgment(&request) // otherwise, only the file can end it
		if scope.Selects(h.SinkTable) && (input == nil || ends) {
			result.Drift = append(result.Drift, admin.SinkDrift{Destination: d.Name, Sink: h.Sink, Drift: NewDescriber(path, d, h.Sink).HeldBack(h)})
		}
	}
	for _, r := range records(&l.ledger) {
		result.Drift = append(result.Drift, admin.SinkDrift{Destination: d.Name, Sink: r.Sink, Drift: NewDescriber(path, d, r.Sink).Record(&l.ledger, &r)})
	}
	for _, s := range d.Sinks {
		for _, t := range scope.Notable(&l.ledger, s.Name) {
			result.Tables = append(result.Tables, admin.SinkTableState{Destination: d.Name, Sink: s.Name, TableState: NewDescriber(path, d, s.Name).Table(t)})
		}
	}
	if input == nil {
		l.mu.Unlock()
		return nil
	}
	err = l.apply(input).Err
	l.mu.Unlock()
	switch {
	case errors.Is(err, drift.ErrRecounted):
		return errcode.ControlChoiceInvalid.Errorf("%w: %w", admin.ErrConflict, err)
	case err != nil:
		return errcode.ControlChoiceInvalid.Errorf("%w: %w", admin.ErrOrder, err)
	}
	return l.Save(ctx)
}

func scopeOf(d *config.Destination, request *admin.RecoverRequest) (drift.Scope, error) {
	scope := drift.Scope{Sinks: map[string]drift.Settings{}}
	filter, err := tablefilter.New(request.Tables)
	if err != nil {
		return scope, errcode.ControlChoiceInvalid.Errorf("%w: tables: %w", admin.ErrOrder, err)
	}
	if request.Choice == drift.Adopt && len(request.Tables) == 0 {
		return scope, errcode.ControlChoiceInvalid.Errorf("%w: adopt deletes the keys of other producers", admin.ErrOrder).WithFix("name the tables with --tables")
	}
	for i := range d.Sinks {
		scope.Sinks[d.Sinks[i].Name] = DriftSettings(&d.Sinks[i])
	}
	patterns := map[string]bool{}
	for _, pattern := range request.Tables {
		patterns[pattern] = true
	}
	scope.Selects = func(t drift.SinkTable) bool {
		matches := !t.IsShared() && !request.Exact && filter.MatchName(t.TableName())
		named := len(patterns) == 0 || patterns[t.Pattern()] || matches
		return named && (request.Sink == "" || t.Sink == request.Sink)
	}
	return scope, nil
}

// isOperatorsAcknowledgment is false for the results that verify reports, which say nothing about events or lost keys.
func isOperatorsAcknowledgment(request *admin.RecoverRequest) bool {
	return request.Choice == drift.Acknowledge && !request.Exact && !request.Equal
}

// inputOf returns nil if the request's choice does not apply to drift.
func inputOf(scope drift.Scope, request *admin.RecoverRequest) drift.Input {
	switch request.Choice {
	case drift.Acknowledge:
		if request.Equal {
			return drift.Verified{Scope: scope, Began: request.UpTo}
		}
		return drift.Acknowledged{Scope: scope, UpTo: request.UpTo, ByOperator: isOperatorsAcknowledgment(request)}
	case drift.Differ:
		if request.Unreachable != "" {
			return drift.KeysUnreachable{Scope: scope, Reason: request.Unreachable}
		}
		return drift.Refuted{Scope: scope, Began: request.UpTo}
	case drift.Adopt:
		return drift.Adopted{Scope: scope, Counted: request.UpTo}
	case drift.ApproveDelete:
		approval := drift.Approved{Scope: scope, Named: len(request.Tables) > 0}
		if request.Shown != nil {
			approval.Shown = map[[2]string]int64{}
		}
		for _, t := range request.Shown {
			approval.Shown[[2]string{t.Sink, t.Table}] += max(t.Deletes, 0)
		}
		return approval
	}
	return nil
}
