package verify

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

const (
	maxKeyForms   = 100 // for each table; other producers may write any number
	minHashDigits = 32
)

// keyForm says how the field names of a message key relate to the table's current key.
type keyForm uint8

const (
	otherColumns keyForm = iota
	sameColumns          // possibly renamed, so the key sorts together with its row
	noColumns            // the key is plain text, or the table had no key
)

// keepKey adds what a tombstone for a message needs.
func (c *inspection) keepKey(m *entry, key *message.Key, stored []byte) {
	t := c.tableOf(m)
	if _, known := t.keyForms[m.keyNames]; !known && len(t.keyForms) < maxKeyForms {
		t.keyForms[m.keyNames] = c.env.formOf(t, key)
	}
	switch {
	case c.mayProtect(t, m, key):
		m.flags |= flagProtected
	case c.env.opts.DeleteExtra && m.is(flagOwn|flagAdopted) && len(stored)+snapshot.TombstoneOverhead <= snapshot.MaxRepairBytes:
		m.stored, m.flags = stored, m.flags|flagStored
	}
}

// columnFields returns the fields of a key that hold columns.
func (t *table) columnFields(key *message.Key) (fields []message.Field) {
	for _, f := range key.Fields {
		if len(f.Name) > 0 && !strings.EqualFold(string(f.Name), t.layout.KeyField) {
			fields = append(fields, f)
		}
	}
	return fields
}

// columnOf returns the index of a key field's source column, or -1.
func (s *shaper) columnOf(t *table, field []byte) int {
	return slices.IndexFunc(t.definition.Columns, func(c event.Column) bool {
		return strings.EqualFold(s.fieldName(t.layout.KeyNames.Of(c.Name)), string(field))
	})
}

func (s *shaper) formOf(t *table, key *message.Key) keyForm {
	fields := t.columnFields(key)
	if len(fields) == 0 {
		return noColumns
	}
	inPlace := func(f message.Field, keyColumn int) bool {
		i := s.columnOf(t, f.Name)
		return i < 0 || i == keyColumn
	}
	lacksOrigin := t.layout.KeyField != "" && key.Field(t.layout.KeyField) == nil // its row's key has one more value
	if !lacksOrigin && slices.EqualFunc(fields, t.layout.Key, inPlace) {
		return sameColumns
	}
	return otherColumns
}

// mayProtect reports whether a key may show a value that column rules hide by now.
func (c *topicReader) mayProtect(t *table, m *entry, key *message.Key) bool {
	underCurrentRules := c.env.hasCurrentSettings(m) && len(c.env.destination.Columns) == 0
	if !t.hides || underCurrentRules {
		return false
	}
	fields := t.columnFields(key)
	for position, f := range fields {
		i := c.env.columnOf(t, f.Name)
		if i < 0 && t.keyForms[m.keyNames] == sameColumns && position < len(t.layout.Key) && !c.env.rulesHide(string(f.Name)) {
			i = t.layout.Key[position]
		}
		if i < 0 || !t.publishes(&t.definition.Columns[i], f.Value) {
			return true
		}
	}
	return len(fields) == 0 && len(key.Text) > 0 && string(key.Text) != t.result.Table
}

// rulesHide reports whether any column rule hides a column of that name.
func (s *shaper) rulesHide(column string) bool {
	named := func(names ...string) bool {
		return lists.ContainsFold(names, column)
	}
	return slices.ContainsFunc(s.destination.Columns, func(r config.ColumnSelection) bool { return named(r.Exclude...) }) ||
		slices.ContainsFunc(s.sink.Columns, func(r config.ColumnRule) bool { return named(slices.Concat(r.Exclude, r.Mask, r.Hash)...) })
}

// publishes reports whether the sink's current rules could give a column this JSON value.
func (t *table) publishes(source *event.Column, value []byte) bool {
	published := t.layout.Published(source.Name)
	if published == nil || published.TruncatedTo > 0 {
		return false
	}
	if !published.Masked {
		return true
	}
	// A column that is declared with the length of a hash may hold clear values that look like one.
	text := bytes.Trim(value, `"`)
	return len(text) >= minHashDigits && len(bytes.Trim(text, "0123456789abcdef")) == 0 && source.Class != event.ClassBinary &&
		!strings.Contains(source.SQLType, "("+strconv.Itoa(len(text))+")")
}
