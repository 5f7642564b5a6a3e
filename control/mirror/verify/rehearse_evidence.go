package verify

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Rehearsal says what the consumers of one table would see after a switch.
type Rehearsal struct {
	Destination string `json:"destination"`
	Sink        string `json:"sink"`
	Table       string `json:"table"`
	Topic       string `json:"topic,omitempty"`
	Status      string `json:"status"`
	Reason      string `json:"reason,omitempty"` // why it is NotVerified

	Name tablename.Ref `json:"-"`

	Compared       int64      `json:"compared"`
	WithoutMessage int64      `json:"without_message"` // 0 with a limit
	Differences    []Mismatch `json:"differences,omitempty"`

	OldTool []Mismatch `json:"old_tool,omitempty"` // what it has got wrong
	// MayBeLag means that nothing proves that the old tool had published the changes of those rows.
	MayBeLag bool `json:"may_be_lag,omitempty"`
}

// The values of Rehearsal.Status.
const (
	Same        = "same"
	Different   = "different"
	NotVerified = "not_verified"
	Empty       = "empty"
)

// Mismatch is one kind of difference in one column, with an example.
type Mismatch struct {
	Kind    string `json:"kind"`
	Column  string `json:"column,omitempty"`
	Rows    int64  `json:"rows,omitempty"` // 0 if it concerns the whole table
	Key     string `json:"key,omitempty"`
	Old     string `json:"old,omitempty"` // empty if column rules hide it
	New     string `json:"new,omitempty"`
	Setting string `json:"setting,omitempty"`
}

// The values of Mismatch.Kind.
const (
	kindTopic     = "topic"     // the sink's topic does not exist
	kindFormat    = "format"    // messages are not in the sink's format, or their key cannot be read
	kindKey       = "key"       // the key's bytes differ
	kindPartition = "partition" // the key would move
	kindSchema    = "schema"    // a type or the schema's name differs, or only one tool sends schemas
	kindField     = "field"     // only one tool publishes a column, or a field of the envelope
	kindValue     = "value"     // values have another form, or at least half of them differ
	kindZeroDate  = "zero_date" // only one tool writes a zero date as null
	kindFiltered  = "filtered"  // the old tool publishes rows that the sink's filters drop

	kindStale   = "stale"   // the old tool's last message has another value than the row
	kindDeleted = "deleted" // the old tool's key has no row

	kindEqual = "equal" // is never reported
)

const keySettings = "compatibility, key_columns or the codec's key settings"

// evidence collects what the pairs of one table show. It does no I/O, except to fetch schemas.
type evidence struct {
	env     *environment
	table   *table
	columns map[string]*event.Column // by their names in messages

	groups  map[[2]string]*mismatchGroup // by kind and column
	layout  []Mismatch
	newest  *pair
	noTopic bool
	hasRows bool
	rows    int64
}

type mismatchGroup struct {
	Mismatch
	newest int64 // the time of its last message
}

func newEvidence(s *environment, t *table) *evidence {
	e := &evidence{env: s, table: t, columns: map[string]*event.Column{}, groups: map[[2]string]*mismatchGroup{}}
	if t.result.Err == nil {
		for i, c := range t.layout.Value.Columns {
			e.columns[s.fieldName(c.Name)] = &t.layout.Value.Columns[i]
		}
	}
	return e
}

// group returns an empty group if there was no such mismatch.
func (e *evidence) group(kind, column string) *mismatchGroup {
	return cmp.Or(e.groups[[2]string{kind, column}], &mismatchGroup{})
}

// note counts a mismatch. The first of its group is the example.
func (e *evidence) note(m Mismatch, time int64) {
	id := [2]string{m.Kind, m.Column}
	g := e.groups[id]
	if g == nil {
		m.Old, m.New = excerpts(m.Old, m.New)
		m.Key, _ = excerpts(m.Key, "")
		g = &mismatchGroup{Mismatch: m}
		e.groups[id] = g
	}
	g.Rows++
	g.newest = max(g.newest, time)
}

// excerpts shortens two texts to the part in which they begin to differ.
func excerpts(a, b string) (string, string) {
	const width, before = 160, 40
	common, start := 0, 0
	for common < min(len(a), len(b)) && a[common] == b[common] {
		common++
	}
	if max(len(a), len(b)) > width {
		start = max(0, common-before)
	}
	cut := func(text string) string {
		part := text[start:min(len(text), start+width)]
		if start > 0 {
			part = "..." + part
		}
		if len(text) > start+width {
			part += "..."
		}
		return strings.ToValidUTF8(part, "?")
	}
	return cut(a), cut(b)
}

// eachValue judges the columns that both messages have.
func (e *evidence) eachValue(p *pair, visit func(kind string, c *event.Column, theirs, ours *message.Field)) {
	for i := range p.ours.row {
		ours := &p.ours.row[i]
		at := slices.IndexFunc(p.theirs.row, func(f message.Field) bool { return string(f.Name) == string(ours.Name) })
		if c := e.columns[string(ours.Name)]; c != nil && at >= 0 {
			theirs := &p.theirs.row[at]
			if kind := judgeValue(&e.env.format.Format, c, theirs, ours); kind != "" {
				visit(kind, c, theirs, ours)
			}
		}
	}
}

// changedColumns counts the mismatches that a later message could remove. A row that is gone has one.
func (e *evidence) changedColumns(p *pair) (n int) {
	switch {
	case p.ours == nil && p.filtered:
		return 0
	case p.ours == nil:
		return 1
	}
	e.eachValue(p, func(kind string, _ *event.Column, _, _ *message.Field) {
		if kind != kindEqual && kind != kindValue {
			n++
		}
	})
	return n
}

