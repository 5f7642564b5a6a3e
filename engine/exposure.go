package engine

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/lib/wake"
)

const (
	maxChangedTables   = 256    // above this, all tables are searched
	maxLoggedExposures = 10_000 // bounds the memory of a watch (I9)
	maxShownExposures  = 100
	exposurePause      = time.Second
	exposureRetry      = time.Minute
)

// exposureWatch reports column rules that match no table, unprotected columns that may hold protected
// values, and inherited rules. It searches all tables when the rules change, and single tables after DDL.
type exposureWatch struct {
	wake chan struct{}

	mu        sync.Mutex
	search    *factory.ExposureSearch
	all       bool
	changed   map[tablename.Ref]bool
	found     []factory.Exposure
	inherited []string // the rules that tables inherit, with their fixes
}

func newExposureWatch(cfg *settings) *exposureWatch {
	w := &exposureWatch{wake: make(chan struct{}, 1), changed: map[tablename.Ref]bool{}}
	w.follow(cfg)
	return w
}

// follow switches to new settings.
func (w *exposureWatch) follow(cfg *settings) {
	search := factory.NewExposureSearch(cfg.global, cfg.Destination)
	w.request(func() {
		w.search = search
		w.all = true
		w.found = nil
		w.inherited = nil
	})
}

// statement is called by readers, and does not block.
func (w *exposureWatch) statement(s *event.Statement) {
	for _, c := range s.Changes {
		changesTable := c.Object == event.ObjectTable && c.Action != event.ActionTruncate && !s.NoEffect
		dropsDatabase := c.Object == event.ObjectDatabase && (c.Action == event.ActionDrop || c.Replaces)
		if !changesTable && !dropsDatabase {
			continue
		}
		w.request(func() {
			renames := c.Action == event.ActionRename || len(s.RenamedColumns) > 0
			coversCopies := renames && len(w.found) > 0 // a rule for the new name now covers earlier copies too
			w.all = w.all || coversCopies || len(w.changed) >= maxChangedTables
			if w.all {
				return
			}
			w.changed[tablename.Ref{Name: c.Target()}] = true
			if c.Action == event.ActionRename {
				w.changed[tablename.Ref{Name: c.Old}] = true
			}
		})
	}
}

// warnings returns what the last search has found.
func (w *exposureWatch) warnings() (all []admin.RuleWarning) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, x := range w.found {
		reason := admin.RuleBypassed
		if x.Unmatched != "" {
			reason = admin.RuleUnmatched
		}
		all = append(all, admin.RuleWarning{Reason: reason, Text: errcode.Join(x.Problem(), x.Fix)})
	}
	return all
}

// inheritedRules returns those that the last search has found.
func (w *exposureWatch) inheritedRules() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.inherited
}

// show puts a result into the status, unless the rules have changed since.
func (w *exposureWatch) show(search *factory.ExposureSearch, found []factory.Exposure) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.search == search {
		w.inherited = nil
		for _, x := range found {
			if x.Inherited {
				w.inherited = append(w.inherited, errcode.Join(x.Problem(), x.Fix))
			}
		}
		found = slices.DeleteFunc(slices.Clone(found), func(x factory.Exposure) bool { return x.Expected || x.Inherited })
		w.found = found[:min(len(found), maxShownExposures)]
	}
}

func (w *exposureWatch) request(edit func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	edit()
	wake.Up(w.wake)
}

// take returns the requested search. Its tables are nil for all tables.
func (w *exposureWatch) take() (search *factory.ExposureSearch, tables []tablename.Ref, requested bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if requested = w.all || len(w.changed) > 0; !w.all {
		tables = slices.Collect(maps.Keys(w.changed))
	}
	w.all = false
	clear(w.changed)
	return w.search, tables, requested
}

// run searches until ctx ends.
func (w *exposureWatch) run(ctx context.Context, source factory.Source, log *slog.Logger) {
	logged := map[factory.Exposure]bool{}
	isNew := func(x factory.Exposure) bool { return !logged[x] && !x.Inherited } // sinks log what they inherit
	for pause := exposurePause; ; {
		select {
		case <-ctx.Done():
			return
		case <-w.wake:
		}
		for retry.Sleep(ctx, pause) == nil && !source.Status().Connected {
			pause = exposurePause
		}
		search, tables, requested := w.take()
		if !requested || ctx.Err() != nil {
			continue
		}
		began := time.Now()
		found, err := search.Run(ctx, source, tables)
		pause = max(exposurePause, 9*time.Since(began)) // the source comes first
		if err == nil && slices.ContainsFunc(found, isNew) {
			w.show(search, found) // a backlog can take hours, and is published meanwhile
			found, err = confirmExposures(ctx, source, search, tables)
		}
		for _, x := range found {
			if isNew(x) && len(logged) < maxLoggedExposures {
				logged[x] = true
				x.Log(log)
			}
		}
		if err != nil {
			log.Debug("cannot search for unprotected columns", "error", err)
			w.request(func() { w.all = true })
			pause = exposureRetry
			continue
		}
		w.show(search, found)
	}
}

// confirmExposures searches again once the reader has reached the present, because a rule may
// cover a current table through a rename that was not read yet.
func confirmExposures(ctx context.Context, source factory.Source, search *factory.ExposureSearch, tables []tablename.Ref) ([]factory.Exposure, error) {
	began := time.Now()
	end, err := source.End(ctx)
	for err == nil {
		s := source.Status()
		at := event.Position{File: s.File, Offset: s.Offset, ServerUUID: s.ServerUUID}
		caughtUp := s.LagKnown && !s.Behind && s.SourceAsked.After(began)
		if caughtUp || at.Reached(&end) {
			return search.Run(ctx, source, tables)
		}
		err = retry.Sleep(ctx, exposurePause)
	}
	return nil, err
}
