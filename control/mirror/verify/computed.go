package verify

import (
	"encoding/json"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
)

// A repair's delete shows the values of the key's last message. A source row has no room for
// the computed ones, so they travel alongside it, in [event.Snapshot.Computed].

// maxComputedBytes is the part of a request that the computed values of one row may take.
const maxComputedBytes = maxImageBytes / 8

// computedField is a computed column in messages.
type computedField struct {
	column *event.Column
	name   string
}

func (s *shaper) computedFields(t *table) (fields []computedField) {
	for _, i := range t.layout.Computed {
		c := &t.layout.Value.Columns[i]
		fields = append(fields, computedField{c, s.fieldName(c.Name)})
	}
	return fields
}

// computes reports whether an expression gives the values of a field.
func (t *table) computes(field []byte) bool {
	return slices.ContainsFunc(t.computed, func(f computedField) bool { return f.name == string(field) })
}

// keepImage adds what the delete of a message's key needs. Like the image, the computed values omit what is too long.
func (t *table) keepImage(e *entry, format *message.Format, key *message.Key, row []message.Field) {
	if len(t.computed) == 0 {
		e.image = t.imager.Image(key, row, maxImageBytes)
		return
	}
	e.image = t.imager.Image(key, row, maxImageBytes-maxComputedBytes)
	if e.image == nil {
		return
	}
	primaryKey := t.primaryKeyOf(e)
	values := map[string][]byte{}
	room := maxComputedBytes / 2 // JSON and base64 take the rest
	for _, f := range t.computed {
		reader := message.NewColumnReader(format, f.column, f.name)
		field := reader.Find(key, row)
		if field == nil || field.IsNull() {
			continue
		}
		id := transform.ResultID(primaryKey, f.column)
		if raw, whole := reader.Raw(field); whole && len(id)+len(raw) <= room {
			values[id] = raw
			room -= len(id) + len(raw)
		}
	}
	e.computed, _ = json.Marshal(values) // plain data
}

// addDelete adds a record of the plan to a request. The record starts with entry.computed if the table has such columns.
func (r *Request) addDelete(t *table, record []byte) error {
	if len(t.computed) == 0 {
		r.Deletes = append(r.Deletes, record)
		return nil
	}
	end := slices.Index(record, '}') + 1 // names and values are hexadecimal and base64
	r.Deletes = append(r.Deletes, record[end:])
	return json.Unmarshal(record[:end], &r.Computed)
}
