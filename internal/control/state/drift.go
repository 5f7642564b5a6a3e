package state

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/meta"
)

// DriftDocument holds a destination's drift records and the results of its
// comparisons. It exists only while there are any.
const DriftDocument = "drift"

const driftVersion = 1

// Limits that keep the document within a znode (I9).
const (
	maxDriftRecords     = 1000 // further tables share a record for all tables
	maxCheckedTables    = 1500
	maxCheckedBytes     = 400 << 10
	maxTopicsBytes      = 16 << 10
	maxDetailBytes      = 200
	maxDefinitionBytes  = 64 << 10 // half of a repair request
	maxDefinitionsBytes = 192 << 10
)

// SinkTable names a table of a sink. An empty Table stands for all of Schema, and an
// empty Schema for all tables.
type SinkTable struct {
	Sink   string `json:"sink"`
	Schema string `json:"schema,omitempty"`
	Table  string `json:"table,omitempty"`
}

// Name returns schema.table, with * for all.
func (t SinkTable) Name() string {
	return cmp.Or(t.Schema, "*") + "." + cmp.Or(t.Table, "*")
}

// Pattern returns the table pattern that selects t.
func (t SinkTable) Pattern() string {
	switch {
	case t.Schema == "":
		return "*.*"
	case t.Table == "":
		return tablefilter.Literal(t.Schema, "") + "*"
	}
	return tablefilter.Literal(t.Schema, t.Table)
}

// DriftRecord says that a table's messages may not match its rows, for one cause.
type DriftRecord struct {
	SinkTable
	Cause  event.DriftCause `json:"cause"`
	Detail string           `json:"detail,omitempty"` // of a recent event
	Since  time.Time        `json:"since"`            // no unresolved event was read before

	// Last is when the latest event was read. It is not saved, so that only the first
	// event costs a write. A loaded record may stand for events up to the load.
	Last time.Time `json:"-"`

	// Scan is when the latest reason for a full comparison arose, or zero. A cascade whose
	// parent keys are kept is none. They are not saved, so a loaded record has a reason.
	Scan  time.Time `json:"-"`
	keyed bool      // in an argument of Record: the event is no such reason

	// Compared says that repairs have done what they can about the events. The record
	// remains because the table still differs.
	Compared bool `json:"compared,omitempty"`

	Definition string   `json:"definition,omitempty"` // see event.Drift
	Topics     string   `json:"topics,omitempty"`     // limits a record for all tables; separated by spaces
	Columns    []string `json:"columns,omitempty"`    // see event.Drift

	Requested bool  `json:"requested,omitempty"` // an operator asked for a repair, so it needs no auto_repair
	Waiting   int64 `json:"waiting,omitempty"`   // deletes that need approval
	Approved  bool  `json:"approved,omitempty"`  // they have it
}

// NeedsScan reports whether the record waits for a full comparison.
func (r *DriftRecord) NeedsScan() bool { return !r.Scan.IsZero() }

type driftState struct {
	Version int              `json:"version"`
	Records []DriftRecord    `json:"records,omitempty"`
	Tables  []CheckedTable   `json:"tables,omitempty"` // only while loading and saving; see DriftLog.tables
	Audits  map[string]Audit `json:"audits,omitempty"` // by sink
}

// DriftLog is the content of DriftDocument. It is safe for concurrent use. Changes
// are durable after Save.
type DriftLog struct {
	store       meta.Documents
	destination string
	saving      sync.Mutex
	unsaved     atomic.Bool // cleared only after a successful write

	tablesVersion atomic.Int64
	statements    atomic.Int64

	mu      sync.Mutex
	state   driftState
	tables  map[SinkTable]*CheckedTable
	listed  map[string][]ListedTable // by sink; not saved
	changes int64
	noted   time.Time // of the oldest change that can wait; see Note
}

// LoadDrift reads a destination's drift. It discards a corrupt document, because
// drift reports must not stop a pipeline, and returns meta.ErrDamaged with the log.
func LoadDrift(ctx context.Context, store meta.Documents, destination string) (*DriftLog, error) {
	l := &DriftLog{store: store, destination: destination}
	err := loadJSON(ctx, store, destination, DriftDocument, &l.state)
	if err == nil && l.state.Version > driftVersion {
		err = fmt.Errorf("document %s of destination %s has version %d: %w", DriftDocument, destination, l.state.Version, meta.ErrDamaged)
	}
	if errors.Is(err, meta.ErrDamaged) {
		l.state = driftState{}
	}
	for _, t := range l.state.Tables {
		if t.Uncovered {
			t.Obstacle = NotComparable // release 0.3 saved none
		}
		*l.entry(t.SinkTable) = t
	}
	for i := range l.state.Records {
		r := &l.state.Records[i]
		if r.Last = time.Now(); !r.Compared || l.entry(r.SinkTable).Obstacle == "" {
			r.Scan = r.Last
		}
	}
	l.state.Tables = nil
	return l, err
}

// update applies a change that reports whether it needs saving.
func (l *DriftLog) update(change func(*driftState) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if change(&l.state) {
		l.changes++
		l.unsaved.Store(true)
	}
}

