package connector

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/cascade"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
)

// cascades returns binlog.Options.Cascades, which may be nil.
func (c *Connector) cascades(ctx context.Context, look *schemaSource) func(schema, table string) (*binlog.Cascades, error) {
	if c.opt.Drift == nil {
		return nil
	}
	src := cascade.Source{Server: look.sv, Catalog: look.cat, Captured: c.tables(look.sv).Match}
	src.Denied = func(s *source.Session, parent ddl.Name) {
		c.diag.learnAccount(ctx, s)
		c.log.Warn("cannot read a parent table, so cascades through it go unnoticed", "table", parent.String(),
			"hint", c.grantOn(parent)+"; then restart binlogmq")
	}
	return func(schema, table string) (*binlog.Cascades, error) {
		return c.foreignKeys.Of(src, ddl.Name{Schema: schema, Table: table})
	}
}

func (c *Connector) grantOn(table ddl.Name) string {
	return "GRANT SELECT ON " + source.QuoteTable(table) + " TO " + c.diag.accountName()
}

// UnloggedCascades returns the foreign keys whose actions may be missing from the binlog.
func (c *Connector) UnloggedCascades(ctx context.Context) (*foreignkey.Graph, error) {
	s, sv, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	s.Timeout = source.CatalogTimeout
	return c.unloggedCascades(ctx, s, sv, func(*source.Session, ddl.Name) {})
}

func (c *Connector) unloggedCascades(ctx context.Context, s *source.Session, sv *source.Server, denied func(*source.Session, ddl.Name)) (*foreignkey.Graph, error) {
	if catalog.LogsCascades(sv) {
		// A replica logs them only if its primary does.
		if replication, err := s.Replication(ctx, sv); err != nil || len(replication.Channels) == 0 {
			return foreignkey.NewGraph(nil), err
		}
	}
	cat := c.openCatalog(ctx, s.Address, sv)
	defer cat.Close()
	return cascade.Read(cascade.Source{Server: sv, Catalog: cat, Captured: c.tables(sv).Match, Denied: denied}, s)
}

// cascades warns about foreign key actions, which InnoDB applies without
// logging the changed rows.
func (k *checker) cascades(ctx context.Context) error {
	var parents, grants, affected []string
	graph, err := k.c.unloggedCascades(ctx, k.s, k.sv, func(_ *source.Session, parent ddl.Name) {
		parents, grants = append(parents, parent.String()), append(grants, k.c.grantOn(parent))
	})
	if err != nil {
		return err
	}
	if len(parents) > 0 {
		k.add(Warning, strings.TrimSuffix(firstGrants(grants), ";")+"; then restart binlogmq", "cascades through parent tables that the account cannot read go unnoticed: %s", named(parents))
	}
	for _, key := range graph.All {
		if k.c.tables(k.sv).Match(key.Child.Schema, key.Child.Table) {
			affected = append(affected, key.Child.String())
		}
	}
	if len(affected) == 0 || k.c.opt.RepairsCascades {
		return nil
	}
	condition := ""
	if catalog.LogsCascades(k.sv) {
		condition = "unless this replica's primary logs them, "
	}
	k.add(Warning, "set auto_repair: true on the sinks, or change the child rows with explicit statements",
		"%srows changed by foreign key cascades (CASCADE, SET NULL) are not in the binlog and are not published: %s", condition, named(slices.Compact(affected)))
	return nil
}
