package encode

import (
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
)

// If tables share a topic and its keys, the delete of a row that has moved to another of them also
// removes its new message. So such deletes are reported like those of a cascade's parents, and
// a repair looks their keys up.

// Merges knows which tables share keys. It is safe for concurrent use.
type Merges interface {
	// NoteTable is called before the first rows of a table.
	NoteTable(t *event.Table, topic string)
	// SharesKeys reports whether other tables of the topic can have the same message keys.
	SharesKeys(t *event.Table, topic string) bool
}

// deletedKeys collects the shared keys that one event deletes.
type deletedKeys struct {
	asked, shared bool
	values        []string // as in foreignkey.Change
	hasNull       bool     // no lookup finds that key
}

func (x *Writer) noteDelete(r *event.Row, p *plan) {
	d := &x.deleted
	if !d.asked {
		d.asked = true
		merges := x.encoding.planner.merges
		isRepair := r.Event.Snapshot() != nil // its comparison has looked at the other tables
		d.shared = merges != nil && !isRepair && len(p.key) > 0 && merges.SharesKeys(p.table, p.to.topic)
	}
	if !d.shared {
		return
	}
	for _, i := range p.key {
		d.hasNull = d.hasNull || r.Before[i].IsNull()
		d.values = append(d.values, string(r.Before[i].Raw()))
	}
}

// reportDeletes ends an event, and returns whether it had anything to report.
func (x *Writer) reportDeletes(p *plan) bool {
	deleted := x.deleted
	x.deleted = deletedKeys{}
	if !deleted.shared {
		return false
	}
	table := p.table.Ref().Folded()
	change := foreignkey.Change{Key: &foreignkey.Key{Child: table, Parent: table}, Deleted: true, Old: deleted.values}
	for _, i := range p.key {
		c := &p.table.Columns[i]
		change.Key.Columns = append(change.Key.Columns, strings.ToLower(c.Name))
		change.Types = append(change.Types, foreignkey.Type{Code: c.Type, Meta: c.Meta})
	}
	change.Key.ParentColumns = change.Key.Columns
	d := event.Drift{Schema: table.Schema, Table: table.Table, Caseless: p.table.Caseless, Cause: event.DriftCascade, RepairOnly: true,
		Detail: "deleted rows may have moved to another table of the topic"}
	if !deleted.hasNull {
		d.Parents = &foreignkey.Trigger{Changes: []foreignkey.Change{change}}
	}
	x.encoding.omissions.Report(d)
	return true
}
