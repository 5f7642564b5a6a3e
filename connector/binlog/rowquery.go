package binlog

import (
	"unicode/utf8"
	"unsafe"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/rowquery"
)

// rowQuery is the statement whose rows are being read.
//
// MySQL logs it in a ROWS_QUERY event and MariaDB in ANNOTATE_ROWS, before its table
// maps. The rows of its triggers count as its own. A session can stop logging
// statements in the middle of a transaction, so each one is forgotten after the rows event
// that ends it, even if that event's table is not captured.
type rowQuery struct {
	statement *event.Statement // nil if none is logged or wanted
	size      int              // its bytes in memory
	counted   bool             // the Size of an event includes them
	ended     bool             // its last rows event has been read
}

// advance is called before each rows event, with that event's end-of-statement flag.
func (q *rowQuery) advance(ends bool) {
	if q.ended {
		*q = rowQuery{}
	}
	q.ended = ends
}

// attach gives the statement to a rows event. All its events share one copy, so only the
// first counts it toward the memory limits (I9).
func (q *rowQuery) attach(e *event.Event) {
	e.Stmt = q.statement
	if !q.counted {
		e.Size += q.size
		q.counted = true
	}
}

// rowQueryBytes bounds the bytes of a statement that Options.RowQueryLength needs. No
// character set has longer characters than UTF-8.
func (o *Options) rowQueryBytes() int64 { return utf8.UTFMax * (int64(o.RowQueryLength) + 1) }

func isRowQuery(t EventType) bool { return t == TypeRowsQuery || t == TypeAnnotateRows }

// noteCharset records the client's character set from the event that begins a transaction.
// The statement's own event names none, and neither does MariaDB's beginning.
func (m *Machine) noteCharset(q *Query, s statement) {
	if s == stmtBegin || s == stmtXAStart {
		m.collation = q.Charset
	}
}

// queryCharset trusts the transaction's character set only for text that is not UTF-8. If a routine
// or trigger makes the first write, MySQL logs the set of its creator instead of the client's.
// It looks at more than is kept, so that one sink's text does not depend on the limits of others (I5).
func (m *Machine) queryCharset(sql []byte, truncated bool) string {
	for cut := range min(utf8.UTFMax, len(sql)) {
		if utf8.Valid(sql[:len(sql)-cut]) {
			return "utf8mb4"
		}
		if !truncated { // otherwise the last character may be incomplete
			break
		}
	}
	return m.opt.charset(m.collation)
}

// readRowQuery reads a ROWS_QUERY or ANNOTATE_ROWS event.
func (m *Machine) readRowQuery(r *Raw) {
	if m.opt.RowQueryLength <= 0 {
		return
	}
	sql := r.Body()
	if r.Type == TypeRowsQuery && len(sql) > 0 {
		sql = sql[1:] // a length byte, which overflows for longer statements
	}
	charset := m.queryCharset(sql, r.truncated())
	sql = sql[:min(int64(len(sql)), m.opt.rowQueryBytes())]
	decoded, err := event.AppendUTF8(nil, charset, sql)
	if err != nil { // the character set is binary or unknown
		decoded, _ = event.AppendUTF8(nil, "utf8mb4", sql)
	}
	text, size := rowquery.New(decoded, m.opt.RowQueryLength)
	const overhead = int(unsafe.Sizeof(event.Statement{}) + unsafe.Sizeof(*text))
	m.out.query = rowQuery{statement: &event.Statement{Query: text}, size: overhead + size}
}
