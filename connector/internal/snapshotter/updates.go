package snapshotter

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

const (
	maxUpdateBytes = 16 << 20 // for the updated values of one chunk
	valueOverhead  = 48
)

// updates holds the newest value of each column that the stream updated during a key watch.
//
// A recipient that skips updates may never have received an updated row, so the chunk
// must keep it. The query saw the row as of some moment in the key watch, and its other
// columns were constant. With these values, it is the row at the chunk's position.
type updates struct {
	rows  map[string][]event.Value // by identity; nil until start
	bytes int
}

func (u *updates) start() { u.rows = map[string][]event.Value{} }

// updatesInPlace reports whether a change is an update that keeps the row's key.
func updatesInPlace(row *event.Row) bool {
	return row.Op == event.Update && !slices.ContainsFunc(row.Table.WithUniqueKey().Key, func(k int) bool {
		return !row.After[k].IsAbsent() && !row.After[k].Equal(row.Before[k])
	})
}

// add records an update. It returns false if the image omits a column that may have changed.
func (u *updates) add(id []byte, row *event.Row) bool {
	values, known := u.rows[string(id)]
	if known {
		u.bytes -= entryBytes(len(id), values)
	}
	complete := true
	for i, v := range row.After {
		column := &row.Table.Columns[i]
		if v.IsAbsent() || v.Equal(row.Before[i]) {
			complete = complete && !(v.IsAbsent() && column.Virtual == event.VirtualLogged)
			continue
		}
		if !v.IsNull() {
			v = event.NewValue(column, bytes.Clone(v.Raw())) // or it would keep the event in memory
		}
		if at := indexOf(values, column); at >= 0 {
			values[at] = v
		} else {
			values = append(values, v)
		}
	}
	u.rows[string(id)] = values
	u.bytes += entryBytes(len(id), values)
	return complete
}

func entryBytes(id int, values []event.Value) int {
	n := id + keyOverhead
	for i := range values {
		n += len(values[i].Raw()) + valueOverhead
	}
	return n
}

func indexOf(values []event.Value, c *event.Column) int {
	return slices.IndexFunc(values, func(v event.Value) bool { return strings.EqualFold(v.Column().Name, c.Name) })
}

// keep forgets all other rows.
func (u *updates) keep(ids map[string]bool) {
	for id, values := range u.rows {
		if !ids[id] {
			u.bytes -= entryBytes(len(id), values)
			delete(u.rows, id)
		}
	}
}

// apply returns a chunk whose rows have the newest values.
func (u *updates) apply(chunk *tableread.Chunk) (_ *tableread.Chunk, err error) {
	if len(u.rows) == 0 || len(chunk.Ends) == 0 {
		return chunk, nil
	}
	out := *chunk
	out.Raw, out.Ends = make([]byte, 0, len(chunk.Raw)), make([]int, 0, len(chunk.Ends))
	var scanner keyScanner
	scanner.Reset(chunk.Event())
	for i, start := 0, 0; scanner.Next(); i, start = i+1, chunk.Ends[i] {
		row := scanner.Row()
		id, _ := scanner.identity(row.Table, row.After) // the image is complete
		if newest := u.rows[string(id)]; len(newest) == 0 {
			out.Raw = append(out.Raw, chunk.Raw[start:chunk.Ends[i]]...)
		} else if out.Raw, err = appendUpdated(out.Raw, row, newest); err != nil {
			return nil, err
		}
		out.Ends = append(out.Ends, len(out.Raw))
	}
	return &out, scanner.Err()
}

// appendUpdated appends the full image of a row, with some values replaced.
func appendUpdated(dst []byte, row *event.Row, newest []event.Value) (_ []byte, err error) {
	nulls := len(dst)
	dst = append(dst, make([]byte, (len(row.After)+7)/8)...)
	for i, v := range row.After {
		column := &row.Table.Columns[i]
		if at := indexOf(newest, column); at >= 0 {
			v = newest[at]
		}
		if v.IsNull() || v.IsAbsent() {
			dst[nulls+i/8] |= 1 << (i % 8)
		} else if dst, err = appendValue(dst, column, &v); err != nil {
			return nil, invalidated("the binlog and the table definition differ in column " + column.Name)
		}
	}
	return dst, nil
}

// appendValue appends a value as column c stores it. The binlog may have a date or time
// in an older format than a chunk.
func appendValue(dst []byte, c *event.Column, v *event.Value) ([]byte, error) {
	if logged := v.Column(); logged.Type != c.Type || logged.Meta != c.Meta {
		text, err := v.AppendText(nil)
		if err != nil {
			return nil, err
		}
		return event.PackTemporal(dst, c, text)
	}
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(v.Raw())))[:len(dst)+sqlvalue.LengthPrefix(c)]
	return append(dst, v.Raw()...), nil
}
