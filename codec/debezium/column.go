package debezium

import (
	"github.com/binlogmq/binlogmq/event"
)

// AppendColumn implements codec.ColumnEncoder.
func (c *Codec) AppendColumn(dst []byte, r *event.Row, i int) ([]byte, error) {
	return c.plans.Get(r.Table).columns[i].appendValue(dst, &r.After[i])
}

// AppendColumnSchema implements codec.ColumnEncoder.
func (c *Codec) AppendColumnSchema(dst []byte, col *event.Column) []byte {
	return append(dst, c.newValueColumn(*col).schema...)
}
