package verify

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// Two rows can have one message key even if it has all their key columns, because an encoding can
// lose information. So a comparison identifies a row by the bytes of its primary key.

// maxRowName lets the names of two rows fit in a table's state.
const maxRowName = 60

// addRow notes a row, which may be read twice: by its key, and by its parent or a scan.
func (c *keyJudge) addRow(g *keyGroup, h *history, row *entry) {
	if h.row != nil && !bytes.Equal(h.row.image, row.image) {
		h.twin = h.row
	}
	h.row = row
	// Even if messages name their table, compaction keeps only one. But a lookup of some keys
	// often meets a row that is moving between two tables.
	if !c.env.sink.Mirror || c.selection.nominees != nil {
		return
	}
	for _, other := range g.histories {
		if other != h && other.row != nil && other.row.sharesSlot(row) {
			h.twin = other.row
			other.twin = row
		}
	}
}

// noteSharedKey keeps the same error in each comparison, although the order of keys is random.
func (t *table) noteSharedKey(err error) {
	if t.sharedKey == nil || err.Error() < t.sharedKey.Error() {
		t.sharedKey = err
	}
}

// sharedKeyError names two rows with one message key, and the setting that would keep them apart.
func (c *keyJudge) sharedKeyError(a, b *entry) error {
	t, other := c.selection.tables[a.table], c.selection.tables[b.table]
	keyOfA, keyOfB := t.primaryKeyOf(a), other.primaryKeyOf(b)
	nameOfA, nameOfB := t.nameRow(keyOfA), other.nameRow(keyOfB)
	fix := "choose unique key_columns"
	if t != other {
		nameOfA = t.name.Table + " " + nameOfA
		nameOfB = other.name.Table + " " + nameOfB
		fix = "set unique_keys: true on the sink or the route that merges the tables"
	} else if t.keyIsUnique() {
		for i := range min(len(keyOfA), len(keyOfB)) {
			if !bytes.Equal(keyOfA[i].Raw(), keyOfB[i].Raw()) {
				fix = c.env.losslessFix(t, keyOfA[i].Column())
			}
		}
	}
	return errcode.VerifyNotComparable.Errorf("the rows %s and %s have the same message key", nameOfA, nameOfB).WithFix(fix)
}

// losslessFix says how the values of a key column can keep their differences.
func (s *shaper) losslessFix(t *table, c *event.Column) string {
	// A new setting causes a comparison, but a new value does not.
	thenVerify := fmt.Sprintf("; then run binlogmq verify --sink %s --repair --delete-extra", s.sink.Name)
	switch {
	case t.protects(c):
		return "replace the column rule of " + c.Name + " with a hash, or choose other key_columns"
	case !s.format.Connect && c.Class == event.ClassTimestamp:
		return "set key_offsets: true on the sink"
	case timeformat.IsTemporal(c) && s.format.TimePrecision == "connect":
		return "remove debezium.time.precision.mode, which drops the microseconds of " + c.Name
	case timeformat.IsTemporal(c) && s.format.Connect:
		return "correct the values of " + c.Name + ", which debezium.event.converting.failure.handling.mode replaces" + thenVerify
	case c.Class == event.ClassDecimal && s.format.Connect:
		return "set debezium.decimal.handling.mode: string"
	case c.Class == event.ClassChar, c.Class == event.ClassText:
		return "change " + c.Name + " in one of them, because the character set " + c.Charset + " gives both the same Unicode text" + thenVerify
	}
	return "choose another codec, or change " + c.Name + " in one of them" + thenVerify
}

// protects reports whether column rules hide or change a column's values.
func (t *table) protects(c *event.Column) bool {
	published := t.layout.Published(c.Name)
	return published == nil || published.Masked || published.TruncatedTo > 0
}

// primaryKeyOf returns the values in the image of a row's entry.
func (t *table) primaryKeyOf(row *entry) (key []event.Value) {
	var scanner event.Scanner
	scanner.Reset(&event.Event{Kind: event.Rows, Op: event.Delete, Rows: 1, Table: t.definition,
		Images: event.Images{Before: t.definition.AllColumns()}, Raw: row.image, Txn: new(event.Txn)})
	if scanner.Next() {
		for _, i := range t.definition.WithUniqueKey().Key {
			key = append(key, scanner.Row().Before[i])
		}
	}
	return key
}

// nameRow returns a text such as (7, "2026-10-25 01:30:00" UTC).
func (t *table) nameRow(key []event.Value) string {
	var values []string
	for i := range key {
		values = append(values, t.showValue(&key[i]))
	}
	// A semicolon could pose as the start of the error's fix.
	name := strings.ReplaceAll(strings.Join(values, ", "), ";", `\x3b`)
	if len(name) > maxRowName {
		name = strings.ToValidUTF8(name[:maxRowName], "") + "..."
	}
	return "(" + name + ")"
}

func (t *table) showValue(v *event.Value) string {
	c := v.Column()
	text, err := v.AppendText(nil)
	hasOwnBytes := c.Class == event.ClassChar || c.Class == event.ClassText
	switch {
	case t.protects(c):
		return "protected"
	case err != nil, hasOwnBytes && !bytes.Equal(text, v.Raw()), c.Class == event.ClassBinary, c.Class == event.ClassVarbinary, c.Class == event.ClassBlob:
		return fmt.Sprintf("0x%X", v.Raw())
	case c.Class == event.ClassInt, c.Class == event.ClassUint:
		return string(text)
	case c.Class == event.ClassTimestamp:
		return fmt.Sprintf("%q UTC", text)
	}
	return fmt.Sprintf("%q", text)
}
