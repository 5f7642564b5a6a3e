package encode

import (
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
)

// Safeguards says which safeguards apply to which changes. Its JSON is stored.
type Safeguards struct {
	All  codec.Safeguards `json:"all"`
	Late codec.Safeguards `json:"late,omitempty"` // those of All that do not apply below the ordinal From
	From int64            `json:"from,omitempty"`
}

func (s Safeguards) at(ordinal int64) codec.Safeguards {
	if ordinal < s.From {
		return s.All &^ s.Late
	}
	return s.All
}

// guard returns a codec with safeguards, if it needs any.
func guard(c codec.Codec, safeguards codec.Safeguards) codec.Codec {
	if guarded, ok := c.(codec.Guarded); ok && safeguards != 0 {
		return guarded.With(safeguards)
	}
	return c
}

// isWorkTable reports whether the current safeguards leave out a table's rows.
func (p *planner) isWorkTable(t *event.Table) bool {
	return p.safeguards.Has(codec.NoWorkTables) && p.c.tables.copies.Has(t.Ref())
}

// outboxEncoder returns Options.OutboxEncoder with the current safeguards, if it is the sink's codec.
// It lacks NullDates, because an outbox also makes keys and topics of its columns, and has fixed schemas.
func (p *planner) outboxEncoder() codec.ColumnEncoder {
	if own, ok := p.o.Codec.(codec.ColumnEncoder); ok && own == p.o.OutboxEncoder {
		return guard(p.o.Codec, p.safeguards&^codec.NullDates).(codec.ColumnEncoder)
	}
	return p.o.OutboxEncoder
}
