package catalog

import (
	"encoding/hex"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// enumValues returns a column's ENUM or SET values in UTF-8, or nil if they cannot
// be parsed, and the indexes of ambiguous ones. information_schema shows "?" for
// four-byte characters and for invalid bytes.
func enumValues(c *ddl.Column) (list []string, doubtful []int) {
	list, ok := schema.ParseMembers(c.SQLType)
	if !ok {
		return nil, nil
	}
	wide := ofBytes(c) || event.Holds(c.Charset, "\U0001F600")
	for i, l := range list {
		if wide && strings.Contains(l, "?") {
			doubtful = append(doubtful, i)
		}
		if utf8.ValidString(l) || ofBytes(c) {
			continue
		}
		u, err := event.AppendUTF8(nil, c.Charset, []byte(l)) // some servers do not convert them
		if err != nil {
			return nil, nil
		}
		list[i] = string(u)
	}
	return list, doubtful
}

// ambiguity lists the ambiguous ENUM or SET values of one column.
type ambiguity struct {
	table   tablename.Name
	column  int
	indexes []int
}

// resolveAmbiguities asks the server for ENUM and SET values that information_schema
// may have garbled, and warns about those that stay ambiguous.
func (k *tableBatch) resolveAmbiguities(doubts []ambiguity) error {
	for i := range doubts {
		d := &doubts[i]
		c := &k.tables[d.table].Columns[d.column]
		if err := k.resolve(d, c); err != nil {
			return err
		}
		if err := k.sampleValues(d, c); err != nil {
			return err
		}
		if len(d.indexes) > 0 {
			k.warnAmbiguous(d, c)
		}
	}
	return nil
}

// resolve replaces ambiguous values with the real ones, and leaves in d those
// that the server does not reveal. A recursive CTE casts numbers to the column's
// type, so no row needs to hold the value.
func (k *tableBatch) resolve(d *ambiguity, c *ddl.Column) error {
	name, shown := tablename.Quote(c.Name), "HEX(CONVERT(l USING utf8mb4))"
	if ofBytes(c) {
		shown = "HEX(l)"
	}
	if _, err := k.session.Query(k.ctx, "USE "+tablename.Quote(d.table.Schema)); err != nil && source.ErrorCode(err) == 0 { // some servers take no such query without a database
		return err
	}
	for part := range slices.Chunk(slices.Clone(d.indexes), 500) {
		numbers := make([]string, len(part))
		for i, at := range part {
			stored := uint64(at) + 1
			if c.DataType == "set" {
				stored = 1 << at
			}
			numbers[i] = fmt.Sprintf("SELECT %d i,CAST(%d AS UNSIGNED) n", at+1, stored) // else a DECIMAL, which has no room for the last of 64
		}
		r, err := k.session.QueryLocking(k.ctx, fmt.Sprintf("WITH RECURSIVE r(i,l) AS (SELECT 0,t.%s FROM (SELECT 1) d LEFT JOIN %s.%s t ON FALSE UNION ALL SELECT k.i,k.n FROM r JOIN (%s) k ON r.i=0) SELECT i,%s FROM r WHERE i>0",
			name, tablename.Quote(d.table.Schema), tablename.Quote(d.table.Table), strings.Join(numbers, " UNION ALL "), shown))
		if err != nil {
			if source.ErrorCode(err) == 0 || tableread.Transient(err) && !source.Refused(err) { // a retry may succeed
				return err
			}
			return nil // unsupported by the server, or access denied
		}
		for i := range r.Rows() {
			// MariaDB 10.3 and later give a SET one byte here, which fits only eight
			// values.
			if label, err := hex.DecodeString(r.Text(i, 1)); err == nil {
				d.settle(c, int(r.Number(i, 0))-1, string(label))
			}
		}
	}
	return nil
}

// sampledRows bounds the work of sampleValues on the source.
const sampledRows = 50_000

// sampleValues reads the remaining ambiguous values from the table's first rows.
// It is the only way on MySQL up to 8.4, whose CTEs do not keep an ENUM's type.
func (k *tableBatch) sampleValues(d *ambiguity, c *ddl.Column) error {
	if len(d.indexes) == 0 || !k.opt.Captured.MatchName(d.table) {
		return nil
	}
	column := tablename.Quote(c.Name)
	text := "CONVERT(" + column + " USING utf8mb4)"
	if ofBytes(c) {
		text = column
	}
	r, err := k.session.QueryLocking(k.ctx, fmt.Sprintf("SELECT DISTINCT n, v FROM (SELECT %s|0 n, HEX(%s) v FROM %s LIMIT %d) sample WHERE n<>0 LIMIT 1000",
		column, text, d.table.Quoted(), sampledRows))
	if err != nil && (source.ErrorCode(err) == 0 || tableread.Transient(err) && !source.Refused(err)) {
		return err
	}
	for i := range r.Rows() {
		stored := r.Number(i, 0)
		value, _ := hex.DecodeString(r.Text(i, 1))
		if c.DataType == "enum" {
			d.settle(c, int(stored)-1, string(value))
			continue
		}
		if members := strings.Split(string(value), ","); len(members) == bits.OnesCount64(stored) {
			for _, member := range members {
				d.settle(c, bits.TrailingZeros64(stored), member)
				stored &= stored - 1
			}
		}
	}
	return nil
}

// settle accepts the real text of an ambiguous value if it fits the displayed one.
func (d *ambiguity) settle(c *ddl.Column, at int, value string) {
	if i := slices.Index(d.indexes, at); i >= 0 && shownAs(value, c.Members[at], ofBytes(c)) {
		c.Members[at] = value
		d.indexes = slices.Delete(d.indexes, i, i+1)
	}
}

// maxWarnings bounds the warnings about ambiguous values.
const maxWarnings = 1000

// warnAmbiguous warns once per column. A question mark is usually literal, so it
// does not stop the stream.
func (k *Catalog) warnAmbiguous(d *ambiguity, c *ddl.Column) {
	if k.opt.Warned == nil || !k.opt.Captured.MatchName(d.table) {
		return
	}
	column := d.table.String() + "." + c.Name
	if !k.opt.Warned.first(column) {
		return
	}
	var list []string
	for _, at := range d.indexes[:min(len(d.indexes), 10)] {
		list = append(list, c.Members[at])
	}
	logonce.Warn(k.opt.Logger, "ambiguous question mark in ENUM or SET values", "column", column, "values", list,
		"hint", "they are published as shown; if ? stands for another character, set binlog_row_metadata=FULL, grant SELECT on the table, or rename the values")
}

// Warnings remembers which warnings were logged. It is safe for concurrent use.
type Warnings struct {
	mu     sync.Mutex
	logged map[string]bool
}

// first reports whether text is new and the limit is not reached.
func (o *Warnings) first(text string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.logged[text] || len(o.logged) >= maxWarnings {
		return false
	}
	if o.logged == nil {
		o.logged = map[string]bool{}
	}
	o.logged[text] = true
	return true
}

// shownAs reports whether information_schema would display label as shown.
func shownAs(label, shown string, ofBytes bool) bool {
	if ofBytes {
		same := len(label) == len(shown)
		for i := 0; same && i < len(label); i++ {
			same = label[i] == shown[i] || shown[i] == '?' && label[i] >= utf8.RuneSelf
		}
		return same
	}
	return slices.EqualFunc([]rune(label), []rune(shown), func(a, b rune) bool { return a == b || b == '?' && a > 0xffff })
}

// ofBytes reports whether a column's values are binary.
func ofBytes(c *ddl.Column) bool { return c.Charset == "" || c.Charset == "binary" }