func (e *evidence) add(p *pair) {
	theirs, ours := p.theirs, p.ours
	at := theirs.time
	switch {
	case ours == nil && p.filtered:
		e.note(Mismatch{Kind: kindFiltered, Setting: "filters"}, at) // the sink would not show its key
		return
	case ours == nil:
		e.note(Mismatch{Kind: kindDeleted, Key: theirs.label}, at)
		return
	}
	e.note(Mismatch{Kind: kindEqual}, at) // the table's comparable messages
	if theirs.keyText != ours.keyText {
		e.note(Mismatch{Kind: kindKey, Old: theirs.label, New: ours.label, Setting: keySettings}, at)
	}
	changed := false
	e.eachValue(p, func(kind string, c *event.Column, theirValue, ourValue *message.Field) {
		m := Mismatch{Kind: kind, Column: string(ourValue.Name)}
		if kind != kindEqual {
			m.Key = ours.label
			m.New = string(ourValue.Value)
			m.Setting = settingFor(&e.env.format.Format, c)
			if !c.Masked && c.TruncatedTo == 0 {
				m.Old = string(theirValue.Value)
			}
		}
		changed = changed || kind == kindStale
		e.note(m, at)
	})
	// A changed column may be the one that chooses the partition.
	if !changed && ours.partition >= 0 && ours.partition != theirs.partition {
		e.note(Mismatch{Kind: kindPartition, Key: ours.label, Old: strconv.Itoa(int(theirs.partition)), New: strconv.Itoa(int(ours.partition)), Setting: "partitioning"}, at)
	}
}

// conclude sorts the mismatches into differences and faults of the old tool. caughtUp is the result
// of awaitOldTool. keepsOldRows means that the sink drops some changes too, so they are no faults.
func (e *evidence) conclude(caughtUp, keepsOldRows bool) *Rehearsal {
	t := &e.table.result
	r := &Rehearsal{Destination: t.Destination, Sink: t.Sink, Table: t.Table, Topic: t.Topic, Name: t.Name, Compared: e.group(kindEqual, "").Rows, Differences: e.layout}
	r.WithoutMessage = max(0, e.rows-r.Compared)
	for _, id := range slices.SortedFunc(maps.Keys(e.groups), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
		e.classify(r, e.groups[id], caughtUp)
	}
	isOutbox := e.env.outboxOf(t.Name) != nil // it has events even if it has no rows
	unverifiable := r.Compared == 0 && e.hasRows
	publishesNothing := t.Refused() && !e.hasRows && !isOutbox
	switch {
	case t.Refused() && !publishesNothing: // verify's fix, such as a new key, would change the messages
		r.Reason = errcode.Join(errcode.Describe(t.Err).Problem, "compare it with binlogmq preview, and leave it out with --tables")
	case t.Err != nil && !publishesNothing:
		r.Reason = errcode.Line(t.Err)
	case unverifiable && e.noTopic:
		r.Reason = "its topic does not exist"
		r.Differences = append(r.Differences, Mismatch{Kind: kindTopic, New: t.Topic, Setting: "topic or routes"})
	case unverifiable:
		r.Reason = "no message has a key, and identifies one of its rows"
	}
	if keepsOldRows || unverifiable { // in the latter case, the keys may just have been misread
		r.OldTool = nil
	}
	r.MayBeLag = len(r.OldTool) > 0 && !caughtUp
	switch {
	case r.Reason != "":
		r.Status = NotVerified
	case len(r.Differences) > 0:
		r.Status = Different
	case r.Compared == 0:
		r.Status = Empty
	default:
		r.Status = Same
	}
	return r
}

// classify adds a group to r.
//
// A single row cannot say whether 10:00 for 11:00 is a missed update or another time zone. But a
// setting affects most values of a column, and the old tool's faults only a few.
func (e *evidence) classify(r *Rehearsal, g *mismatchGroup, caughtUp bool) {
	m, equal := g.Mismatch, e.group(kindEqual, g.Column)
	superseded := equal.newest > g.newest // as by an ALTER TABLE
	switch m.Kind {
	case kindEqual:
		return
	case kindFormat:
		if superseded {
			return
		}
		m.Setting = "codec, debezium.unwrap or the mode of a key column"
	case kindZeroDate:
		m.Setting = "maxwell.output_null_zerodates"
	case kindValue:
		if superseded {
			m.Kind = kindStale
		}
	case kindStale:
		if e.group(kindValue, m.Column).Rows > 0 && equal.Rows == 0 {
			return // such as "1234", which is also base64
		}
		// No setting changes one integer into another or into NULL, but a cascade does.
		c := e.columns[m.Column]
		isInteger := !c.Masked && (c.Class == event.ClassInt || c.Class == event.ClassUint)
		if m.Rows < equal.Rows || isInteger {
			break
		}
		neverMasked := c.Masked && equal.Rows == 0
		if caughtUp || neverMasked {
			m.Kind = kindValue
			break
		}
		r.Reason = fmt.Sprintf("most values of %s differ, because of a setting or because the old tool is behind", m.Column)
		r.OldTool = append(r.OldTool, m)
		return
	}
	if m.Kind == kindStale || m.Kind == kindDeleted {
		m.Setting = ""
		r.OldTool = append(r.OldTool, m)
	} else {
		r.Differences = append(r.Differences, m)
	}
}
