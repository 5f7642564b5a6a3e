package transform

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/units"
	"github.com/binlogmq/binlogmq/internal/value/generated"
	"github.com/binlogmq/binlogmq/sink"
)

// PartitionRule chooses the partitions of some tables. The first matching rule applies.
type PartitionRule struct {
	Table      string   `json:"table,omitempty"`
	By         string   `json:"by"` // key, columns, table, database or fixed
	Columns    []string `json:"columns,omitempty"`
	Fallback   string   `json:"fallback,omitempty"` // replaces By if Columns are missing or empty
	Hash       string   `json:"hash,omitempty"`     // murmur2 (default), collation, collation_if_text, maxwell, maxwell_murmur3, canal or canal_no_database
	Partition  int32    `json:"partition,omitempty"`
	Partitions int32    `json:"partitions,omitempty"` // use only this many
	TimeZone   string   `json:"time_zone,omitempty"`  // of hashed TIMESTAMP values; UTC by default
}

type partitionRule struct {
	PartitionRule
	entry
	maxwell, canal bool
	folds          bool // hash: collation or collation_if_text
	reduce         func(text []byte, partitions int32) int32
	zone           *time.Location
}

func newPartitionRule(spec PartitionRule, e entry) (r *partitionRule, err error) {
	r = &partitionRule{PartitionRule: spec, entry: e}
	r.reduce = func(text []byte, n int32) int32 { return javaPartition(javaHash(text), n) }
	switch r.Hash {
	case "", "murmur2":
		r.reduce = sink.Partition
	case "collation", "collation_if_text":
		r.folds, r.reduce = true, sink.Partition
	case "maxwell":
		r.maxwell = true
	case "maxwell_murmur3":
		r.maxwell, r.reduce = true, func(text []byte, n int32) int32 { return javaPartition(murmur3(text, maxwellSeed), n) }
	case "canal", "canal_no_database":
		r.canal = true
	default:
		return nil, r.errorf("hash", "unknown hash %q", r.Hash)
	}
	choices := []string{"key", "table", "database", "columns", "fixed"}
	if !slices.Contains(choices, r.By) || !slices.Contains(choices[:3], cmp.Or(r.Fallback, "key")) || r.Partition < 0 {
		return nil, r.errorf("by", "invalid choice, fallback or partition")
	}
	if r.zone, err = units.ParseZone(cmp.Or(r.TimeZone, defaults.TimeZone)); err != nil {
		return nil, r.errorf("time_zone", "%v", err)
	}
	return r, r.selectTables(r.Table)
}

// Partitioner chooses the partitions of one table's rows.
type Partitioner struct {
	rule     *partitionRule
	columns  []int
	byKey    bool   // hash the encoded message key, unless one of columns is text
	constant []byte // hashed if there are no columns
	ifEmpty  []byte // hashed if all columns are empty
	seed     int32  // Canal's hash of the database
	fallback *Partitioner

	javaNumbers bool // see HashExactly
}

// Partitioner returns nil if no rule matches t. A table without columns stands
// for a TRUNCATE.
func (p *Program) Partitioner(t *event.Table, key []int) (*Partitioner, error) {
	i := slices.IndexFunc(p.partitioning, func(r *partitionRule) bool { return r.matches(t) })
	if i < 0 {
		return nil, nil
	}
	r := p.partitioning[i]
	out := r.bind(r.By, t, key)
	if r.By != "columns" {
		return out, nil
	}
	find := FollowColumn
	if r.Fallback != "" {
		find = FindColumn // such a rule has a partition for a row without the column
	}
	for _, name := range r.Columns {
		if i := find(t, name); i >= 0 {
			out.columns = append(out.columns, i)
		} else if r.Fallback == "" && len(t.Columns) > 0 {
			return nil, r.missingColumn("columns", name, t, "correct the name, or set a fallback")
		}
	}
	if r.Fallback != "" {
		if out.fallback = r.bind(r.Fallback, t, key); len(out.columns) == 0 {
			return out.fallback, nil
		}
	}
	return out, nil
}

func (r *partitionRule) bind(by string, t *event.Table, key []int) *Partitioner {
	database := []byte(t.Schema)
	if r.Hash == "canal_no_database" {
		database = nil
	}
	p := &Partitioner{rule: r, seed: javaHash(database), constant: []byte(t.FullName())}
	switch {
	case by == "database":
		p.constant = database
	case r.folds && by == "key":
		p.columns = key
		p.byKey = r.Hash == "collation_if_text" && len(key) > 0
	case !r.maxwell && !r.canal:
		p.byKey = by == "key" && len(key) > 0
	case by == "table":
		p.constant = []byte(t.Name)
	case by == "key":
		if p.columns, p.constant = key, database; len(key) == 0 {
			p.columns = t.Key // Canal's messages have no key
		}
		if r.maxwell {
			p.constant, p.ifEmpty = []byte(t.Schema+t.Name), []byte("None")
		}
	}
	return p
}

// HashExactly makes Maxwell's hashes see very small and large numbers in Java's notation.
// That is not the default, because it would move the keys of existing sinks. p may be nil.
func (p *Partitioner) HashExactly() {
	for ; p != nil; p = p.fallback {
		p.javaNumbers = p.rule.maxwell
	}
}

// Columns returns the source columns that the partition depends on, apart from the message key.
func (p *Partitioner) Columns() []int {
	if p.fallback != nil {
		return slices.Concat(p.columns, p.fallback.columns)
	}
	return p.columns
}

