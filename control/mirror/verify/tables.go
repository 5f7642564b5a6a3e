package verify

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// table is a table to verify.
type table struct {
	id         int32 // index in selection.tables
	name       tablename.Ref
	definition *event.Table
	former     string // the definition under which it was dropped, if any
	layout     encode.Layout
	fill       fillScope
	imager     *message.Imager
	revealed   []string // the field of each column, or "" if it is removed, masked, hashed or replaced
	computed   []computedField
	keyless    bool           // only a dropped one is compared, to show that it has left no keys
	hides      bool           // column rules may apply to it
	edited     []event.Column // the columns whose values they change, named as in messages

	comparison *comparison // the last one, which sets the fields below
	keyColumns []uint32    // their IDs in digests
	columns    *columnSet
	others     drift.OtherKeys
	wasEqual   bool // under its current settings
	tally
	result Result
}

// topic is a topic with the tables to compare it with.
type topic struct {
	name   string
	tables []*table

	// anonymous means that it has several tables, and that a message does not say
	// to which it belongs.
	anonymous bool

	partial bool // the sink also publishes tables to it that are not compared

	digester *digester // repeated comparisons share it
}

// matches applies validated patterns.
func matches(patterns []string, name tablename.Ref) bool {
	f, err := tablefilter.New(patterns)
	return err == nil && f.MatchRef(name)
}

// describe loads a table's layout, and its definition unless it has one. It rejects tables
// whose topic does not hold the state of their rows.
func (s *shaper) describe(ctx context.Context, t *table) (err error) {
	if s.outboxOf(t.name) != nil {
		t.result.Topic = ""
		return errcode.VerifyNotComparable.New("an outbox publishes events, not the state of rows").WithFix("leave the table out with --tables")
	}
	if t.definition == nil {
		t.definition, err = s.source.Table(ctx, t.name)
	}
	if err != nil {
		return err
	}
	return s.applyRules(ctx, t)
}

var errNoKey = errcode.VerifyNotComparable.New(drift.NoKeyProblem).WithFix("add a primary key")

// applyRules is describe for a table that has its definition.
func (s *shaper) applyRules(ctx context.Context, t *table) (err error) {
	if t.layout, err = s.format.shaped.Layout(ctx, t.definition); err != nil {
		return err
	}
	t.keyless = len(t.definition.WithUniqueKey().Key) == 0 || t.layout.KeyHidden
	switch {
	case t.keyless && !t.result.Dropped:
		return errNoKey
	case !t.keyless && len(t.layout.Key) == 0:
		return errcode.VerifyNotComparable.New("the message key does not identify a row").WithFix("set key: primary_key and key_rule: unique, then take a snapshot")
	case len(t.layout.Skipped) > 0 && !s.opts.Rehearse:
		return errcode.VerifyNotComparable.Errorf("a filter drops the table's %ss", t.layout.Skipped[0]).
			WithFix("remove them from skip, or leave the table out of the mirror's tables or of verify --tables")
	case s.opts.Repair && t.layout.SkipsSnapshots:
		return errcode.VerifyNotComparable.New("a filter drops the table's snapshot rows, and with them all repairs").WithFix("remove snapshot from skip")
	}
	t.revealed, t.fill = s.revealedFields(t), s.fillScopeOf(t)
	t.imager = message.NewImager(&s.format.Format, timeformat.MarkKeys(t.definition, t.layout.Key...), t.revealed, t.layout.KeyNames.Of)
	t.computed = s.computedFields(t)
	for _, c := range t.layout.Value.Columns {
		if c.Masked || c.TruncatedTo > 0 {
			c.Name = s.fieldName(c.Name)
			t.edited = append(t.edited, c)
		}
	}
	t.hides = t.masks() || slices.Contains(t.revealed, "") || len(s.destination.Columns) > 0
	return nil
}

// masks reports whether column rules change some of the table's values.
func (t *table) masks() bool { return len(t.edited) > 0 }

// identifiesNoRow reports whether a message key is one that codecs give the rows of a keyless table.
func (t *table) identifiesNoRow(key string) bool {
	return key == "" || key == t.result.Table || strings.Contains(key, `"_uuid":`)
}

// keyIsUnique reports whether the message key includes the primary key. If not,
// another row can have, or take over, a row's message key.
func (t *table) keyIsUnique() bool {
	return lists.ContainsAll(t.layout.Key, t.definition.WithUniqueKey().Key)
}

// hidesPrimaryKey reports whether messages may lack the true value of a primary key column.
func (t *table) hidesPrimaryKey() bool {
	return slices.ContainsFunc(t.definition.WithUniqueKey().Key, func(i int) bool { return t.revealed[i] == "" })
}

// revealedFields returns the message field of each source column, or "".
func (s *shaper) revealedFields(t *table) []string {
	fields := make([]string, len(t.definition.Columns))
	for i := range fields {
		if c := t.layout.Published(t.definition.Columns[i].Name); c != nil && !c.Masked {
			fields[i] = s.fieldName(c.Name)
		}
	}
	return fields
}

// tableIndex finds the table of a message.
type tableIndex struct {
	caseless  bool
	byName    map[tablename.Name]*table
	byOrigin  map[string]*table // by the value of a route's key field, or ""
	keyFields []string
}

func newTableIndex(tables []*table) *tableIndex {
	x := &tableIndex{caseless: tables[0].name.Caseless, byName: map[tablename.Name]*table{}, byOrigin: map[string]*table{}}
	for _, t := range tables {
		x.byName[t.name.Fold(x.caseless)], x.byOrigin[t.layout.KeyValue] = t, t
		if field := t.layout.KeyField; field != "" {
			x.keyFields = lists.AppendNew(x.keyFields, field)
		}
	}
	return x
}

// named returns the table with a name, or nil.
func (x *tableIndex) named(schema, table string) *table {
	return x.byName[tablename.Name{Schema: schema, Table: table}.Fold(x.caseless)]
}

func (x *tableIndex) has(schema, table string) bool { return x.named(schema, table) != nil }

// Table IDs of messages that do not belong to one compared table.
const (
	anyTable   = -1 // it may belong to several
	otherTable = -2
)

// origin returns the value of a route's key field, or nil.
func (x *tableIndex) origin(key *message.Key) (origin []byte) {
	for i := 0; i < len(x.keyFields) && origin == nil; i++ {
		origin = key.Field(x.keyFields[i])
	}
	return origin
}

// lacksOrigin reports whether a key does not name its table, although those of the sink do.
func (x *tableIndex) lacksOrigin(key *message.Key) bool {
	return len(x.keyFields) > 0 && x.origin(key) == nil
}

// find returns the ID of a message's table.
func (x *tableIndex) find(key *message.Key, value *message.Value) int32 {
	origin := x.origin(key)
	t := x.byOrigin[string(origin)]
	if len(value.Table) > 0 {
		if t == nil || t.name.Table != string(value.Table) || t.name.Schema != string(value.Schema) {
			t = x.named(string(value.Schema), string(value.Table))
		}
	} else if t != nil && len(x.byOrigin) < len(x.byName) {
		return anyTable
	}
	if t == nil || t.layout.KeyValue != string(origin) { // another server may have a table of the same name
		return otherTable
	}
	return t.id
}
