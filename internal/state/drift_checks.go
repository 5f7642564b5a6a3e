package state

import (
	"slices"
	"time"
)

// deleteWindow is the period to which auto_repair.max_deletes applies.
const deleteWindow = 24 * time.Hour

// CheckedTable is the outcome of the automatic comparisons of one table.
type CheckedTable struct {
	SinkTable
	Checked time.Time `json:"checked,omitzero"` // when the last comparison began or failed
	Equal   time.Time `json:"equal,omitzero"`   // when it was last proven equal
	Rows    int64     `json:"rows,omitempty"`   // republished by all repairs
	Deletes int64     `json:"deletes,omitempty"`

	Problem   string `json:"problem,omitempty"`   // why the last attempt did not prove it equal
	Uncovered bool   `json:"uncovered,omitempty"` // Problem is permanent

	Charged []DeleteCount `json:"charged,omitempty"` // the recent deletes that count against the limit
}

// DeleteCount is the deletes of up to one hour.
type DeleteCount struct {
	Until time.Time `json:"until"`
	Keys  int64     `json:"keys"`
}

// RecentDeletes returns the keys that count against the limit now.
func (t *CheckedTable) RecentDeletes() (keys int64) {
	for _, c := range t.Charged {
		if time.Since(c.Until) < deleteWindow {
			keys += c.Keys
		}
	}
	return keys
}

// Charge counts deletes against the limit.
func (t *CheckedTable) Charge(keys int64) {
	c := DeleteCount{time.Now().UTC(), keys}
	t.Charged = slices.DeleteFunc(slices.Clone(t.Charged), func(old DeleteCount) bool { return time.Since(old.Until) >= deleteWindow })
	if last := len(t.Charged) - 1; last >= 0 && t.Charged[last].Until.Truncate(time.Hour).Equal(c.Until.Truncate(time.Hour)) {
		c.Keys += t.Charged[last].Keys
		t.Charged = t.Charged[:last]
	}
	t.Charged = append(t.Charged, c)
}

// Audit is the progress of a sink's comparisons of all tables.
type Audit struct {
	Started time.Time `json:"started"` // of the current or last one
	Running bool      `json:"running,omitempty"`
}

// Checked returns the checked tables of a sink.
func (l *DriftLog) Checked(sink string) []CheckedTable {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.state.Tables), func(t CheckedTable) bool { return t.Sink != sink })
}

// uncovered reports whether the attempt to repair a record found that its table cannot be compared.
func (l *DriftLog) uncovered(r *DriftRecord) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.state.Tables { // runs for each record of a status report, so it copies nothing
		if t := &l.state.Tables[i]; t.Uncovered && t.SinkTable == r.SinkTable {
			return !t.Checked.Before(r.Since)
		}
	}
	return false
}

// Check changes the entry of a table, which it adds if necessary, and returns it.
func (l *DriftLog) Check(name SinkTable, edit func(*CheckedTable)) CheckedTable {
	t := CheckedTable{SinkTable: name}
	l.update(func(s *driftState) bool {
		i := slices.IndexFunc(s.Tables, func(other CheckedTable) bool { return other.SinkTable == name })
		if i >= 0 {
			t = s.Tables[i]
		} else if len(s.Tables) >= maxCheckedTables { // forgetting deletes would lift their limit
			i = slices.IndexFunc(s.Tables, func(other CheckedTable) bool { return other.RecentDeletes() == 0 })
		}
		if i >= 0 {
			s.Tables = slices.Delete(s.Tables, i, i+1)
		}
		edit(&t)
		t.Problem = shorten(t.Problem)
		s.Tables = append(s.Tables, t)
		return true
	})
	return t
}

// Audit returns the progress of a sink's audits. It is zero before the first.
func (l *DriftLog) Audit(sink string) Audit {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.Audits[sink]
}

// SetAudit records the progress of a sink's audits.
func (l *DriftLog) SetAudit(sink string, a Audit) {
	l.update(func(s *driftState) bool {
		if s.Audits == nil {
			s.Audits = map[string]Audit{}
		}
		s.Audits[sink] = a
		return true
	})
}
