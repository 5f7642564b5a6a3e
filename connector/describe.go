package connector

import (
	"context"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Description is the current definition of a table.
type Description struct {
	tablename.Ref
	Definition *event.Table // as its rows have it
	UniqueKeys [][]string   // the columns of its primary key and its unique keys
	Err        error        // why it has no Definition
}

// Describe calls visit for each of the tables, which are grouped by database. It reads no
// rows, and asks the source per database.
func (c *Connector) Describe(ctx context.Context, tables []tablename.Ref, visit func(Description)) error {
	s, sv, err := c.connectToCatalog(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := c.opt.History.Load(ctx); err != nil { // column rules need its lineage
		return err
	}
	options := schema.Options{MariaDB: sv.MariaDB, Version: sv.Version, Caseless: sv.Caseless(), AllVersions: c.opt.allVersions(), DeclaredPeriods: c.opt.declaredPeriods()}
	options.Charsets, err = s.Charsets(ctx, sv)
	if err != nil {
		return err
	}
	catalog := c.defs.Catalog(ctx, s.Address, sv)
	var database map[tablename.Name]*ddl.Table
	for i, name := range tables {
		if i == 0 || name.Schema != tables[i-1].Schema {
			database, err = catalog.Read(s, func(schema string) bool { return schema == name.Schema }, nil)
			if err != nil {
				return err
			}
		}
		d := Description{Ref: name}
		d.Err = c.defs.describe(&d, database[sv.Dialect().Fold(name.Name)], sv, options)
		visit(d)
	}
	return nil
}

// describe completes d from the catalog's definition, which may be nil.
func (defs *definitions) describe(d *Description, def *ddl.Table, sv *source.Server, options schema.Options) error {
	if def == nil {
		return errcode.New("the source shows no columns").WithFix("grant SELECT on the table")
	}
	logged := schema.Logged{Metadata: sv.Vars["binlog_row_metadata"]}
	promoted, _ := def.PromotedKey()
	for _, i := range promoted {
		logged.Unique = append(logged.Unique, def.Columns[i].Name)
	}
	captured, err := defs.capturedColumns(sv, d.Name, def)
	if err != nil {
		return err
	}
	t, err := schema.Present(d.Name, captured, options, logged)
	if err != nil {
		return err
	}
	t.Lineage = defs.tableNamed(sv, d.Name).Lineage
	d.Definition = t
	d.UniqueKeys = uniqueKeysOf(t, def)
	return t.Compile()
}

func uniqueKeysOf(t *event.Table, def *ddl.Table) (keys [][]string) {
	var primary []string
	for _, i := range t.WithUniqueKey().Key {
		primary = append(primary, t.Columns[i].Name)
	}
	if primary != nil {
		keys = append(keys, primary)
	}
	if def.Keys == nil {
		return keys
	}
	for _, unique := range def.Keys.Unique {
		var columns []string
		for _, part := range unique.Parts {
			columns = append(columns, part.Column)
		}
		if columns != nil {
			keys = append(keys, columns)
		}
	}
	return keys
}
