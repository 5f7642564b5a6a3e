package maxwell

import (
	"fmt"
	"strconv"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// appendDefinitions appends old, what an altered table was, and def, what the statement made of it, as far as they are known.
func appendDefinitions(dst []byte, s *event.Statement, name tablename.Name) []byte {
	to := name
	for i := range s.Changes {
		if c := &s.Changes[i]; c.Action == event.ActionRename && c.Old == to {
			to = c.Target()
		}
	}
	at := len(dst)
	before, _ := s.Definition(name)
	_, after := s.Definition(to)
	switch s.First().Action {
	case event.ActionCreate:
		before = nil
	case event.ActionAlter, event.ActionRename:
	default:
		return dst
	}
	if before != nil {
		dst = appendDefinition(append(dst, `,"old":`...), before, name)
	}
	if after != nil {
		dst = appendDefinition(append(dst, `,"def":`...), after, to)
	}
	if len(dst)-at > codec.MaxDefinitions {
		return dst[:at]
	}
	return dst
}

func appendDefinition(dst []byte, d *event.Definition, name tablename.Name) []byte {
	return fmt.Appendf(dst, `{"database":%s,"charset":%s,"table":%s,"columns":%s,"primary-key":%s}`,
		jsonwrite.Quote(name.Schema), jsonwrite.QuoteOrNull(d.Charset), jsonwrite.Quote(name.Table),
		jsonwrite.Array(d.Columns, columnDefinition), jsonwrite.Array(d.PrimaryKey(), jsonwrite.Quote))
}

func columnDefinition(c event.DefinedColumn) string {
	detail := ""
	switch c.Type {
	case "tinyint", "smallint", "mediumint", "int", "bigint":
		detail = `,"signed":` + strconv.FormatBool(!c.Unsigned())
	case "time", "datetime", "timestamp":
		detail = `,"column-length":` + strconv.FormatUint(c.Fraction, 10)
	case "enum", "set":
		detail = `,"enum-values":` + jsonwrite.Array(c.Members, jsonwrite.Quote)
	case "binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob":
		detail = `,"charset":"binary"`
	default:
		if c.Charset != "" {
			detail = `,"charset":` + jsonwrite.Quote(c.Charset)
		}
	}
	return fmt.Sprintf(`{"type":%s,"name":%s%s}`, jsonwrite.Quote(c.Type), jsonwrite.Quote(c.Name), detail)
}
