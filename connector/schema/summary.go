package schema

import (
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Summary describes a table's history for display.
type Summary struct {
	Name     tablename.Name
	Versions int       // in addition to the information_schema baseline
	State    ddl.State // of the newest
	Columns  int
	Passed   bool // rows are skipped because they could not be decoded
}

// Tables returns the known tables sorted by name, and the position up to which
// statements were processed.
func (h *History) Tables() (list []Summary, at, read event.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := map[tablename.Name]*Summary{}
	for n, t := range h.defs.base {
		all[n] = &Summary{Name: n, State: ddl.Known, Columns: len(t.Columns)}
		if t == tablepool.Omitted {
			all[n].State = ddl.Unknown
		}
	}
	for n, l := range h.defs.lists {
		s := &Summary{Name: n, Versions: len(l), State: l[len(l)-1].State}
		if d := l[len(l)-1].Def; d != nil {
			s.Columns = len(d.Columns)
		}
		all[n] = s
	}
	for n, l := range h.skips {
		if all[n] == nil {
			all[n] = &Summary{Name: n, State: ddl.Unknown}
		}
		all[n].Passed = slices.ContainsFunc(l, (*decision).open)
	}
	for _, n := range slices.SortedFunc(maps.Keys(all), tablename.Compare) {
		if n.Table != "" {
			list = append(list, *all[n])
		}
	}
	return list, h.defs.at, h.defs.read
}
