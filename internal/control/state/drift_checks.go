package state

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/control/verify/policy"
)

// maxProducers bounds each saved list of other producers.
const maxProducers = 32

// deleteWindow is the period to which auto_repair.max_deletes applies.
const deleteWindow = 24 * time.Hour

// CheckedTable is the outcome of the automatic comparisons of one table.
type CheckedTable struct {
	SinkTable
	Topic   string    `json:"topic,omitempty"`
	Checked time.Time `json:"checked,omitzero"` // when the last full comparison began, or was given up
	Equal   time.Time `json:"equal,omitzero"`   // when it was last proven equal
	Rows    int64     `json:"rows,omitempty"`   // republished by all repairs
	Deletes int64     `json:"deletes,omitempty"`

	HasTopic bool      `json:"has_topic,omitempty"` // it existed then
	Absent   int64     `json:"absent,omitempty"`    // rows that had no message, and need none
	Others   OtherKeys `json:"others,omitzero"`

	Problem   string          `json:"problem,omitempty"`   // why the last attempt did not prove it equal
	Uncovered bool            `json:"uncovered,omitempty"` // it cannot be compared
	Obstacle  policy.Obstacle `json:"obstacle,omitempty"`  // why repairs do not make it equal
	Blocked   int64           `json:"blocked,omitempty"`   // the keys concerned
	Fix       string          `json:"fix,omitempty"`       // if the obstacle does not imply it
	Basis     string          `json:"basis,omitempty"`     // a hash of the settings that may remove the obstacle

	Covered     time.Time `json:"covered,omitzero"`       // every row was published at or after this time
	WasExcluded bool      `json:"was_excluded,omitempty"` // it has rows of an excluded table
	Unpublished bool      `json:"unpublished,omitempty"`  // the sink's patterns no longer select it

	Charged []DeleteCount `json:"charged,omitempty"` // the recent deletes that count against the limit
}

// Unblock removes the table's obstacle.
func (t *CheckedTable) Unblock() {
	t.Obstacle, t.Uncovered, t.Blocked, t.Fix, t.Basis = "", false, 0, "", ""
}

// OtherKeys counts the keys without a row whose last message is from another producer.
type OtherKeys struct {
	Keys int64 `json:"keys,omitempty"`

	// The remaining fields describe those that an operator may adopt.
	Adoptable int64      `json:"adoptable,omitempty"`
	Counted   time.Time  `json:"counted,omitzero"` // when that number last changed
	Producers []string   `json:"producers,omitempty"`
	Ends      [][2]int64 `json:"ends,omitempty"`    // the segment and offset at which the count ended, by partition
	Adopted   bool       `json:"adopted,omitempty"` // until the next repair ends
}

// AddProducer notes a producer of adoptable keys.
func (o *OtherKeys) AddProducer(name string) { o.Producers = withProducer(o.Producers, name) }

func withProducer(names []string, name string) []string {
	if len(names) >= maxProducers || len(name) > maxDetailBytes || slices.Contains(names, name) {
		return names
	}
	return append(slices.Clip(names), name)
}

// IsAdopted reports whether an adoption covers the message at a position.
func (o *OtherKeys) IsAdopted(partition int32, segment, offset int64) bool {
	return o.Adopted && int(partition) < len(o.Ends) && slices.Compare([]int64{segment, offset}, o.Ends[partition][:]) < 0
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

// Audit is what applies to the comparisons of all tables of a sink.
type Audit struct {
	Started time.Time `json:"started"` // of the current or last audit
	Running bool      `json:"running,omitempty"`

	Output    SettingsHash `json:"output,omitzero"`    // an earlier proof of equality is void
	Selection SettingsHash `json:"selection,omitzero"` // earlier messages do not show which rows belong in a topic

	Filled          string   `json:"filled,omitempty"`           // a hash of the tables and settings of a mirror's last complete fill
	ActiveProducers []string `json:"active_producers,omitempty"` // others that have written since the sink first started
}

// SettingsHash records since when some settings of a sink have been the same.
type SettingsHash struct {
	Hash  string    `json:"hash"`
	Since time.Time `json:"since,omitzero"` // zero if they never changed
}

// UnchangedSince reports whether the settings are known to have applied at a time.
func (s SettingsHash) UnchangedSince(at time.Time) bool { return s.Hash != "" && at.After(s.Since) }

// AddActiveProducers extends Audit.ActiveProducers.
func (l *DriftLog) AddActiveProducers(sink string, names []string) {
	for _, name := range names {
		if before := l.Audit(sink).ActiveProducers; len(withProducer(before, name)) > len(before) {
			l.EditAudit(sink, func(a *Audit) { a.ActiveProducers = withProducer(a.ActiveProducers, name) })
		}
	}
}

// Checked returns the most recently checked tables of a sink, in that order.
func (l *DriftLog) Checked(sink string) (all []CheckedTable) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.tables {
		if t.Sink == sink && (!t.Checked.IsZero() || t.Problem != "" || t.Rows+t.Deletes > 0) {
			all = append(all, *t)
		}
	}
	slices.SortFunc(all, func(a, b CheckedTable) int {
		return cmp.Or(a.Checked.Compare(b.Checked), cmp.Compare(a.Table, b.Table))
	})
	return all[max(0, len(all)-maxCheckedTables):]
}

