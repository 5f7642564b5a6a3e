package canaltype

import (
	"github.com/binlogmq/binlogmq/event"
	canalwire "github.com/binlogmq/binlogmq/internal/lib/canal/wire"
)

// StatementType is the event type of a statement: that of the first table that it names.
func StatementType(s *event.Statement) canalwire.EventType {
	c := s.First()
	if c.Object != event.ObjectTable && c.Object != event.ObjectTemporary {
		return canalwire.Query
	}
	switch c.Action {
	case event.ActionCreate:
		return canalwire.Create
	case event.ActionDrop:
		return canalwire.Erase
	case event.ActionRename:
		return canalwire.Rename
	case event.ActionTruncate:
		return canalwire.Truncate
	}
	switch c.Index {
	case event.ActionCreate:
		return canalwire.CIndex
	case event.ActionDrop:
		return canalwire.DIndex
	}
	return canalwire.Alter
}

// StatementTable returns the first table of a statement, for its message. Like
// Canal, it uses a renamed table's new name, because later rows have that name.
func StatementTable(e *event.Event) (schema, table string) {
	switch c := e.Stmt.First(); c.Object {
	case "":
		return e.Schema, ""
	case event.ObjectTable, event.ObjectTemporary:
		return c.Schema, c.Name
	default:
		return c.Schema, ""
	}
}
