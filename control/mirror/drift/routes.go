package drift

import "time"

// Routes returns the tables of a sink with their topics, and the timestamp of their listing. Before the
// first listing it returns those that were compared, unless the caller has them already.
func (l *Ledger) Routes(sink string, hasCompared bool) (tables []ListedTable, listed time.Time) {
	if listing, running := l.listed[sink]; running || hasCompared {
		return listing.tables, listing.began
	}
	for name, e := range l.entries {
		if name.Sink == sink && e.Topic != "" && e.Dropped.IsZero() && !e.Unpublished {
			tables = append(tables, ListedTable{SinkTable: name, Topic: e.Topic})
		}
	}
	return tables, time.Time{}
}
