// Package envelope names the fields of Debezium's envelope that its
// ExtractNewRecordState transform can copy to a flat row or to headers.
package envelope

import (
	"cmp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Kind identifies a field of the envelope.
type Kind uint8

// The kinds, in the order of paths. The envelope's timestamps equal the source's.
const (
	Op Kind = iota
	Version
	Connector
	Name
	Snapshot
	Database
	Sequence
	Table
	GTID
	File
	Query
	TransactionID
	Millis
	Micros
	Nanos
	ServerID
	Position
	Row
	Thread
	TotalOrder
	TableOrder
)

var paths = []string{
	"source.op", // Debezium looks in the envelope for a field that source lacks
	"source.version", "source.connector", "source.name", "source.snapshot", "source.db", "source.sequence", "source.table",
	"source.gtid", "source.file", "source.query", "transaction.id", "source.ts_ms", "source.ts_us", "source.ts_ns",
	"source.server_id", "source.pos", "source.row", "source.thread", "transaction.total_order", "transaction.data_collection_order",
}

// IsText reports whether the field is a string. All others are integers.
func (k Kind) IsText() bool { return k < Millis }

// Field is a copied field with its new name.
type Field struct {
	Kind Kind
	Name string
}

// Parse reads an entry of add.fields or add.headers: [STRUCT.]FIELD[:NAME].
func Parse(spec, prefix string) (Field, error) {
	path, name, _ := strings.Cut(strings.TrimSpace(spec), ":")
	if strings.Contains(name, ":") {
		return Field{}, errcode.Errorf("%q has several colons", spec).WithFix("write FIELD or FIELD:NAME")
	}
	name = cmp.Or(name, strings.ReplaceAll(path, ".", "_"))
	i := slices.IndexFunc(paths, func(p string) bool { return p == path || strings.HasSuffix(p, "."+path) })
	if i < 0 {
		return Field{}, errcode.Errorf("unknown field %q", path).WithFixf("use op, ts_ms or one of %s", strings.Join(paths[1:], ", "))
	}
	return Field{Kind(i), prefix + name}, nil
}

// ParseAll reads a list of entries. Their names must differ from each other and
// from the reserved ones.
func ParseAll(specs []string, prefix string, reserved ...string) (fields []Field, err error) {
	taken := slices.Clone(reserved)
	for _, spec := range specs {
		field, err := Parse(spec, prefix)
		if err != nil {
			return nil, err
		}
		if slices.Contains(taken, field.Name) {
			return nil, errcode.Errorf("the name %q is already in use", field.Name).WithFix("remove the entry, or rename it with FIELD:NAME")
		}
		fields, taken = append(fields, field), append(taken, field.Name)
	}
	return fields, nil
}
