package schema

import (
	"fmt"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// version is what one statement made of one table.
type version struct {
	Schema string     `json:"schema"`
	Table  string     `json:"table,omitempty"`
	GTID   event.GTID `json:"gtid,omitzero"`
	Server string     `json:"server"`
	File   string     `json:"file"`
	Start  uint64     `json:"start"`
	End    uint64     `json:"end"`
	State  ddl.State  `json:"state"`
	Def    *ddl.Table `json:"definition,omitempty"` // if the state is unknown: an unverified lookup, never used for column names

	// Digest identifies the statement on a server with other positions.
	Digest string `json:"digest,omitempty"`

	// Looked means that the version was looked up for a reader at End, not
	// derived from a statement.
	Looked bool          `json:"looked_up,omitempty"`
	GTIDs  event.GTIDSet `json:"gtids,omitzero"` // of that reader

	// Supplier is set if the lookup was a comparison with another server, which
	// has this definition instead of the preceding one.
	Supplier Supplier `json:"supplier,omitzero"`

	// The definitions emitted with a statement must be the same in every replay
	// (I5), regardless of later lookups.
	Before bool `json:"before,omitempty"` // the old definition was known when the statement was first read
	Late   bool `json:"late,omitempty"`   // the new definition was not known then
}

func (v *version) name() tablename.Name { return tablename.Name{Schema: v.Schema, Table: v.Table} }

func (v *version) place() string { return placeOf(v.GTID, v.Server, v.File, v.Start) }

func placeOf(g event.GTID, server, file string, start uint64) string {
	if !g.IsZero() {
		return g.String()
	}
	return fmt.Sprintf("%s %s:%d", server, file, start)
}

// within reports whether a reader at pos has read the statement.
func (v *version) within(pos *event.Position) bool {
	if !v.GTID.IsZero() && !pos.GTIDs.IsEmpty() {
		return pos.GTIDs.Contains(v.GTID)
	}
	end := v.position()
	return pos.Reached(&end)
}

func (v *version) position() event.Position {
	return event.Position{File: v.File, Offset: v.End, ServerUUID: v.Server, GTIDs: v.GTIDs}
}

// lookedUp returns a version that holds from a transaction end.
func lookedUp(n tablename.Name, at *event.Position, state ddl.State, t *ddl.Table) *version {
	return &version{
		Schema: n.Schema, Table: n.Table, Server: at.ServerUUID, File: at.File, Start: at.Offset, End: at.Offset, GTIDs: at.GTIDs.Clone(),
		State: state, Def: t, Looked: true,
	}
}

// end returns a version that holds only its position.
func (v *version) end() *version {
	return &version{Schema: v.Schema, Table: v.Table, GTID: v.GTID, Server: v.Server, File: v.File, Start: v.Start, End: v.End}
}
