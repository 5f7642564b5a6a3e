package connector

import (
	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/cascade"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
)

// cascades returns binlog.Options.Cascades, which may be nil.
func (c *Connector) cascades(look *schemaSource) func(schema, table string) (*binlog.Cascades, error) {
	if c.opt.Drift == nil || catalog.LogsCascades(look.sv) {
		return nil
	}
	src := cascade.Source{Server: look.sv, Catalog: look.cat, Captured: c.tables(look.sv).Match}
	return func(schema, table string) (*binlog.Cascades, error) {
		return c.foreignKeys.Of(src, ddl.Name{Schema: schema, Table: table})
	}
}
