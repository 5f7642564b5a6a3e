package maxwell

import (
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/pgname"
)

// How a value becomes JSON.
type encoding uint8

const (
	number    encoding = iota // the text is a JSON number (or, VECTOR, an array of them)
	float                     // a number that must look like one that can have a fraction
	unsigned                  // the value's unsigned number: YEAR, whose text has leading zeros
	plain                     // the text in quotes, never in need of escaping
	date                      // the same, of a class that has zero dates
	utf8                      // the raw bytes are text in UTF-8
	text                      // text that may need escaping
	blob                      // base64 of the content
	set                       // array of the members
	document                  // the text is JSON
	likely                    // the text should be JSON, but nothing promises it
	geometry                  // WKT
	boolean                   // TINYINT(1)
	bytea                     // \x and the content in hex
	validDate                 // like date, but null unless the calendar has it
)

// plan holds the data shared by all rows of a table.
type plan struct {
	columns   jsonvalue.Object
	keys      jsonvalue.Object         // the same columns, as keys have them
	encodings []encoding               // by column
	head      [event.Delete + 1][]byte // by Op: from the start to the value of ts
	read      []byte                   // the same of a snapshot's rows
	key       []byte                   // hash key: from its start to the end of the table's name
	array     []byte                   // array key: the same
	keyName   [][]byte                 // by column, hash key: `,"pk.name":`
	arrName   [][]byte                 // by column, array key: `,{"name":`
	pkNames   []byte                   // the value of primary_key_columns
}

func (c *Codec) newPlan(t *event.Table, decimalStrings bool) (*plan, int) {
	n := len(t.Columns)
	p := &plan{columns: make(jsonvalue.Object, n), encodings: make([]encoding, n), keyName: make([][]byte, n), arrName: make([][]byte, n)}
	p.keys = make(jsonvalue.Object, n)
	weight := 0
	for i := range t.Columns {
		col := &t.Columns[i]
		enc := encodingOf(col)
		switch {
		case decimalStrings && col.Class == event.ClassDecimal:
			enc = plain
		case c.Flat.JSONStrings && (enc == document || enc == likely):
			enc = text
		}
		name := col.Name
		if c.Flat.Postgres {
			name = pgname.Bare(name)
			enc = postgresEncoding(col, enc)
		}
		key := c.writer(col, enc, nil)
		if c.KeyOffsets {
			key = jsonvalue.WithOffset(key, col, c.Location)
		}
		p.keys[i] = jsonvalue.NewMember(name, key)
		if c.Flat.Booleans && col.Logical == event.LogicalBool {
			enc = boolean // in a key, it would merge the rows 1 and 2
		}
		if c.Flat.Postgres && enc == date {
			enc = validDate
		}
		p.encodings[i] = enc
		p.columns[i] = jsonvalue.NewMember(name, c.writer(col, enc, c.losses.Column(t, i)))
		lower := strings.ToLower(col.Name)
		p.keyName[i] = fmt.Appendf(nil, `,%s:`, jsonwrite.Quote("pk."+lower))
		p.arrName[i] = fmt.Appendf(nil, `,{%s:`, jsonwrite.Quote(lower))
		weight += 2*jsonvalue.MemberBytes + 150 + 5*len(col.Name)
		if col.Class == event.ClassSet {
			for _, m := range col.Members {
				weight += 2 * (32 + len(m))
			}
		}
	}
	schema, table := jsonwrite.Quote(t.Schema), jsonwrite.Quote(t.Name)
	p.key = fmt.Appendf(nil, `{"database":%s,"table":%s`, schema, table)
	p.array = fmt.Appendf(nil, `[%s,%s,[`, schema, table)
	for op := event.Insert; op <= event.Delete; op++ {
		p.head[op] = fmt.Appendf(nil, `%s,"type":"%s","ts":`, p.key, op)
	}
	p.read = fmt.Appendf(nil, `%s,"type":"bootstrap-insert","ts":`, p.key)
	p.pkNames = []byte(jsonwrite.Array(t.Key, func(k int) string { return jsonwrite.Quote(t.Columns[k].Name) }))
	return p, weight + 7*(len(t.Schema)+len(t.Name)+40)
}

func encodingOf(c *event.Column) encoding {
	switch c.Class {
	case event.ClassInt, event.ClassUint, event.ClassDecimal, event.ClassBit, event.ClassVector:
		return number
	case event.ClassFloat, event.ClassDouble:
		return float
	case event.ClassYear:
		return unsigned
	case event.ClassDate, event.ClassDatetime, event.ClassTimestamp:
		return date
	case event.ClassChar, event.ClassText:
		if c.Logical == event.LogicalJSON {
			return likely
		}
		if jsonvalue.UTF8(c) {
			return utf8
		}
		return text
	case event.ClassEnum:
		return text
	case event.ClassSet:
		return set
	case event.ClassJSON:
		return document
	case event.ClassGeometry:
		return geometry
	case event.ClassBinary, event.ClassVarbinary, event.ClassBlob:
		return blob
	}
	return plain
}
