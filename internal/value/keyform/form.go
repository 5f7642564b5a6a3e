// Package keyform keeps a row in its partition when the columns that choose the
// partition are altered.
//
// A [Form] is one definition of those columns. A sink saves the forms of each table
// in a [Set], in the order of their first use, and hashes a key in the oldest form
// that can hold its value. A key that existed under an earlier form therefore keeps
// its hash, and the hash still depends only on the key.
package keyform

import (
	"encoding/json"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// Form has what the encoding of some columns depends on. Its JSON is stored.
type Form struct {
	// The table's name at the time, if it has been renamed since.
	Schema string `json:"schema,omitempty"`
	Table  string `json:"table,omitempty"`

	Columns []column `json:"columns"`
}

// column has the fields of a plain event.Column.
type column struct {
	Name        string        `json:"name"`
	Type        byte          `json:"type"`
	Meta        uint16        `json:"meta,omitempty"`
	Charset     string        `json:"charset,omitempty"`
	Members     []string      `json:"members,omitempty"`
	Logical     event.Logical `json:"logical,omitempty"`
	Unsigned    bool          `json:"unsigned,omitempty"`
	Nullable    bool          `json:"nullable,omitempty"`
	Masked      bool          `json:"masked,omitempty"`
	TruncatedTo int           `json:"truncated_to,omitempty"`
	Default     *[]byte       `json:"default,omitempty"`
	DefaultNow  bool          `json:"default_now,omitempty"`
}

// Of returns the form of some columns of a compiled table. withDefaults says
// whether their encoding shows defaults.
func Of(t *event.Table, columns []int, withDefaults bool) (f Form) {
	for _, i := range columns {
		c := sqlvalue.Plain(&t.Columns[i])
		saved := column{Name: c.Name, Type: c.Type, Meta: c.Meta, Charset: c.Charset, Members: c.Members, Logical: c.Logical,
			Unsigned: c.Unsigned, Nullable: c.Nullable, Masked: c.Masked, TruncatedTo: c.TruncatedTo}
		if d := c.Default; d != nil && withDefaults {
			if text, err := d.Value.AppendText([]byte{}); err == nil {
				saved.Default = &text
			}
			saved.DefaultNow = d.Now
		}
		f.Columns = append(f.Columns, saved)
	}
	return f
}

func (f Form) encode() []byte {
	text, _ := json.Marshal(f) // plain data, which cannot fail
	return text
}

// table returns the form as a table that is otherwise like another.
func (f Form) table(like *event.Table) (*event.Table, error) {
	t := &event.Table{Schema: like.Schema, Name: like.Name, Caseless: like.Caseless, SchemaName: like.SchemaName}
	if f.Table != "" {
		t.Schema, t.Name = f.Schema, f.Table
	}
	for i, c := range f.Columns {
		t.Key = append(t.Key, i)
		t.Columns = append(t.Columns, event.Column{Name: c.Name, Type: c.Type, Meta: c.Meta, Charset: c.Charset, Members: c.Members, Logical: c.Logical,
			Unsigned: c.Unsigned, Nullable: c.Nullable, Masked: c.Masked, TruncatedTo: c.TruncatedTo})
	}
	if err := t.Compile(); err != nil {
		return nil, err
	}
	for i, saved := range f.Columns {
		if c := &t.Columns[i]; saved.DefaultNow {
			c.Default = &event.Default{Now: true}
		} else if saved.Default != nil {
			if v, ok := sqlvalue.Parse(c, *saved.Default); ok {
				c.Default = &event.Default{Value: v}
			}
		}
	}
	return t, nil
}
