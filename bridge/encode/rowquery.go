package encode

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/value/rowquery"
	"github.com/binlogmq/binlogmq/sink"
)

// limitQueries leaves out all statements if rules could not hide what they show. A
// configuration cannot have both, but a replay can run under newer rules or fewer tables.
// That concerns every table: an INSERT into users is also the statement of the row
// that its trigger writes to audit.
func (e *Encoder) limitQueries() {
	hides := e.o.hidesValues()
	if next := e.o.Successor; next != nil {
		keepsTables := slices.EqualFunc(e.c.successorTables.lists, e.c.tables.lists, tablefilter.Contains)
		hides = hides || next.hidesValues() || !keepsTables
		if next.RowQueryLength > 0 { // the broker may have rejected a message with the longer text
			e.o.RowQueryLength = min(e.o.RowQueryLength, next.RowQueryLength)
		}
	}
	if hides {
		e.o.RowQueryLength = 0
	}
}

func (s *Settings) hidesValues() bool {
	return len(s.Rules.Columns)+len(s.Rules.Captured)+len(s.Rules.Filters) > 0
}

// rowQuery is the statement of one or more rows events. Their writers may run concurrently.
type rowQuery struct {
	of  *event.Statement
	sql []byte

	// growth has, by queryUse, the bytes that the statement adds to a message. It is
	// measured on the first message that it makes too large.
	growth sync.Map
	warned atomic.Bool
}

type queryUse struct {
	plan *plan
	op   event.Op
}

// planQuery returns the statement of a rows event, or nil if it has none to publish.
func (s *Encoding) planQuery(e *event.Event) *rowQuery {
	o := &s.encoder.o
	if e.Stmt == nil || o.RowQueryLength <= 0 {
		return nil
	}
	if s.query != nil && s.query.of == e.Stmt {
		return s.query
	}
	sql, cut := rowquery.Cut(e.Stmt.Query, o.RowQueryLength)
	if cut && !s.encoder.warnedOfCutQuery.Swap(true) {
		o.Logger.Warn("long SQL statements are cut", "characters", o.RowQueryLength, "first_table", e.Table.FullName(), "position", Position(e),
			"hint", "raise row_query_max_length if consumers need more; each row of a statement repeats its text")
	}
	s.query = &rowQuery{of: e.Stmt, sql: sql}
	return s.query
}

// encodeWithQuery is encodeValue for a message with a statement and a size limit. It leaves out the
// statement if the message would be too large. That is the first remedy, before the sink's policy.
//
// A replay may have to leave out the statement, and must still send as many messages (I5). If a
// statement had made three parts of a small row, the replay would send one, and the broker would
// drop the next two rows as duplicates. So no statement ever causes parts, a stub or a dead letter.
//
// A bulk INSERT has a long text and many rows. Once its growth is known, the text is
// encoded only for the rows that keep it, because the time would otherwise be quadratic.
func (x *Writer) encodeWithQuery(o *outgoing) error {
	whole := o.r
	bare := *whole
	bare.Query = nil
	use := queryUse{o.p, whole.Op}
	if growth, known := x.query.growth.Load(use); known {
		size, err := x.encodeAndMeasure(o, &bare)
		if err != nil || size+growth.(int) > o.to.limit {
			return err
		}
	}
	size, err := x.encodeAndMeasure(o, whole)
	if err != nil || size <= o.to.limit {
		return err
	}
	bareSize, err := x.encodeAndMeasure(o, &bare)
	if err != nil {
		return err
	}
	x.query.growth.Store(use, size-bareSize)
	if size > bareSize && !x.query.warned.Swap(true) {
		x.o.Logger.Warn("left out the SQL statement of an oversized message", "table", o.table(), "limit", o.to.limit, "position", Position(o.e),
			"hint", "lower row_query_max_length, or "+raiseLimitRemedy)
	}
	return nil
}

// encodeAndMeasure gives o the value of r, and returns the size that its message would have.
func (x *Writer) encodeAndMeasure(o *outgoing, r *event.Row) (size int, err error) {
	o.r = r
	if err := x.encodeValue(o); err != nil {
		return 0, err
	}
	return x.measure(o, o.to, o.value(), o.sub, sink.Header{}), nil
}
