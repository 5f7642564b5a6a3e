package connector

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// RequireSelectOnAll returns a [StopError] unless the account has SELECT on a whole database, or for ""
// on *.*. It is for a destination that includes those tables by omission: the binlog has all their rows,
// but an account with narrower grants was probably not meant to publish them. It retries like Start.
func (c *Connector) RequireSelectOnAll(ctx context.Context, database string) error {
	return c.withServer(ctx, event.Position{}, func(s *source.SQLSession, sv *source.Server) error { return c.selectsAll(ctx, s, sv, database) })
}

// CheckSelectOnAll is [Connector.RequireSelectOnAll] with one attempt.
func (c *Connector) CheckSelectOnAll(ctx context.Context, database string) error {
	s, sv, err := c.servers.Connect(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	return c.selectsAll(ctx, s, sv, database)
}

func (c *Connector) selectsAll(ctx context.Context, s *source.SQLSession, sv *source.Server, database string) error {
	user, problem := c.opt.Config.Source.User, "lacks SELECT on "+cmp.Or(database, "*")+".*"
	privileges, err := s.Privileges(ctx, sv)
	switch {
	case source.ErrorCode(err) != 0 && !tableread.Transient(err): // as from some proxies
		problem = "cannot list its grants"
	case err != nil:
		return err
	case database == "" && privileges.CanReadAll(c.opt.tables(sv)):
		return nil
	case database != "" && privileges.CanReadDatabase(sv.Folded(database)):
		return nil
	}
	if database != "" {
		what := fmt.Sprintf("the URL selects all tables of %s, with all their columns, although user %s %s", database, user, problem)
		remedy := fmt.Sprintf("list the tables to publish in tables, or to publish all, set tables: [%s]", c.tablesLine(nil))
		return c.diag.Fatal(errcode.ConfigTablesRequired, what, remedy, err)
	}
	what := fmt.Sprintf("tables names no database, so all would be published, although user %s %s", user, problem)
	remedy := fmt.Sprintf("set tables: [%s], or to publish all databases, tables: [%s]", c.tablesLine(c.suggestedPatterns(ctx, s, sv)), c.tablesLine([]string{tablefilter.All}))
	return c.diag.Fatal(errcode.ConfigTablesRequired, what, remedy, err)
}

// suggestedPatterns includes the databases that the account sees, if they fit on a line.
func (c *Connector) suggestedPatterns(ctx context.Context, s *source.SQLSession, sv *source.Server) (patterns []string) {
	databases, _ := s.Databases(ctx) // a placeholder will do
	for _, name := range databases {
		if c.opt.tables(sv).MatchSchema(name) {
			patterns = append(patterns, tablefilter.Literal(tablename.Name{Schema: name})+"*")
		}
	}
	if len(patterns) == 0 || len(patterns) > 5 {
		return []string{"DATABASE.*"}
	}
	return patterns
}

// tablesLine quotes inclusions, followed by the configured patterns.
func (c *Connector) tablesLine(inclusions []string) string {
	var quoted []string
	for _, p := range append(inclusions, c.opt.Tables.Patterns()...) {
		quoted = append(quoted, strconv.Quote(p))
	}
	return strings.Join(quoted, ", ")
}
