package connector

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Sample reads the definition and up to limit rows of each table, without the
// binlog or saved state. It calls visit with a snapshot event, or with the
// reason why the table cannot be read. An error from visit ends it.
//
// With a limit of 0, adjacent tables of one database are read together.
func (c *Connector) Sample(ctx context.Context, tables []tablename.Ref, limit int, visit func(tablename.Ref, *event.Event, error) error) error {
	reader := c.NewTableReader()
	defer reader.Close()
	sample := func(name tablename.Ref) error {
		e, err := reader.sample(ctx, name, limit, reader.r.Sample)
		canceled := err != nil && ctx.Err() != nil
		if canceled || errors.Is(err, tableread.ErrConnect) {
			return err
		}
		return visit(name, e, err)
	}
	if limit == 0 && len(tables) > 0 {
		return c.describeAll(ctx, tables, visit, sample)
	}
	for _, name := range tables {
		if err := sample(name); err != nil {
			return err
		}
	}
	return nil
}

// describeAll is Sample without rows. It calls open for each table of which
// information_schema may not show everything.
func (c *Connector) describeAll(ctx context.Context, tables []tablename.Ref, visit func(tablename.Ref, *event.Event, error) error, open func(tablename.Ref) error) error {
	s, sv, err := c.connectToCatalog(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", tableread.ErrConnect, err)
	}
	defer s.Close()
	privileges, err := s.ProvenPrivileges(ctx, sv)
	if err != nil {
		return err
	}
	session := &tableSession{c: c, s: s, sv: sv}
	names := namesOf(tables)
	return c.defs.Catalog(ctx, s.Address, sv).Each(s, names, func(i int, def *ddl.Table) error {
		if def == nil || !privileges.CanReadTable(sv, names[i]) {
			return open(tables[i])
		}
		columns, _, err := session.compile(ctx, names[i], def, catalog.PromotedKey(def))
		if err != nil {
			return visit(tables[i], nil, err)
		}
		empty := tableread.Chunk{
			Definition: &tableread.Definition{Table: columns.Table()},
			High:       event.Position{ServerUUID: sv.UUID},
			ServerID:   sv.ID,
			Time:       time.Now().UnixMicro(),
		}
		return visit(tables[i], empty.Event(), nil)
	})
}
