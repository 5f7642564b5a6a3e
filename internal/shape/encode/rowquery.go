package encode

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/value/rowquery"
)

// limitQueries leaves out all statements if rules could not hide what they show. A
// configuration cannot have both, but a replay can run under newer rules or fewer tables.
// That concerns every table: an INSERT into users is also the statement of the row
// that its trigger writes to audit.
func (e *Encoder) limitQueries() {
	hides := e.o.hidesValues()
	if next := e.o.Successor; next != nil {
		keepsTables := slices.EqualFunc(e.c.successorTables, e.c.taken, tablefilter.Contains)
		hides = hides || next.hidesValues() || !keepsTables
	}
	if hides {
		e.o.RowQueryLength = 0
	}
}

func (s *Settings) hidesValues() bool {
	return len(s.Rules.Columns)+len(s.Rules.Captured)+len(s.Rules.Filters) > 0
}

// rowQuery returns the statement for the rows of an event that has one.
func (x *Writer) rowQuery(e *event.Event, p *plan) []byte {
	sql, cut := rowquery.Cut(e.Stmt.Query, x.o.RowQueryLength)
	if cut && !x.session.encoder.warnedOfCutQuery.Swap(true) {
		x.o.Logger.Warn("long SQL statements are cut", "characters", x.o.RowQueryLength, "first_table", string(p.name), "position", Position(e),
			"hint", "raise row_query_max_length if consumers need more; each row of a statement repeats its text")
	}
	return sql
}

// sendWithoutQuery is the first remedy for an oversized message, before the sink's policy.
//
// A replay may have to leave out the statement, and must still send as many messages (I5). If a
// statement had made three parts of a small row, the replay would send one, and the broker would
// drop the next two rows as duplicates. So no statement ever causes parts, a stub or a dead letter.
func (x *Writer) sendWithoutQuery(o *outgoing) (next uint16, err error) {
	if !x.loggedOmission {
		x.loggedOmission = true
		x.o.Logger.Warn("left out the SQL statement of an oversized message", "table", o.table(), "limit", o.to.limit, "position", Position(o.e),
			"hint", "lower row_query_max_length, or "+raiseLimitRemedy)
	}
	bare := *o.r
	bare.Query = nil
	buf, err := x.appendValue(x.s.buf, &bare, o.p)
	if err != nil {
		return 0, stopAt(errcode.SinkEncodeFailed, o.e, err, "")
	}
	o.r = &bare
	o.from, o.until = len(x.s.buf), len(buf)
	x.s.buf = buf
	return x.send(o)
}
