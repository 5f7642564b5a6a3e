package config

import (
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// checkTableLists rejects the lists of a destination that select more than they seem to.
// It needs them as they were written, before a URL or a mirror adds patterns.
func (r *report) checkTableLists(key string, d *Destination) {
	r.checkTableList(key+".tables", &d.Tables, "the URL's database, or else all databases")
	r.checkTableList(key+".snapshot.tables", &d.Snapshot.Tables, "all captured tables")
	for i := range d.Sinks {
		r.checkTableList(indexKey(key+".sinks", i)+".tables", &d.Sinks[i].Tables, "all captured tables")
	}
}

// checkTableList checks one list. without says what the absent key selects.
func (r *report) checkTableList(key string, list *[]string, without string) {
	patterns := tablefilter.AsWritten(*list)
	empty := patterns != nil && len(patterns) == 0
	if empty || r.blank[key] {
		r.refuse(key, "the list is empty").withFixf("list the tables, or remove the key to select %s", without)
	}
	if index, err := undoneExclusion(patterns, tablefilter.Everywhere); err != nil {
		r.refuse(indexKey(key, index), "the exclusion has no effect: %v", err)
		if r.forCheck { // it continues with the order of the fix
			_, *list = tablefilter.Undone(patterns, tablefilter.Everywhere)
		}
	}
	for i, p := range patterns {
		p = strings.TrimSpace(p)
		if strings.HasPrefix(p, "!") && strayCharacters.MatchString(p) {
			r.refuse(indexKey(key, i), `spaces, quotes, backticks, commas and %% in %q count as part of the name, so it would exclude nothing`, p).
				withFix(`write "!schema.table", with * as the wildcard, and ? for such a character`)
		}
	}
}

// undoneExclusion describes the first exclusion that a later pattern undoes, with a fix for all.
// The error is nil if there is none.
func undoneExclusion(patterns []string, extent tablefilter.Extent) (index int, err error) {
	undone, corrected := tablefilter.Undone(patterns, extent)
	if len(undone) == 0 {
		return 0, nil
	}
	for i, p := range corrected {
		corrected[i] = strconv.Quote(p)
	}
	first := undone[0]
	return first.Exclusion, errcode.Errorf("the last match wins, so %q selects tables that %q should exclude", patterns[first.By], patterns[first.Exclusion]).
		WithFixf("write tables: [%s]", strings.Join(corrected, ", "))
}
