package canaljson

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/codec/internal/canaltype"
	"github.com/binlogmq/binlogmq/codec/internal/jsonvalue"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// plan holds the data shared by all rows of a table.
type plan struct {
	columns  jsonvalue.Object
	keys     jsonvalue.Object // the same columns, as keys have them
	database []byte           // from the end of data to the value of es
	types    []byte           // from the end of id to the value of old
	table    []byte           // from the end of old to the value of ts
	noKey    []byte           // the message key of a table without one
}

func (c *Codec) plan(t *event.Table) (*plan, int) {
	p := &plan{columns: make(jsonvalue.Object, len(t.Columns))}
	weight := 0
	var mysqlTypes, sqlTypes []string
	for i := range t.Columns {
		col := &t.Columns[i]
		p.columns[i] = jsonvalue.NewMember(col.Name, c.writer(col))
		name := jsonwrite.Quote(col.Name) + ":"
		weight += jsonvalue.MemberBytes + len(name)
		mysqlTypes = append(mysqlTypes, name+jsonwrite.Quote(col.SQLType))
		sqlTypes = append(sqlTypes, name+strconv.Itoa(canaltype.SQLType(col, c.labels)))
	}
	p.keys = p.columns
	if c.keyOffsets {
		p.keys = make(jsonvalue.Object, len(t.Columns))
		for i := range t.Columns {
			col := &t.Columns[i]
			p.keys[i] = jsonvalue.NewMember(col.Name, jsonvalue.WithOffset(c.writer(col), col, c.loc))
			weight += jsonvalue.MemberBytes
		}
	}
	pkNames := "null"
	if len(t.Key) > 0 {
		pkNames = jsonwrite.Array(t.Key, func(k int) string { return jsonwrite.Quote(t.Columns[k].Name) })
	}
	p.database = fmt.Appendf(nil, `],"database":%s,"es":`, jsonwrite.Quote(t.Schema))
	p.types = fmt.Appendf(nil, `,"isDdl":false,"mysqlType":{%s},"old":`, strings.Join(mysqlTypes, ","))
	p.table = fmt.Appendf(nil, `,"pkNames":%s,"sql":"","sqlType":{%s},"table":%s,"ts":`, pkNames, strings.Join(sqlTypes, ","), jsonwrite.Quote(t.Name))
	p.noKey = []byte(t.FullName())
	return p, weight + len(p.database) + len(p.types) + len(p.table) + len(p.noKey)
}
