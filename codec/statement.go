package codec

import (
	"fmt"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// maxTables bounds the list of what a statement is about, which travels in a header (I9).
const maxTables = 16 << 10

// MaxDefinitions limits the bytes of table definitions in a message. It is the
// same for all topics, so that message content does not depend on broker
// settings.
const MaxDefinitions = 256 << 10

// AppendTables appends a JSON array of the objects that a statement changes, in
// order. An incomplete list ends with {"action":"unknown"}.
func AppendTables(dst []byte, s *event.Statement) []byte {
	return AppendTablesWithin(dst, s, maxTables)
}

// AppendTablesWithin is like AppendTables, but also limits the list to about
// most bytes.
func AppendTablesWithin(dst []byte, s *event.Statement, most int) []byte {
	at := len(dst)
	most = min(most, maxTables)
	dst = append(dst, '[')
	whole := s != nil && s.Whole
	if s != nil {
		for i := range s.Changes {
			before := len(dst)
			if i > 0 {
				dst = append(dst, ',')
			}
			if dst = appendChange(dst, &s.Changes[i]); len(dst)-at > most {
				dst, whole = dst[:before], false
				break
			}
		}
	}
	if !whole {
		if dst[len(dst)-1] != '[' {
			dst = append(dst, ',')
		}
		dst = append(dst, `{"action":"unknown"}`...)
	}
	return append(dst, ']')
}

func appendChange(dst []byte, c *event.Change) []byte {
	dst = fmt.Appendf(dst, `{"action":"%s","kind":"%s"`, c.Action, c.Object)
	for _, n := range [...]struct{ prefix, schema, name string }{
		{"", c.Schema, c.Name}, {"old_", c.Old.Schema, c.Old.Table}, {"like_", c.Like.Schema, c.Like.Table}, {"on_", c.On.Schema, c.On.Table},
	} {
		if n.schema != "" {
			dst = fmt.Appendf(dst, `,"%sdatabase":%s`, n.prefix, jsonwrite.Quote(n.schema))
		}
		if n.name != "" {
			dst = fmt.Appendf(dst, `,"%sname":%s`, n.prefix, jsonwrite.Quote(n.name))
		}
	}
	return append(dst, '}')
}
