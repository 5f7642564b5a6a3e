package event

import "github.com/binlogmq/binlogmq/internal/lib/tablename"

// Lineage reports where else a table's data is or was. It is safe for concurrent use.
type Lineage interface {
	// Aliases returns the earlier and later names of a column, and those of the
	// columns that it was copied from. For "", it returns those of the table.
	// The result grows as later statements become known.
	Aliases(column string) []Alias

	// Origin returns the nearest wanted table among those that this one was copied or
	// renamed from. Later statements do not change the result.
	Origin(OriginSearch) (tablename.Name, bool)
}

// Alias is another name of a table or column.
type Alias struct {
	Schema, Table, Column string

	Added   bool // the column was added later, so only the table had this name
	Dropped bool // a table in between was dropped, so only a dump can have carried the data
	Guessed bool // a table in between counts as a copy only because of its columns
}

// TableName returns the name of the alias's table.
func (a Alias) TableName() tablename.Name { return tablename.Name{Schema: a.Schema, Table: a.Table} }

// OriginSearch says which of a table's origins is wanted. Its functions must not use the lineage.
type OriginSearch struct {
	Wanted func(tablename.Name) bool
	EndsAt func(tablename.Name) bool // the origins of such a table do not count; may be nil

	// PastTakeovers also searches a table that has replaced one without a wanted origin.
	PastTakeovers bool

	SkipsEmpty  bool // a table that was empty when it was copied is not wanted, but its origins may be
	OnlyRenames bool // a copy has no origins, unless it has taken the place of its original
}

// Aliases calls t.Lineage, if there is one.
func (t *Table) Aliases(column string) []Alias {
	if t.Lineage == nil {
		return nil
	}
	return t.Lineage.Aliases(column)
}

// Origin calls t.Lineage, if there is one.
func (t *Table) Origin(search OriginSearch) (tablename.Name, bool) {
	if t.Lineage == nil {
		return tablename.Name{}, false
	}
	return t.Lineage.Origin(search)
}
