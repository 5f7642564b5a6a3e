package snapshot

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// MaxRepairBytes bounds the [Repair.Size] of a request that is saved with its rows. A larger one is
// saved without them, so whoever has ordered it must be able to do so again after a crash or a cursor
// move. Its chunks are saved like all others.
const MaxRepairBytes = 128 << 10

// MaxUnsavedRepairBytes bounds such a larger request. It must fit one chunk, because the guard
// of each chunk reads the messages of the earlier ones.
func MaxUnsavedRepairBytes(chunkBytes int) int { return max(MaxRepairBytes, chunkBytes) }

// Repair limits a request to given rows of one table. Both lists hold full row
// images. The request is canceled if they do not fit the table when it runs.
type Repair struct {
	Table   SavedName `json:"table"`
	Layout  string    `json:"layout"`            // [Layout] of the images
	Keys    [][]byte  `json:"keys,omitempty"`    // the rows with these keys are republished if they exist
	Deletes [][]byte  `json:"deletes,omitempty"` // published as deletes if no row has a byte-identical key
	Reason  string    `json:"reason,omitempty"`  // for the header of its messages

	// Computed is the [event.Snapshot.Computed] of Deletes.
	Computed map[string][]byte `json:"computed,omitempty"`

	// Former is the [event.Drift.Definition] of a dropped table. With it, the deletes
	// are published although the table does not exist.
	Former string `json:"former,omitempty"`

	// Tombstones replaces Keys and Deletes. It has keys of a form that the table no longer has.
	Tombstones []event.StoredKey `json:"tombstones,omitempty"`

	// Compared has the segment and offset up to which each partition of the table's topic was
	// compared. Keys with a later message are not removed. It needs a request for one sink.
	Compared [][2]int64 `json:"compared,omitempty"`
}

// saved returns the form of r that the state holds. r may be nil.
func (r *Repair) saved() *Repair {
	if r.Size() <= MaxRepairBytes {
		return r
	}
	return &Repair{Table: r.Table, Layout: r.Layout, Reason: r.Reason}
}

// Len returns the number of rows and keys.
func (r *Repair) Len() int { return len(r.Keys) + len(r.Deletes) + len(r.Tombstones) }

// TombstoneOverhead is what a key adds to [Repair.Size] besides its bytes.
const TombstoneOverhead = 32

// Size returns the bytes of Former, of Computed and of the images, plus four for each. r may be nil.
func (r *Repair) Size() (n int) {
	if r != nil {
		n = len(r.Former)
		for _, images := range [...][][]byte{r.Keys, r.Deletes} {
			for _, image := range images {
				n += len(image) + 4
			}
		}
		for id, value := range r.Computed {
			n += len(id) + len(value)
		}
		for _, stored := range r.Tombstones {
			n += len(stored.Key) + TombstoneOverhead
		}
	}
	return n
}

// Layout returns a hash of what determines the meaning of a table's row images.
func Layout(t *event.Table) string {
	hash := fnv.New64a()
	fmt.Fprint(hash, t.WithUniqueKey().Key)
	for i := range t.Columns {
		c := &t.Columns[i]
		fmt.Fprintf(hash, "%q %q %d %d %t %t %q %q", c.Name, c.SQLType, c.Type, c.Meta, c.Unsigned, c.Nullable, c.Charset, c.Members)
	}
	return strconv.FormatUint(hash.Sum64(), 36)
}

// KeyImage returns a full row image with the key of row and NULL elsewhere.
func KeyImage(t *event.Table, row []event.Value) []byte {
	key := t.WithUniqueKey().Key
	if !slices.IsSorted(key) {
		key = slices.Sorted(slices.Values(key))
	}
	image := t.AllColumns() // the NULL bitmap
	for _, k := range key {
		image[k>>3] &^= 1 << (k & 7)
		image = appendLogged(image, &t.Columns[k], row[k].Raw())
	}
	return image
}

// appendLogged appends the result of [event.Value.Raw] to a row image.
func appendLogged(image []byte, c *event.Column, raw []byte) []byte {
	for i := range sqlvalue.LengthPrefix(c) {
		image = append(image, byte(len(raw)>>(8*i)))
	}
	return append(image, raw...)
}

// Match returns the condition that selects the key of row. It returns false if
// the key is invalid or incomplete.
func (r *Reader) Match(row []event.Value) (string, bool) {
	var terms []string
	for i := range row {
		v, c := &row[i], &r.columns[i]
		if v.IsNull() || v.IsAbsent() || !slices.Contains(r.key, i) {
			continue
		}
		text, err := v.AppendText(nil)
		if err != nil {
			return "", false
		}
		if literal, ok := c.literal(new(c.field(v, text))); ok {
			terms = append(terms, c.against("=", literal))
		}
	}
	return "(" + strings.Join(terms, " AND ") + ")", len(terms) == len(r.key)
}

// field returns a value as the column's SELECT expression would, or NULL if no row
// can have it.
func (c *column) field(v *event.Value, text []byte) Field {
	switch c.form {
	case formInteger:
		if n, err := v.Uint64(); err == nil {
			return Field{Type: mysql.FieldValueTypeUnsigned, Bits: n}
		}
		n, _ := v.Int64() // it is negative
		return Field{Type: mysql.FieldValueTypeSigned, Bits: uint64(n)}
	case formFloat:
		f := float64(math.Float32frombits(binary.LittleEndian.Uint32(v.Raw())))
		if c.Type == event.TypeDouble {
			f = math.Float64frombits(binary.LittleEndian.Uint64(v.Raw()))
		}
		if math.IsNaN(f) || math.IsInf(f, 0) {
			return Field{}
		}
		return Field{Type: mysql.FieldValueTypeFloat, Bits: math.Float64bits(f)}
	case formBytes:
		text = v.Raw() // in the column's own character set
	}
	return Field{Type: mysql.FieldValueTypeString, Text: text}
}
