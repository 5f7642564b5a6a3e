package simulated

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// The server is a MySQL in UTC that logs full rows, and the account may read everything. Each table has the
// primary key id. None is ever created, copied, renamed or dropped.

// Tables implements factory.Source.
func (s *Source) Tables(context.Context, int) (names []tablename.Ref, _ error) {
	for _, table := range s.db.Tables {
		if s.tables.Match(Schema, table) {
			names = append(names, tablename.Ref{Schema: Schema, Table: table})
		}
	}
	return names, nil
}

// CapturedTables implements factory.Source.
func (s *Source) CapturedTables(ctx context.Context) (tables []connector.CapturedTable, _ error) {
	names, err := s.Tables(ctx, len(s.db.Tables))
	for _, name := range names {
		tables = append(tables, connector.CapturedTable{Ref: name, PrimaryKey: []string{"id"}})
	}
	return tables, err
}

func (db *Database) currentDefinition(table string) *event.Table {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.definitions[table]
}

// Outlines implements factory.Source.
func (s *Source) Outlines(ctx context.Context, tables []tablename.Ref, visit func(connector.Outline)) error {
	names, err := s.Tables(ctx, len(s.db.Tables))
	for _, name := range names {
		if len(tables) == 0 || slices.Contains(tables, name) || slices.Contains(tables, tablename.Ref{Schema: Schema}) {
			visit(connector.Outline{Table: s.db.currentDefinition(name.Table)})
		}
	}
	return err
}

// Describe implements factory.Source.
func (s *Source) Describe(_ context.Context, tables []tablename.Ref, visit func(connector.Description)) error {
	for _, name := range tables {
		visit(connector.Description{Ref: name, Definition: s.db.currentDefinition(name.Table), UniqueKeys: [][]string{{"id"}}})
	}
	return nil
}

// TablesWithRows implements factory.Source.
func (s *Source) TablesWithRows(_ context.Context, tables []tablename.Name) (found []tablename.Name, _ error) {
	for _, name := range tables {
		if name.Schema == Schema && len(s.db.Rows([]string{name.Table})) > 0 {
			found = append(found, name)
		}
	}
	return found, nil
}

// unmet returns the patterns that match none of the tables that pass a test.
func (db *Database) unmet(patterns []string, counts func(schema, table string) bool) ([]string, error) {
	filter, err := tablefilter.New(patterns)
	if err != nil {
		return nil, err
	}
	return filter.Unmet(func(yield func(schema, table string) bool) {
		for _, table := range db.Tables {
			if counts(Schema, table) && !yield(Schema, table) {
				return
			}
		}
	}), nil
}

// Missing implements factory.Source.
func (s *Source) Missing(_ context.Context, patterns []string) (map[string]bool, error) {
	unmet, err := s.db.unmet(patterns, func(string, string) bool { return true })
	absent := map[string]bool{}
	for _, pattern := range unmet {
		absent[pattern] = true
	}
	return absent, err
}

// Unmet implements factory.Source.
func (s *Source) Unmet(_ context.Context, lists ...[]string) (patterns []string, _ error) {
	for _, list := range lists {
		unmet, err := s.db.unmet(list, s.tables.Match)
		if err != nil {
			return nil, err
		}
		patterns = append(patterns, unmet...)
	}
	return patterns, nil
}

// CheckTables implements factory.Source.
func (s *Source) CheckTables(context.Context, []string) error { return nil }

// CheckCondition implements factory.Source.
func (s *Source) CheckCondition(context.Context, string, string) error { return nil }

// DeclaredPeriods implements factory.Source.
func (s *Source) DeclaredPeriods(context.Context) ([]tablename.Ref, error) { return nil, nil }

// UnloggedColumns implements factory.Source.
func (s *Source) UnloggedColumns(context.Context, []tablename.Ref) (map[tablename.Name][]string, error) {
	return nil, nil
}

// TraceLineage implements factory.Source.
func (s *Source) TraceLineage(context.Context, event.Position) error { return nil }

// FindRenames implements factory.Source.
func (s *Source) FindRenames(context.Context, event.Position) error { return nil }

// FindTemplates implements factory.Source.
func (s *Source) FindTemplates(context.Context) {}

// SQLMode implements factory.Source.
func (s *Source) SQLMode(context.Context) string { return "" }

// Zone implements factory.Source.
func (s *Source) Zone(context.Context) (connector.Zone, error) {
	return connector.Zone{Name: "UTC"}, nil
}

// SawFullImage implements factory.Source.
func (s *Source) SawFullImage() bool { return true }

// RowImage implements factory.Source.
func (s *Source) RowImage(context.Context) (image, fix string, err error) { return "FULL", "", nil }

// RequireSelectOnAll implements factory.Source.
func (s *Source) RequireSelectOnAll(context.Context, string) error { return nil }

// Unreadable implements factory.Source.
func (s *Source) Unreadable(context.Context, []tablename.Ref) ([]connector.UnreadableTable, error) {
	return nil, nil
}