// OwnColumns is like Columns, without those of a fallback.
func (p *Partitioner) OwnColumns() []int { return p.columns }

// Identity distinguishes the rules that hash different values. It is stored.
func (p *Partitioner) Identity() string {
	return fmt.Sprintf("%s %s %q", p.rule.By, p.rule.Hash, p.rule.Columns)
}

// HashesKey reports whether a partition can depend on the encoded key.
func (p *Partitioner) HashesKey() bool { return p.byKey || p.fallback != nil && p.fallback.byKey }

// CheckCount returns an error if the rule needs more than a topic's n partitions.
func (p *Partitioner) CheckCount(topic string, n int32) error {
	if needed := max(p.rule.Partition+1, p.rule.Partitions); n > 0 && n < needed {
		return p.rule.errorf("partition", "the rule needs %d partitions, but topic %s has %d in use", needed, topic, n).
			WithFix("add partitions, and for a mirror set topics.partitions to the new count; or lower the number in the rule")
	}
	return nil
}

// Partition returns the partition among n > 0 of a row with the encoded key.
// values stand for its OwnColumns. r and b may be nil if there are none.
func (p *Partitioner) Partition(r *event.Row, values []event.Value, key []byte, n int32, b *Buffer) (_ int32, err error) {
	rule := p.rule
	if rule.Partitions > 0 {
		n = rule.Partitions
	}
	switch {
	case rule.By == "fixed":
		return rule.Partition, nil
	case p.byKey && !hasText(values):
		return rule.reduce(key, n), nil
	case len(p.columns) == 0:
		return rule.reduce(p.constant, n), nil
	}
	text, combined, empty := b.scratch[:0], p.seed, true
	for i := range values {
		if i > 0 && !rule.maxwell {
			text = append(text, 0)
		}
		start := len(text)
		if text, err = rule.appendValue(text, &values[i]); err != nil {
			return 0, err
		}
		if p.javaNumbers && len(text) > start {
			text = asJavaNumber(text, start, values[i].Column())
		}
		if empty = empty && len(text) == start; rule.canal {
			combined ^= javaHash(text[start:])
		}
	}
	b.scratch = text
	switch {
	case empty && p.fallback != nil:
		values = nil
		for _, i := range p.fallback.columns {
			values = append(values, *NewestValue(r, i))
		}
		return p.fallback.Partition(r, values, key, n, b)
	case rule.canal:
		return javaPartition(combined, n), nil
	case empty:
		text = p.ifEmpty
	}
	return rule.reduce(text, n), nil
}

// hasText looks at values, not at the table, because they have the oldest form that can
// hold them. A row therefore keeps its hash when a key column turns into text, or back.
func hasText(values []event.Value) bool {
	for i := range values {
		if c := values[i].Column(); c != nil && hasClass(c, event.ClassChar, event.ClassText) {
			return true
		}
	}
	return false
}

// appendValue appends the text that the hash's original sees for a value.
func (r *partitionRule) appendValue(dst []byte, v *event.Value) ([]byte, error) {
	c, start := v.Column(), len(dst)
	switch {
	case v.IsNull():
		return dst, nil
	case v.IsAbsent():
		return nil, missingFromImage(&r.entry, "by", c)
	case r.canal && hasClass(c, event.ClassEnum, event.ClassSet):
		n, err := v.Uint64()
		return strconv.AppendUint(dst, n, 10), err
	}
	dst, err := v.AppendTextIn(dst, r.zone)
	if r.folds && isText(c) {
		return foldText(dst, start), err
	}
	if r.canal && hasClass(c, event.ClassDecimal) {
		return dst[:start+canalDecimalLength(dst[start:])], err
	}
	if !isBinary(c) || !r.canal && !r.maxwell {
		return dst, err
	}
	end := len(dst)
	if r.maxwell {
		dst = base64.StdEncoding.AppendEncode(dst, dst[start:end])
	} else {
		for _, latin1 := range dst[start:end] {
			dst = utf8.AppendRune(dst, rune(latin1))
		}
	}
	return slices.Delete(dst, start, end), err
}

// asJavaNumber rewrites the value at text[start:] if it is a number with a fraction.
func asJavaNumber(text []byte, start int, c *event.Column) []byte {
	switch c.Class { // a Value's text always parses
	case event.ClassDecimal:
		text = jsonwrite.AsJavaDecimal(text, start)
	case event.ClassFloat:
		text, _ = jsonwrite.AsJavaFloat(text, start, 32)
	case event.ClassDouble:
		text, _ = jsonwrite.AsJavaFloat(text, start, 64)
	}
	return text
}

// canalDecimalLength returns how much of a DECIMAL's text Canal prints. It omits
// an all-zero last group of fewer than nine digits, so 10.00 becomes 10.0.
func canalDecimalLength(text []byte) int {
	_, fraction, _ := bytes.Cut(text, []byte("."))
	fullGroups := len(fraction) / 9 * 9
	if len(fraction) == 0 || len(bytes.Trim(fraction[fullGroups:], "0")) > 0 {
		return len(text)
	}
	return len(text) - len(fraction) + max(fullGroups, 1)
}

func missingFromImage(e *entry, field string, c *event.Column) error {
	if c.Virtual == event.VirtualUnsaved {
		return unsavedColumn(e.locate(field), c)
	}
	return &generated.MissingError{Column: c.Name, Alternative: "remove the rule",
		Err: errcode.SinkRowImageIncomplete.Errorf("%s: the row image lacks column %q", e.locate(field), c.Name).
			WithFix("set binlog_row_image = FULL on the source; for this row, remove the rule")}
}
