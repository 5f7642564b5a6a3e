package connector

import (
	"context"
	"iter"

	"github.com/binlogmq/binlogmq/connector/internal/check"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// namesOf leaves out Caseless, which the connector knows from its server.
func namesOf(tables []tablename.Ref) []tablename.Name {
	names := make([]tablename.Name, len(tables))
	for i, t := range tables {
		names[i] = t.Name
	}
	return names
}

// Tables lists up to most captured tables that the account can see, by name.
func (c *Connector) Tables(ctx context.Context, most int) ([]tablename.Ref, error) {
	all, sv, err := c.captured(ctx)
	if err != nil {
		return nil, err
	}
	return firstTables(all, sv, most), nil
}

// Tables is like [Connector.Tables] for the server that rows are read from. It reuses their connection.
func (t *TableReader) Tables(ctx context.Context, most int) (names []tablename.Ref, err error) {
	err = t.r.Inspect(ctx, func(session tableread.SQLSession) error {
		on := session.(*tableSession)
		all, err := on.c.capturedOn(ctx, on.s, on.sv)
		if err == nil {
			names = firstTables(all, on.sv, most)
		}
		return err
	})
	return names, err
}

func firstTables(all iter.Seq2[string, string], sv *source.Server, most int) (out []tablename.Ref) {
	for schema, table := range all {
		if len(out) == most {
			break
		}
		out = append(out, tablename.Ref{Schema: schema, Table: table, Caseless: sv.Caseless()})
	}
	return out
}

// EstimateRows returns the source's estimates of the rows of tables, which are grouped
// by database. It omits those that it cannot get quickly.
func (c *Connector) EstimateRows(ctx context.Context, tables []tablename.Ref) map[tablename.Ref]int64 {
	if len(tables) == 0 {
		return nil
	}
	reader := c.tableReader()
	defer reader.Close()
	found, estimates := reader.Estimate(ctx, "", namesOf(tables)), map[tablename.Ref]int64{}
	for _, t := range tables {
		if rows, known := found[t.Name]; known {
			estimates[t] = rows
		}
	}
	return estimates
}

// Unmet returns the patterns in lists that match no visible captured table. It
// returns none if nothing is captured, which [Connector.Check] reports.
func (c *Connector) Unmet(ctx context.Context, lists ...[]string) (patterns []string, err error) {
	all, sv, err := c.captured(ctx)
	if err != nil {
		return nil, err
	}
	for range all {
		for _, list := range lists {
			f, err := tablefilter.New(list)
			if err != nil {
				return nil, err
			}
			patterns = append(patterns, f.For(sv.Caseless()).Unmet(all)...)
		}
		break
	}
	return patterns, nil
}

// ViewHint is the advice for a pattern that matches only views.
const ViewHint = check.ViewHint

// MatchingViews returns those of the patterns that match a view. It returns none if the source does not answer.
func (c *Connector) MatchingViews(ctx context.Context, patterns []string) []string {
	if len(patterns) == 0 {
		return nil
	}
	s, sv, err := c.connectToCatalog(ctx)
	if err != nil {
		return nil
	}
	defer s.Close()
	return s.MatchingViews(ctx, sv, patterns)
}

// connectToCatalog opens a session whose queries may take as long as information_schema needs.
func (c *Connector) connectToCatalog(ctx context.Context) (*source.SQLSession, *source.Server, error) {
	s, sv, err := c.servers.Connect(ctx)
	if err == nil {
		s.Timeout = source.CatalogTimeout
	}
	return s, sv, err
}

// captured lists the captured tables that exist now and that the user may see.
func (c *Connector) captured(ctx context.Context) (iter.Seq2[string, string], *source.Server, error) {
	s, sv, err := c.servers.Connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer s.Close()
	all, err := c.capturedOn(ctx, s, sv)
	return all, sv, err
}

func (c *Connector) capturedOn(ctx context.Context, s *source.SQLSession, sv *source.Server) (iter.Seq2[string, string], error) {
	timeout := s.Timeout
	s.Timeout = source.CatalogTimeout
	all, err := s.TableNames(ctx)
	s.Timeout = timeout
	if err != nil {
		return nil, err
	}
	tables := c.opt.tables(sv)
	return func(yield func(string, string) bool) {
		for schema, table := range all {
			if tables.Match(schema, table) && !yield(schema, table) {
				return
			}
		}
	}, nil
}
