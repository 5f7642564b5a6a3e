package codec

import (
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Flattener is a codec whose values can be bare rows, which cannot always
// express a delete. If its AppendRow appends nothing, the value is null.
type Flattener interface {
	Codec

	// OmitsDeletes reports whether a delete has no message apart from its
	// tombstone. keyed is false for rows that cannot have a tombstone.
	OmitsDeletes(keyed bool) bool
}

// HeaderWriter is a codec that adds headers to row messages.
type HeaderWriter interface {
	Codec

	// HeaderNames returns the names of the headers.
	HeaderNames() []string

	// AppendHeader appends the text of header i. ok is false for a null value.
	AppendHeader(dst []byte, i int, r *event.Row) (out []byte, ok bool)

	// TombstoneHeader returns header i of a tombstone, or nil to omit it.
	TombstoneHeader(i int) []byte
}

// LinkEncoder is a [KeyLinker] whose headers may hold keys in another format.
type LinkEncoder interface {
	KeyLinker

	// LinkCodec returns the codec for those keys, or nil for the message key itself.
	LinkCodec() Codec
}

// Describer is a codec that inspects each table before its first row.
type Describer interface {
	Codec

	// Describe returns the schemas of a table's messages, or an *OptionError if
	// the options do not suit the table. keyTable and key are as for AppendKey.
	Describe(valueTable, keyTable *event.Table, key []int) (Schemas, error)

	// DescribeDDL returns the schemas of DDL messages.
	DescribeDDL() Schemas
}

// Schemas describe a message. A schema is zero if its part is not Avro.
type Schemas struct{ Key, Value Schema }

// Schema is an Avro schema. The codec writes bare Avro data, and the bridge
// adds the reference to the schema.
type Schema struct {
	Name       string // full name of the record
	Definition string
	Key        bool // it describes keys, not values
}

// OptionError reports an option that does not suit a table.
type OptionError struct {
	errcode.Message
	Option string // the configuration key within the sink
}

// Error returns the option, the problem and the fix.
func (e *OptionError) Error() string { return e.Option + ": " + e.Message.Error() }

// Revised is a codec whose messages have changed since an earlier release, under
// the same options. Its keys and the number of its messages have not.
type Revised interface {
	Codec

	// Earlier returns the codec for repeating messages that such a release sent.
	Earlier() Codec
}

// JSONDescriber is a codec whose rows are JSON objects with typed fields.
type JSONDescriber interface {
	Codec

	// DescribeJSON returns an Avro record schema for the values of a table. keyed is
	// as for [Flattener].
	DescribeJSON(t *event.Table, keyed bool) string
}
