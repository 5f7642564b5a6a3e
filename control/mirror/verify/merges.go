package verify

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	// SampledTables stand for all tables of a topic, which may have thousands.
	SampledTables = 8
	// maxMergeEntries bounds the memory of Merges while tables keep coming and going (I9).
	maxMergeEntries = 200_000
)

// Merges knows which tables of a running sink can have each other's message keys. It is safe for concurrent use.
type Merges struct {
	Sink         string
	Drift        *state.DriftLog
	NewPreviewer func() (*encode.Previewer, error)

	mu       sync.Mutex
	listed   time.Time
	samples  map[string][]tablename.Name // by topic
	verdicts map[mergeQuestion]bool
}

type mergeQuestion struct {
	table   tablename.Name
	samples int
}

// NoteTable implements encode.Merges. It covers the tables that are not listed yet.
func (m *Merges) NoteTable(t *event.Table, topic string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.followListing(t.Caseless)
	m.add(topic, t.Ref().Folded())
}

// SharesKeys implements encode.Merges. It is false for a table that cannot be repaired.
func (m *Merges) SharesKeys(t *event.Table, topic string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.followListing(t.Caseless)
	samples := m.samples[topic]
	if len(samples) < 2 {
		return false
	}
	q := mergeQuestion{t.Ref().Folded(), len(samples)}
	if _, known := m.verdicts[q]; !known {
		previewer, err := m.NewPreviewer()
		m.verdicts[q] = err != nil || slices.ContainsFunc(samples, func(other tablename.Name) bool {
			name := tablename.Ref{Name: other}
			return other != q.table && KeysIgnoreName(context.Background(), previewer, t, name) // that does no I/O
		})
	}
	return m.verdicts[q] && !m.Drift.Of(drift.TableOf(m.Sink, t.TableName()), "").Incomparable()
}

func (m *Merges) followListing(caseless bool) {
	known := m.samples != nil
	tables, listed := m.Drift.Routes(m.Sink, known)
	if known && listed.Equal(m.listed) {
		return
	}
	if !known || len(m.samples)+len(m.verdicts) > maxMergeEntries {
		m.samples = map[string][]tablename.Name{}
		m.verdicts = map[mergeQuestion]bool{}
	}
	m.listed = listed
	for _, t := range tables {
		m.add(t.Topic, t.TableName().Fold(caseless))
	}
}

func (m *Merges) add(topic string, name tablename.Name) {
	if samples := m.samples[topic]; len(samples) < SampledTables && !slices.Contains(samples, name) {
		m.samples[topic] = append(samples, name)
	}
}
