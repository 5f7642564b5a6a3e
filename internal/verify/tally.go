package verify

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/factory"
)

// tally is what a comparison has learned about a table.
type tally struct {
	coverage
	rows, equal int64
	buckets     map[bucketID]*bucket

	keyNames    uint32                 // as in the entries of its rows; 0 if it has none
	columnSince map[uint32]int64       // if NULLs are omitted: the first sequence with each column
	truncations [phaseLater + 1]*entry // the last TRUNCATE message of each phase
	sharesKeys  bool                   // several rows have one message key
	unsettled   bool                   // some keys need a second scan
}

// bucketID names keys with the same verdict. Rows without a message are kept by
// partition, because each partition has its own evidence about retention.
type bucketID struct {
	verdict   verdict
	partition int32
}

type bucket struct {
	keys     int64
	examples []Example
	firstRow uint64  // the lowest index of its rows
	repairs  Repairs // its records in Verifier.repairs
	planned  bool    // those are to be sent
}

func newTally() tally {
	return tally{buckets: map[bucketID]*bucket{}, columnSince: map[uint32]int64{},
		coverage: coverage{lastSequence: map[int]int64{}, firstRow: map[snapshotPartition]uint64{}}}
}

// count records the verdict for a key.
func (c *comparison) count(h *history, v verdict) error {
	t, id := h.table, bucketID{verdict: v}
	if h.row != nil {
		if t.rows++; v == equal {
			t.equal++
		}
	}
	switch v {
	case equal:
		return nil
	case noMessage:
		id.partition = h.row.partition
	case outdatedKey, movedKey:
		return c.countStored(h, h.latest(), v)
	}
	subject := cmp.Or(h.row, h.latest())
	b := t.addKey(id, subject)
	if len(b.examples) < c.opts.Examples && !subject.is(flagProtected) {
		example := Example{Key: printable(string(subject.label))}
		c.judge(h, h.latest(), &example.Columns)
		b.examples = append(b.examples, example)
	}
	switch {
	case !c.opts.Repair:
		return nil
	case h.row != nil && (v.differs() || c.opts.repairsUnknown(v)):
		b.repairs.Rows++
		h.resent = v.differs() && v != noMessage
		return c.proposeRepair(t, id, stepRow, subject, subject.image)
	case v == noRow && c.opts.DeleteExtra:
		b.repairs.Deletes++
		return c.proposeRepair(t, id, stepDelete, subject, subject.image)
	}
	return nil
}

func (t *tally) addKey(id bucketID, e *entry) *bucket {
	b := t.buckets[id]
	if b == nil {
		b = &bucket{firstRow: e.index}
		t.buckets[id] = b
	}
	b.keys, b.firstRow = b.keys+1, min(b.firstRow, e.index)
	return b
}

// countStored records a message that needs a tombstone. A database may map its key and
// the row's current one to the same row, so a repair republishes the row afterwards.
func (c *comparison) countStored(h *history, m *entry, v verdict) error {
	if m.is(flagProtected) {
		v = protectedKey
	}
	t, id := h.table, bucketID{verdict: v}
	b := t.addKey(id, m)
	if len(b.examples) < c.opts.Examples && v != protectedKey {
		b.examples = append(b.examples, Example{Key: printable(string(m.label))})
	}
	if !c.opts.Repair || len(m.stored) == 0 || c.opts.Unattended && (v != outdatedKey || !factory.DeletesKeys(c.sink)) {
		return nil
	}
	b.repairs.Deletes++
	if err := c.proposeRepair(t, id, stepTombstone, m, m.stored); err != nil || h.row == nil || h.resent {
		return err
	}
	b.repairs.Rows++
	h.resent = true
	return c.proposeRepair(t, id, stepRow, h.row, h.row.image)
}

// printable keeps other producers' keys from controlling the terminal.
func printable(key string) string {
	if !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl) {
		return strconv.Quote(key)
	}
	return key
}

// summarize turns a table's tally into its result.
func (c *comparison) summarize(t *table) {
	r := &t.result
	*r = Result{name: r.name, Destination: r.Destination, Sink: r.Sink, Table: r.Table, Topic: r.Topic, Repaired: r.Repaired, Scanned: c.scanned}
	if t.sharesKeys {
		r.Err = errcode.VerifyNotComparable.New("several rows have the same message key; fix: choose unique key_columns, or set unique_keys: true on a route that merges tables")
		return
	}
	r.Rows, r.Equal = t.rows, t.equal
	var findings [verdicts]Finding
	for id, b := range t.buckets {
		v := id.verdict
		if v == noMessage {
			v = c.explainAbsence(t, id.partition, b.firstRow)
		}
		findings[v].Count += b.keys
		findings[v].Examples, b.examples = append(findings[v].Examples, b.examples...), nil
		if b.planned = v.differs() || c.opts.repairsUnknown(v); b.planned {
			r.Plan.Rows += b.repairs.Rows
			r.Plan.Deletes += b.repairs.Deletes
		}
		if v == movedKey || v == otherKeyFields && len(c.partitions) > 1 {
			r.Risky += b.repairs.Deletes
		}
		r.Snapshot = r.Snapshot || v == otherKeyFields && b.repairs.Deletes > 0 // the rows of those keys are unknown
	}
	for i := range verdicts {
		v := (noMessage + i) % verdicts // differences come first
		f, d := findings[v], descriptions[v]
		if f.Count == 0 {
			continue
		}
		slices.SortFunc(f.Examples, func(a, b Example) int { return cmp.Or(len(a.Key)-len(b.Key), strings.Compare(a.Key, b.Key)) })
		f.Status, f.Reason, f.Description, f.Examples = d.status, d.reason, d.text, f.Examples[:min(len(f.Examples), c.opts.Examples)]
		*r.count(f.Status) += f.Count
		r.Findings = append(r.Findings, f)
	}
}
