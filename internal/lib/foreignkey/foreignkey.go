// Package foreignkey describes foreign keys whose actions change rows, and the changes of
// parent rows that trigger them. Packages event and connector expose its types.
package foreignkey

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Column is a column's name, in lowercase.
type Column struct {
	Table tablename.Name
	Name  string
}

// The actions of a Key.
const (
	Cascade = "CASCADE"
	SetNull = "SET NULL"
)

// Key is a foreign key with an action that changes its table. The names of its tables are
// folded, as all in this package are. Its JSON form is stored.
type Key struct {
	Child         tablename.Name `json:"child"`
	Parent        tablename.Name `json:"parent"`
	Columns       []string       `json:"columns"`             // in lowercase
	ParentColumns []string       `json:"parent_columns"`      // likewise
	OnDelete      string         `json:"on_delete,omitempty"` // Cascade, SetNull or ""
	OnUpdate      string         `json:"on_update,omitempty"` // likewise
}

// SavedName is the stored form of a table's name.
type SavedName struct {
	Schema string `json:"schema"`
	Table  string `json:"table"`
}

// MarshalJSON writes the tables as SavedName. Decoding needs no such help, as it ignores the case of field names.
func (k Key) MarshalJSON() ([]byte, error) {
	type fields Key
	return json.Marshal(struct {
		Child  SavedName `json:"child"`
		Parent SavedName `json:"parent"`
		fields
	}{SavedName(k.Child), SavedName(k.Parent), fields(k)})
}

func (k *Key) String() string { return fmt.Sprintf("%s (%s)", k.Child, strings.Join(k.Columns, ", ")) }

// Equal reports whether two keys have the same definition.
func (k *Key) Equal(o *Key) bool {
	return k.Child == o.Child && k.Parent == o.Parent && k.OnDelete == o.OnDelete && k.OnUpdate == o.OnUpdate &&
		slices.Equal(k.Columns, o.Columns) && slices.Equal(k.ParentColumns, o.ParentColumns)
}

// Follows reports whether k acts when the columns of a foreign key of its parent change.
func (k *Key) Follows(above *Key) bool {
	return k.OnUpdate != "" && lists.Overlap(k.ParentColumns, above.Columns)
}

// Trigger has the parent keys that one rows event deleted or updated.
type Trigger struct {
	Graph   *Graph // nil if the keys are message keys that other tables share
	Changes []Change
}

// Change has the values of a Trigger for one foreign key. Values are as in the binlog. Each
// row adds one for each column, unless one of them is NULL.
type Change struct {
	Key      *Key
	Types    []Type // of Key.ParentColumns
	Deleted  bool
	Old, New []string
}

// Type is the binlog type of a column.
type Type struct {
	Code byte   `json:"code"`
	Meta uint16 `json:"meta"`
}

// Size estimates the memory of t. t may be nil.
func (t *Trigger) Size() (bytes int) {
	if t == nil {
		return 0
	}
	const triggerOverhead, changeOverhead, valueOverhead = 48, 112, 32
	bytes = triggerOverhead
	for _, c := range t.Changes {
		bytes += changeOverhead
		for _, values := range [][]string{c.Old, c.New} {
			for _, value := range values {
				bytes += valueOverhead + len(value)
			}
		}
	}
	return bytes
}
