package connector

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/cascade"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// UnreadableTable is a captured table that the account cannot read, or that a cascade can
// reach through such a table.
type UnreadableTable struct {
	tablename.Ref
	Ancestor string // for a readable table: the one whose foreign keys are hidden, which may be itself
	Grant    string // the statement that fixes it
}

// accessProbes remembers what the server has said about the tables that the grants do not cover.
type accessProbes struct {
	mu     sync.Mutex
	grants string // the answers hold as long as these do
	denied map[tablename.Name]bool
}

// Unreadable returns the captured tables that the account cannot read, which the server does
// not list. It considers those in the schema history, and known. If the account's grants have
// changed, the stream reads its foreign keys again.
func (c *Connector) Unreadable(ctx context.Context, known []tablename.Ref) (tables []UnreadableTable, err error) {
	if err := c.opt.History.Load(ctx); err != nil {
		return nil, err
	}
	s, sv, release, err := c.watcher.Borrow(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { release(err) }()
	s.Timeout = source.CatalogTimeout
	privileges, err := s.Privileges(ctx, sv)
	if source.ErrorCode(err) != 0 { // a proxy may refuse SHOW GRANTS, so ask about each table
		privileges = new(source.Privileges)
		c.probes.forget()
	} else if err != nil {
		return nil, err
	}
	grants, captured := sv.UUID+privileges.Text, c.opt.tables(sv)
	uncovered := slices.DeleteFunc(c.tablesThatMayExist(known), func(n tablename.Name) bool {
		return !captured.MatchName(n) || privileges.CanReadTable(sv, n)
	})
	denied, err := c.probes.ask(ctx, s, grants, uncovered, func(n tablename.Name) string { return c.defs.ReadProbe(sv, n) })
	if err != nil {
		return nil, err
	}
	ancestors, err := c.defs.unreadableAncestors(ctx, s, sv, grants)
	if err != nil || len(denied)+len(ancestors) == 0 {
		return nil, err
	}
	c.diag.LearnAccount(ctx, s)
	for _, n := range denied {
		delete(ancestors, sv.Dialect().Fold(n))
		tables = append(tables, UnreadableTable{n.WithCaseless(sv.Caseless()), "", c.diag.GrantOn(n)})
	}
	for n, ancestor := range ancestors {
		tables = append(tables, UnreadableTable{n.WithCaseless(sv.Caseless()), ancestor.Table.String(), ancestor.Grant(c.diag.AccountName())})
	}
	return tables, nil
}

func (c *Connector) tablesThatMayExist(known []tablename.Ref) (names []tablename.Name) {
	states := map[tablename.Name]ddl.State{}
	history, _, _ := c.opt.History.Tables()
	for _, t := range history {
		states[t.Name] = t.State
	}
	for _, t := range known {
		if _, ok := states[t.Name]; !ok {
			states[t.Name] = ddl.Unknown
		}
	}
	for name, state := range states {
		if state != ddl.Absent {
			names = append(names, name)
		}
	}
	return names
}

func (p *accessProbes) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.denied = nil
}

// ask returns those of the tables that the server denies. It does so whether or not they exist.
// After a failed probe, it asks again next time.
func (p *accessProbes) ask(ctx context.Context, s *source.SQLSession, grants string, tables []tablename.Name, probe func(tablename.Name) string) (denied []tablename.Name, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	answers := map[tablename.Name]bool{}
	var unknown []tablename.Name
	for _, n := range tables {
		if isDenied, known := p.denied[n]; known && p.grants == grants {
			answers[n] = isDenied
		} else {
			unknown = append(unknown, n)
		}
	}
	var failure error
	err = s.QueryTables(ctx, unknown, probe, func(n tablename.Name, _ source.Result, err error) {
		switch {
		case err == nil, source.Refused(err), source.Denied(err):
			answers[n] = source.Denied(err)
		case errors.Is(err, source.ErrNotAsked):
			failure = fmt.Errorf("checking access to %s: %w", n, err)
		default: // the server opens only tables that it lists, so reading this one reports the error
		}
	})
	p.grants, p.denied = grants, answers
	return slices.DeleteFunc(tables, func(n tablename.Name) bool { return !answers[n] }), cmp.Or(err, failure)
}

// unreadableAncestors is [cascade.Graph.UnreadableAncestors] for a server that does not log cascades.
func (defs *definitions) unreadableAncestors(ctx context.Context, s *source.SQLSession, sv *source.Server, grants string) (map[tablename.Name]cascade.Denial, error) {
	if logged, err := logsCascades(ctx, s, sv); logged || err != nil || defs.opt.Drift == nil {
		return nil, err
	}
	cat := defs.Catalog(ctx, s.Address, sv)
	defer cat.Close()
	src := cascade.Source{Server: sv, Catalog: cat, Captured: defs.opt.tables(sv).MatchName, Denied: defs.warnAboutDenial(ctx), Failed: defs.warnAboutLookup}
	return defs.foreignKeys.UnreadableAncestors(src, s, grants)
}