// Save writes the log if it has changed.
func (l *DriftLog) Save(ctx context.Context) (err error) {
	if !l.unsaved.Load() {
		return nil
	}
	l.saving.Lock()
	defer l.saving.Unlock()
	l.mu.Lock()
	var data []byte
	changes, s := l.changes, l.state
	s.Tables, l.noted = l.tablesToSave(), time.Time{}
	if s.Version = driftVersion; len(s.Records)+len(s.Tables)+len(s.Audits) > 0 {
		data, err = json.Marshal(s)
	}
	l.mu.Unlock()
	if err == nil && l.unsaved.Load() {
		err = l.store.SaveDocument(ctx, l.destination, DriftDocument, data)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && changes == l.changes {
		l.unsaved.Store(false)
	}
	return err
}

// Record notes an event, and returns the record if it is new. r.Last is the event's time,
// or zero for now.
func (l *DriftLog) Record(r DriftRecord) (added *DriftRecord) {
	r.Detail = shorten(r.Detail)
	l.update(func(s *driftState) bool {
		find := func() int {
			return slices.IndexFunc(s.Records, func(other DriftRecord) bool { return other.SinkTable == r.SinkTable && other.Cause == r.Cause })
		}
		i := find()
		if i < 0 && len(s.Records) >= maxDriftRecords {
			r.Schema, r.Table = "", ""
			i = find()
		}
		if r.Definition != "" && (r.Table == "" || !s.hasRoomFor(r.Definition)) {
			r.Definition = ""
		}
		r.Last = cmp.Or(r.Last, time.Now())
		// Only a full comparison can prove a table equal, so each gets one.
		if t := l.tables[r.SinkTable]; !r.keyed || r.Table == "" || i < 0 && (t == nil || t.Checked.IsZero()) {
			r.Scan = r.Last
		}
		if i >= 0 {
			return s.Records[i].merge(&r)
		}
		r.Since = r.Last.UTC()
		s.Records, added = append(s.Records, r), new(r)
		return true
	})
	return added
}

// merge adds a later event, and reports whether that needs saving.
func (r *DriftRecord) merge(e *DriftRecord) (changed bool) {
	changed = r.Compared || e.Requested && !r.Requested || e.Definition != "" && e.Definition != r.Definition
	switch {
	case r.Topics == "" || slices.Contains(strings.Fields(r.Topics), e.Topics):
	case e.Topics == "" || len(r.Topics) >= maxTopicsBytes:
		r.Topics, changed = "", true
	default:
		r.Topics, changed = r.Topics+" "+e.Topics, true
	}
	for _, column := range e.Columns {
		if !slices.Contains(r.Columns, column) {
			r.Columns, changed = append(slices.Clip(r.Columns), column), true
		}
	}
	if e.Last.After(r.Last) {
		r.Last, r.Detail = e.Last, e.Detail
	}
	if e.Scan.After(r.Scan) {
		r.Scan = e.Scan
	}
	r.Definition, r.Requested, r.Compared = cmp.Or(e.Definition, r.Definition), r.Requested || e.Requested, false
	return changed
}

func (s *driftState) hasRoomFor(definition string) bool {
	total := len(definition)
	for i := range s.Records {
		total += len(s.Records[i].Definition)
	}
	return len(definition) <= maxDefinitionBytes && total <= maxDefinitionsBytes
}

func shorten(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxDetailBytes)], "")
}

// Records returns the records of a sink, or for "" of all, oldest first.
func (l *DriftLog) Records(sink string) []DriftRecord {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.state.Records), func(r DriftRecord) bool { return sink != "" && r.Sink != sink })
}

// Resolve clears the events of the selected records that were read up to a time. A
// record with later events remains.
func (l *DriftLog) Resolve(selected func(*DriftRecord) bool, upTo time.Time) {
	l.update(func(s *driftState) (changed bool) {
		kept := s.Records[:0]
		for _, r := range s.Records {
			if selected(&r) && !r.Since.After(upTo) {
				if changed = true; !r.Last.After(upTo) {
					continue
				}
				r.Since, r.Waiting, r.Approved = upTo.UTC(), 0, false
				if !r.Scan.After(upTo) {
					r.Scan = time.Time{}
				}
			}
			kept = append(kept, r)
		}
		s.Records = kept
		return changed
	})
}

// ResolveKeys clears a table's cascades up to a time, after their parent keys were repaired.
// The record remains while the table needs a full comparison, or still differs.
func (l *DriftLog) ResolveKeys(table SinkTable, upTo time.Time) {
	repaired := func(r *DriftRecord) bool {
		return r.SinkTable == table && r.Cause == event.DriftCascade && !r.NeedsScan()
	}
	l.Resolve(func(r *DriftRecord) bool { return repaired(r) && l.entry(table).Obstacle == "" }, upTo)
	l.Edit(func(r *DriftRecord) bool { return repaired(r) && !r.Last.After(upTo) }, func(r *DriftRecord) { r.Compared = true })
}

// RequireScan asks for a full comparison of a table that has records.
func (l *DriftLog) RequireScan(table SinkTable) {
	l.Edit(func(r *DriftRecord) bool { return r.SinkTable == table }, func(r *DriftRecord) {
		r.Scan = time.Now()
		// A removal that was dealt with must not exempt later deletes from their limit.
		r.Compared = r.Compared && !r.Approved && (r.Cause == event.DriftTruncate || r.Cause == event.DriftPartitionDrop)
	})
}

// Edit changes the selected records.
func (l *DriftLog) Edit(selected func(*DriftRecord) bool, edit func(*DriftRecord)) {
	l.update(func(s *driftState) (changed bool) {
		for i := range s.Records {
			if r := &s.Records[i]; selected(r) {
				edit(r)
				changed = true
			}
		}
		return changed
	})
}

// Forget deletes all that is known about a sink.
func (l *DriftLog) Forget(sink string) {
	l.update(func(s *driftState) bool {
		before := len(s.Records) + len(l.tables) + len(s.Audits)
		s.Records = slices.DeleteFunc(s.Records, func(r DriftRecord) bool { return r.Sink == sink })
		maps.DeleteFunc(l.tables, func(t SinkTable, _ *CheckedTable) bool { return t.Sink == sink })
		delete(s.Audits, sink)
		delete(l.listed, sink)
		return len(s.Records)+len(l.tables)+len(s.Audits) < before
	})
}
