package source

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// TableNames lists all tables that the user may see, by schema and name.
func (s *SQLSession) TableNames(ctx context.Context) (iter.Seq2[string, string], error) {
	return s.namesOfTypes(ctx, "'BASE TABLE','SYSTEM VERSIONED'")
}

// MatchingViews returns those of the patterns that match a view. It returns none if the query fails.
func (s *SQLSession) MatchingViews(ctx context.Context, sv *Server, patterns []string) (matching []string) {
	if len(patterns) == 0 {
		return nil
	}
	views, err := s.namesOfTypes(ctx, "'VIEW'")
	if err != nil {
		return nil
	}
	for _, pattern := range patterns {
		f, err := tablefilter.New([]string{pattern})
		if err == nil && !slices.Contains(f.For(sv.Caseless()).Unmet(views), pattern) {
			matching = append(matching, pattern)
		}
	}
	return matching
}

func (s *SQLSession) namesOfTypes(ctx context.Context, types string) (iter.Seq2[string, string], error) {
	r, err := s.Query(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_TYPE IN ("+types+") ORDER BY 1, 2")
	if err != nil {
		return nil, err
	}
	return func(yield func(string, string) bool) {
		for i := range r.Rows() {
			if !yield(r.Text(i, 0), r.Text(i, 1)) {
				return
			}
		}
	}, nil
}

// CatalogTimeout bounds a query of information_schema. Old servers open every table to answer it.
const CatalogTimeout = 10 * time.Minute

// PrimaryKeys returns the primary key columns of a database's tables. A table
// that has only other unique indexes has an empty entry.
func (s *SQLSession) PrimaryKeys(ctx context.Context, database string) (map[tablename.Name][]string, error) {
	r, err := s.Query(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, INDEX_NAME, COLUMN_NAME FROM information_schema.STATISTICS WHERE NON_UNIQUE=0 AND TABLE_SCHEMA="+Literal(database)+" ORDER BY SEQ_IN_INDEX")
	keys := map[tablename.Name][]string{}
	for i := range r.Rows() {
		name := r.TableName(i)
		columns := keys[name]
		if r.Text(i, 2) == "PRIMARY" {
			columns = append(columns, r.Text(i, 3))
		}
		keys[name] = columns
	}
	return keys, err
}

// Databases lists the databases that the account can see.
func (s *SQLSession) Databases(ctx context.Context) (names []string, err error) {
	err = s.Each(ctx, "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA", func(name string) bool {
		names = append(names, name)
		return true
	})
	return names, err
}

// CapturedDatabases returns the captured databases that exist or that a pattern
// names without wildcards.
func (s *SQLSession) CapturedDatabases(ctx context.Context, sv *Server, tables *tablefilter.Filter) (names []string, err error) {
	add := func(name string) bool {
		if name != "" && tables.MatchSchema(name) {
			names = append(names, sv.Folded(name))
		}
		return true
	}
	err = s.Each(ctx, "SHOW DATABASES", add)
	for _, r := range tables.Ranges() {
		name, _ := r.Names()
		if !r.IgnoresCase() || !lists.ContainsFold(names, name) {
			add(name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// EmptyDatabase reports whether a database exists and has no tables. It is false if the
// account's grants could hide some.
func (s *SQLSession) EmptyDatabase(ctx context.Context, sv *Server, name string) (bool, error) {
	r, err := s.Query(ctx, "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME="+Literal(name)+" AND NOT EXISTS "+
		"(SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA="+Literal(name)+" AND TABLE_TYPE IN ('BASE TABLE','SYSTEM VERSIONED'))")
	if err != nil || r.Rows() == 0 || sv.Folded(r.Text(0, 0)) != sv.Folded(name) {
		return false, err
	}
	privileges, err := s.Privileges(ctx, sv)
	return err == nil && privileges.CanReadDatabase(sv.Folded(name)), err
}

// OnlyEmptyDatabases reports whether patterns spell out their databases, and all are empty.
// It is false if a query fails.
func (s *SQLSession) OnlyEmptyDatabases(ctx context.Context, sv *Server, patterns ...string) bool {
	filter, _ := tablefilter.New(patterns) // a nil filter spells out none
	names := filter.Schemas()
	for _, name := range names {
		if empty, _ := s.EmptyDatabase(ctx, sv, name); !empty {
			return false
		}
	}
	return len(names) > 0
}
