package state

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/event"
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

// DriftRecord says that a table's messages may not match its rows, for one cause.
type DriftRecord struct {
	SinkTable
	Cause  event.DriftCause `json:"cause"`
	Detail string           `json:"detail,omitempty"` // of a recent event
	Since  time.Time        `json:"since"`            // no unresolved event was read before

	// Last is when the latest event was read. It is not saved, so that only the first
	// event costs a write. A loaded record may stand for events up to the load.
	Last time.Time `json:"-"`

	Definition string `json:"definition,omitempty"` // see event.Drift
	Topics     string `json:"topics,omitempty"`     // those that were recreated, separated by spaces

	Requested bool  `json:"requested,omitempty"` // an operator asked for a repair, so it needs no auto_repair
	Waiting   int64 `json:"waiting,omitempty"`   // deletes that need approval
	Approved  bool  `json:"approved,omitempty"`  // they have it
}

// TopicRecreated reports whether one of the records says that a topic lost its messages.
func TopicRecreated(records []DriftRecord, topic string) bool {
	return slices.ContainsFunc(records, func(r DriftRecord) bool { return slices.Contains(strings.Fields(r.Topics), topic) })
}

type driftState struct {
	Version int              `json:"version"`
	Records []DriftRecord    `json:"records,omitempty"`
	Tables  []CheckedTable   `json:"tables,omitempty"` // least recently checked first
	Audits  map[string]Audit `json:"audits,omitempty"` // by sink
}

// DriftLog is the content of DriftDocument. It is safe for concurrent use. Changes
// are durable after Save.
type DriftLog struct {
	store       meta.Documents
	destination string
	saving      sync.Mutex
	unsaved     atomic.Bool // cleared only after a successful write

	mu      sync.Mutex
	state   driftState
	changes int64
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
	for i := range l.state.Records {
		l.state.Records[i].Last = time.Now()
	}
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
	changes, s := l.changes, &l.state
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

// Record notes an event, and returns the record if it is new. Of r, it uses the
// table, Cause, Detail, Definition, Topics and Requested.
func (l *DriftLog) Record(r DriftRecord) (added *DriftRecord) {
	r.Detail = shorten(r.Detail)
	l.update(func(s *driftState) bool {
		find := func() int {
			return slices.IndexFunc(s.Records, func(other DriftRecord) bool { return other.SinkTable == r.SinkTable && other.Cause == r.Cause })
		}
		i, now := find(), time.Now()
		if i < 0 && len(s.Records) >= maxDriftRecords {
			r.Schema, r.Table = "", ""
			i = find()
		}
		if r.Definition != "" && (r.Table == "" || !s.hasRoomFor(r.Definition)) {
			r.Definition = ""
		}
		if i < 0 {
			added = &DriftRecord{SinkTable: r.SinkTable, Cause: r.Cause, Detail: r.Detail, Definition: r.Definition, Topics: r.Topics, Since: now.UTC(), Last: now, Requested: r.Requested}
			s.Records = append(s.Records, *added)
			return true
		}
		old := &s.Records[i]
		changed := r.Requested && !old.Requested || r.Definition != "" && r.Definition != old.Definition
		if r.Topics != "" && !slices.Contains(strings.Fields(old.Topics), r.Topics) && len(old.Topics) < maxTopicsBytes {
			old.Topics, changed = strings.TrimSpace(old.Topics+" "+r.Topics), true
		}
		old.Definition = cmp.Or(r.Definition, old.Definition)
		old.Detail, old.Last, old.Requested = r.Detail, now, old.Requested || r.Requested
		return changed
	})
	return added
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
			}
			kept = append(kept, r)
		}
		s.Records = kept
		return changed
	})
}

// Edit changes the selected records.
func (l *DriftLog) Edit(selected func(*DriftRecord) bool, edit func(*DriftRecord)) {
	l.update(func(s *driftState) (changed bool) {
		for i := range s.Records {
			if r, before := &s.Records[i], s.Records[i]; selected(r) {
				edit(r)
				changed = changed || *r != before
			}
		}
		return changed
	})
}

// Forget deletes all that is known about a sink.
func (l *DriftLog) Forget(sink string) {
	l.update(func(s *driftState) bool {
		before := len(s.Records) + len(s.Tables) + len(s.Audits)
		s.Records = slices.DeleteFunc(s.Records, func(r DriftRecord) bool { return r.Sink == sink })
		s.Tables = slices.DeleteFunc(s.Tables, func(t CheckedTable) bool { return t.Sink == sink })
		delete(s.Audits, sink)
		return len(s.Records)+len(s.Tables)+len(s.Audits) < before
	})
}
