package event

// Lineage reports where else a table's data is or was. It is safe for concurrent
// use, and its results grow as later statements become known.
type Lineage interface {
	// Aliases returns the earlier and later names of a column, and those of the
	// columns that it was copied from. For "", it returns those of the table.
	Aliases(column string) []Alias
}

// Alias is another name of a table or column.
type Alias struct {
	Schema, Table, Column string

	Added   bool // the column was added later, so only the table had this name
	Dropped bool // a table in between was dropped, so only a dump can have carried the data
	Guessed bool // a table in between counts as a copy only because of its columns
}

// Aliases calls t.Lineage, if there is one.
func (t *Table) Aliases(column string) []Alias {
	if t.Lineage == nil {
		return nil
	}
	return t.Lineage.Aliases(column)
}
