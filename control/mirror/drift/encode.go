package drift

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Encode returns the JSON of a ledger's Document, or nil if it is empty. It encodes only what
// has changed since its last call. The rest keeps its bytes and its order, so that the state
// store writes a small patch.
//
// If the records and entries exceed room bytes, it gives up some knowledge, but no doubt and
// no restriction.
func Encode(l *Ledger, now time.Time, room int) ([]byte, error) {
	if l.records.count+l.outboxes.count+len(l.heldBack)+len(l.entries)+len(l.sinks) == 0 {
		return nil, nil
	}
	outboxes, err := l.encodeOutboxes()
	if err != nil {
		return nil, err
	}
	var heldBack [][]byte
	for _, h := range l.heldBack {
		text, _ := json.Marshal(h) // plain data
		heldBack = append(heldBack, text)
	}
	room -= size(outboxes) + size(heldBack)
	records, err := l.encodeRecords()
	if err != nil {
		return nil, err
	}
	entries, err := l.encodeEntries()
	if err != nil {
		return nil, err
	}
	if size(records)+size(entries) > room {
		records, err = l.foldRecords(room / 2).encodeRecords()
		if err != nil {
			return nil, err
		}
		entries = l.importantEntries(room-size(records), now)
	}
	sinks, err := json.Marshal(l.sinks)
	if err != nil {
		return nil, err
	}

	const syntaxBytes = 64
	data := make([]byte, 0, size(records)+size(entries)+size(outboxes)+size(heldBack)+len(sinks)+syntaxBytes)
	data = fmt.Appendf(data, `{"version":%d`, version)
	data = appendArray(data, "records", records)
	data = appendArray(data, "tables", entries)
	data = appendArray(data, "outboxes", outboxes)
	data = appendArray(data, "held_back", heldBack)
	if len(l.sinks) > 0 {
		data = fmt.Appendf(data, `,"audits":%s`, sinks)
	}
	return append(data, '}'), nil
}

// size returns the bytes of some array elements, with their commas.
func size(texts [][]byte) (bytes int) {
	for _, text := range texts {
		bytes += len(text) + 1
	}
	return bytes
}

// appendArray appends a field, unless it is empty.
func appendArray(dst []byte, name string, texts [][]byte) []byte {
	if len(texts) == 0 {
		return dst
	}
	dst = fmt.Appendf(dst, `,%q:[`, name)
	for _, text := range texts {
		dst = append(append(dst, text...), ',')
	}
	dst[len(dst)-1] = ']'
	return dst
}

func (l *Ledger) encodeRecords() (_ [][]byte, err error) {
	texts := make([][]byte, 0, l.records.count)
	for r := range l.records.all() {
		// The record has the need for a scan, because the entry may not fit.
		byKeys := r.Needs == Keys && l.dueOf(r.SinkTable).IsZero()
		if r.text == nil || r.textByKeys != byKeys {
			r.textByKeys = byKeys
			r.text, err = json.Marshal(savedRecord{Record: r.Record, NeedsNothing: r.Needs == Nothing, NeedsKeys: byKeys})
			if err != nil {
				return nil, err
			}
		}
		texts = append(texts, r.text)
	}
	return texts, nil
}

func (l *Ledger) encodeOutboxes() (texts [][]byte, err error) {
	for r := range l.outboxes.all() {
		if r.text == nil {
			r.text, err = json.Marshal(r.Record)
			if err != nil {
				return nil, err
			}
		}
		texts = append(texts, r.text)
	}
	return texts, nil
}

func (l *Ledger) encodeEntries() (_ [][]byte, err error) {
	if len(l.byName) != len(l.entries) {
		l.byName = slices.SortedFunc(maps.Values(l.entries), func(a, b *Entry) int {
			return cmp.Or(cmp.Compare(a.Sink, b.Sink), tablename.Compare(a.TableName(), b.TableName()))
		})
	}
	texts := make([][]byte, len(l.byName))
	for i, e := range l.byName {
		if e.text == nil {
			e.text, err = json.Marshal(savedEntry{*e, e.Incomparable() && !(e.IsShared() && e.Obstacle == Missing)})
			if err != nil {
				return nil, err
			}
		}
		texts[i] = e.text
	}
	return texts, nil
}

// foldRecords returns a ledger with the oldest of the encoded records, and with records for all
// tables in place of those that exceed room bytes.
func (l *Ledger) foldRecords(room int) *Ledger {
	c := change{Ledger: &Ledger{entries: l.entries}}
	for r := range l.records.all() {
		room -= len(r.text) + 1
		if room >= 0 {
			c.records.add(r.Record)
			continue
		}
		shared := Record{Sink: r.Sink, Cause: r.Cause, Detail: r.Detail, Last: r.Since, Columns: r.Columns, Requested: r.Requested}
		if r.isRemoval() { // it must not exempt the deletes of other tables from their limit
			shared.Cause = event.DriftAudit
		}
		c.doubt(shared)
	}
	return c.Ledger
}

// importantEntries returns the encoded entries that fit in room bytes, and all that restrict
// repairs. A table whose entry is left out has no proof.
func (l *Ledger) importantEntries(room int, now time.Time) (texts [][]byte) {
	rank := func(e *Entry) int {
		switch {
		case e.restricts(now):
			return 0
		case e.Obstacle != "" || e.Unpublished || e.hasDenial() || e.Void != Void{}:
			return 1
		}
		return 2
	}
	order := func(a, b *Entry) int { return cmp.Or(rank(a)-rank(b), b.Checked.Compare(a.Checked)) }
	for _, e := range slices.SortedStableFunc(slices.Values(l.byName), order) {
		room -= len(e.text) + 1
		if room < 0 && !e.restricts(now) {
			break
		}
		texts = append(texts, e.text)
	}
	return texts
}