// entry returns the entry of a table, which it adds if necessary.
func (l *DriftLog) entry(name SinkTable) *CheckedTable {
	if l.tables == nil {
		l.tables = map[SinkTable]*CheckedTable{}
	}
	if l.tables[name] == nil {
		l.tables[name] = &CheckedTable{SinkTable: name}
	}
	return l.tables[name]
}

// Check changes the entry of a table.
func (l *DriftLog) Check(name SinkTable, edit func(*CheckedTable)) {
	l.Note(name, edit)
	l.update(func(*driftState) bool { return true })
}

// Note is like Check for a change that a crash may lose. It does not make Save write.
func (l *DriftLog) Note(name SinkTable, edit func(*CheckedTable)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.entry(name)
	edit(t)
	t.Problem, l.noted = shorten(t.Problem), cmp.Or(l.noted, time.Now())
}

// Flush is like Save, and includes notes. The more tables there are, the longer those wait.
func (l *DriftLog) Flush(ctx context.Context) error {
	l.update(func(*driftState) bool {
		return !l.noted.IsZero() && time.Since(l.noted) > time.Duration(min(len(l.tables), maxCheckedTables))*10*time.Millisecond
	})
	return l.Save(ctx)
}

// SaveNotes is like Flush, but no note waits.
func (l *DriftLog) SaveNotes(ctx context.Context) error {
	l.update(func(*driftState) bool { return !l.noted.IsZero() })
	return l.Save(ctx)
}

// guards reports whether forgetting the entry would allow more than it does.
func (t *CheckedTable) guards() bool { return t.WasExcluded || t.RecentDeletes() > 0 }

// tablesToSave returns the entries that fit the document, the most important first.
func (l *DriftLog) tablesToSave() (saved []CheckedTable) {
	rank := func(t *CheckedTable) int {
		switch {
		case t.guards():
			return 0
		case t.Obstacle != "" || t.Unpublished:
			return 1
		}
		return 2
	}
	// Names break ties, so that the store finds most of the text unchanged.
	order := func(a, b *CheckedTable) int {
		if c := cmp.Or(rank(a)-rank(b), b.Checked.Compare(a.Checked)); c != 0 {
			return c
		}
		return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(a.Table, b.Table), cmp.Compare(a.Sink, b.Sink))
	}
	bytes := 0
	for _, t := range slices.SortedFunc(maps.Values(l.tables), order) {
		text, _ := json.Marshal(t) // plain data
		if bytes += len(text); !t.guards() && (bytes > maxCheckedBytes || len(saved) >= maxCheckedTables) {
			break
		}
		saved = append(saved, *t)
	}
	return saved
}

// Audit returns the progress of a sink's audits. It is zero before the first.
func (l *DriftLog) Audit(sink string) Audit {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.Audits[sink]
}

// EditAudit changes what Audit returns.
func (l *DriftLog) EditAudit(sink string, edit func(*Audit)) {
	l.update(func(s *driftState) bool {
		if s.Audits == nil {
			s.Audits = map[string]Audit{}
		}
		a := s.Audits[sink]
		edit(&a)
		s.Audits[sink] = a
		return true
	})
}
