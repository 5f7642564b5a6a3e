package snapshotter

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Some events move rows into a range that is already read, without publishing
// them. The table is then read again (I3: nothing is dropped silently). That is
// saved before the event is emitted, because a restart may resume after it.

// scanning returns the requests that may have read rows: the active one and the
// paused ones, except repairs.
func (r *Runner) scanning(ctx context.Context) (requests []snapshot.Request, err error) {
	if _, ok, err := r.Store.Ordered(ctx); err != nil || !ok {
		return nil, err
	}
	saved := r.Store.Status()
	for _, request := range saved.Queue {
		if request.Repair == nil && saved.ProgressOf(request.ID) != nil {
			requests = append(requests, request)
		}
	}
	return requests, nil
}

// rescanAfterDDL handles tables that gain rows through a statement.
func (s *Stream) rescanAfterDDL(ctx context.Context, e *event.Event) error {
	requests, err := s.runner.scanning(ctx)
	for i := 0; i < len(requests) && err == nil; i++ {
		err = s.rescanMovedTables(ctx, e, &requests[i])
	}
	return err
}

func (s *Stream) rescanMovedTables(ctx context.Context, e *event.Event, request *snapshot.Request) error {
	r := s.runner
	scope, err := newScope(request)
	if err != nil {
		return nil // the job reports it
	}
	var tables []snapshot.SavedName
	all := !e.Stmt.Brought(func(name tablename.Name) {
		if table := name.WithCaseless(s.Caseless); r.Captured.MatchRef(table) && scope.match(table) {
			tables = append(tables, snapshot.SavedName(name))
		}
	}) && mayMoveRows(e.Raw)
	if len(tables) == 0 && !all {
		return nil
	}
	r.Logger.Info("DDL moved rows between tables; snapshot will rescan", "snapshot", request.ID, "tables", tables, "all", all)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rescan(ctx, request.ID, tables, all)
}

// mayMoveRows reports whether an unparsed statement may move rows into tables.
func mayMoveRows(text []byte) bool {
	upper := bytes.ToUpper(text)
	return slices.ContainsFunc([]string{"RENAME", "EXCHANGE", "IMPORT", "CONVERT"}, func(word string) bool { return bytes.Contains(upper, []byte(word)) })
}

// rescanAfterKeyChange handles a key update whose row image omits columns.
func (s *Stream) rescanAfterKeyChange(ctx context.Context, e *event.Event) error {
	r := s.runner
	if e.Op != event.Update || !hasKey(e.Table) || e.Table.Present(e.Images.After) == len(e.Table.Columns) || e.Ordinal <= r.Store.Last() {
		return nil // changes before a saved chunk were handled before it was saved
	}
	requests, err := r.scanning(ctx)
	if len(requests) == 0 || !s.scanner.movesPartialRow(e) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := 0; i < len(requests) && err == nil; i++ {
		err = s.rescanIfBegun(ctx, e, &requests[i])
	}
	return err
}

// rescanIfBegun restarts the event's table if the request has read a part of it.
// Runner.mu is held.
func (s *Stream) rescanIfBegun(ctx context.Context, e *event.Event, request *snapshot.Request) error {
	r, saved := s.runner, s.runner.Store.Status()
	var begun []snapshot.TableProgress
	if p := saved.ProgressOf(request.ID); p != nil {
		begun = upgrade(*p).Active
	}
	if r.job != nil && r.job.request.ID == request.ID {
		begun = slices.Concat(begun, r.job.currentProgress().Active)
	}
	for _, t := range begun {
		if name := tablename.Name(t.Table); sameTable(name, e.Table.TableName(), s.Caseless) {
			r.Logger.Warn("key updated with partial row image; snapshot will rescan", "snapshot", request.ID, "table", name.String(),
				"hint", "use binlog_row_image=FULL during snapshots")
			return r.rescan(ctx, request.ID, []snapshot.SavedName{t.Table}, false)
		}
	}
	return nil
}

// rescan saves that tables must be read again, and tells the job. r.mu is held.
func (r *Runner) rescan(ctx context.Context, id string, tables []snapshot.SavedName, all bool) error {
	err := r.Store.Again(ctx, id, tables, all)
	if errors.Is(err, snapshot.ErrEnded) {
		return nil // it was canceled or has finished meanwhile
	}
	j := r.job
	if err != nil || j == nil || j.request.ID != id {
		return err
	}
	j.progress.Step++
	j.progress.Noted++
	if saved := r.Store.Status().Progress; saved == nil || saved.Of != "" && saved.Of != j.progress.Of {
		j.stop() // everything is read again, by a new job
		return nil
	}
	for _, moved := range tables {
		if !slices.Contains(j.progress.Again, moved) {
			j.progress.Again = append(slices.Clone(j.progress.Again), moved)
		}
		j.active = slices.DeleteFunc(j.active, func(t *table) bool {
			return sameTable(t.name, tablename.Name(moved), j.caseless)
		})
	}
	j.changed.Broadcast()
	return nil
}
