package event

// Row is one row change. It is valid until the next call to its [Scanner].
type Row struct {
	Event   *Event
	Table   *Table
	Op      Op
	Before  []Value // one per column; nil for an insert
	After   []Value // one per column; nil for a delete
	Ordinal int64   // ordinal of the row change in the destination
	Index   int64   // index of the row change in its transaction, from 0
	Last    bool    // the transaction's last row change; see Event.Last

	// A sink with transaction metadata numbers a transaction's messages from 1,
	// overall and per table. Otherwise both are 0.
	TotalOrder, TableOrder int64

	// Query is the SQL statement that caused the change, in valid UTF-8. It is empty
	// unless the source has logged it and the sink publishes it.
	Query []byte
}

// Values returns the image that identifies the row now: After, or Before for a delete.
func (r *Row) Values() []Value {
	if r.Op == Delete {
		return r.Before
	}
	return r.After
}
