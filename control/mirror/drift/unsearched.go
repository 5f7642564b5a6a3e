package drift

import "time"

// unsearchedPause separates the scans for [Unsearched], which each delete in a topic can repeat.
const unsearchedPause = time.Hour

// UnsearchedFix lets a table be searched.
const UnsearchedFix = "add an index on the columns of the message key, with the same types in all tables of the topic"

// Unsearched says that another table of its topic has deleted keys which no index of this table
// can find. Rows that have moved here under those keys have lost their messages.
type Unsearched struct{ Table SinkTable }

func (in Unsearched) apply(c *change) {
	e := c.edit(in.Table, Unchanged)
	if e.Unsearched.IsZero() { // a loaded timestamp stands for any up to the load
		c.save(SaveNow)
	}
	e.Unsearched = c.now
}

// scansForMovedRows is false after a failed verify, because the topic may be the last good copy.
func (t *Table) scansForMovedRows(s Settings) bool {
	return s.AutoRepair && !t.Unsearched.IsZero() && !t.Incomparable() && t.Void.Reason != voidVerify
}
