package transform

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
)

// OutboxRule publishes the inserted rows of some tables as application events.
// The first matching rule applies.
type OutboxRule struct {
	Table      string        `json:"table"`
	ID         string        `json:"id"`
	Key        string        `json:"key"`
	Payload    string        `json:"payload"`
	RouteBy    string        `json:"route_by"`
	RouteRegex string        `json:"route_regex,omitempty"` // (.*) by default
	Topic      string        `json:"topic"`
	Fields     []OutboxField `json:"fields,omitempty"`

	// A format is raw (the default), json, json_schema or text, which is raw with
	// encoded binary columns.
	KeyFormat        string `json:"key_format,omitempty"`
	ValueFormat      string `json:"value_format,omitempty"`
	SchemaPrefix     string `json:"schema_prefix,omitempty"` // starts the names of envelope schemas
	ExpandJSON       bool   `json:"expand_json,omitempty"`
	KeepNulls        bool   `json:"keep_nulls,omitempty"`
	TombstoneOnEmpty bool   `json:"tombstone_on_empty,omitempty"`

	OnUpdate  string `json:"on_update,omitempty"`  // skip (default) or stop
	OnBadRow  string `json:"on_bad_row,omitempty"` // stop (default), skip or divert
	MaxTopics int    `json:"max_topics"`
}

// OutboxField adds a column to outbox messages.
type OutboxField struct {
	Column    string `json:"column"`
	Placement string `json:"placement"` // header, envelope or partition
	Name      string `json:"name"`
	IfExists  bool   `json:"if_exists,omitempty"`
}

type outboxRule struct {
	OutboxRule
	entry
	regex *regexp.Regexp
}

func newOutboxRule(spec OutboxRule, e entry) (r *outboxRule, err error) {
	r = &outboxRule{OutboxRule: spec, entry: e}
	if r.regex, err = topicname.Regex(cmp.Or(r.RouteRegex, defaults.OutboxRouteRegex)); err != nil {
		return nil, r.errorf("route_regex", "%v", err)
	}
	return r, r.selectTables(r.Table)
}

func (p *Program) outboxRule(t *event.Table) *outboxRule {
	for _, r := range p.outbox {
		if r.matches(t) {
			return r
		}
	}
	return nil
}

// IsOutbox reports whether t is an outbox table. The other outbox methods require it.
func (p *Program) IsOutbox(t *event.Table) bool { return p.outboxRule(t) != nil }

// OutboxTopics returns the topic template for t, in which only groups are left
// to expand. The topics share the namespace of defaultTopic.
func (p *Program) OutboxTopics(t *event.Table, destination, defaultTopic string, namer Namer) (string, error) {
	r := p.outboxRule(t)
	template := strings.NewReplacer("{destination}", destination, "{schema}", namer.Escape(t.Schema), "{table}", namer.Escape(t.Name)).Replace(r.Topic)
	if namespace, _ := splitNamespace(defaultTopic); !strings.Contains(template, "/") {
		template = namespace + template
	}
	example := topicname.ReplaceGroups(template, slices.Repeat([]string{"x"}, r.regex.NumSubexp()+1))
	if _, err := namer.Topic(example, t.Schema, t.Name); err != nil {
		return "", r.errorf("topic", "%v", err).WithFix("change the outbox topic")
	}
	return template, nil
}

// OutboxKey returns the source column of the message key.
func (p *Program) OutboxKey(t *event.Table) ([]int, error) {
	r := p.outboxRule(t)
	key, err := r.bind("key", r.Key, t, nil)
	return []int{key.index}, err
}

// Outbox turns the rows of one table into events. Its methods take rows that
// the column rules have projected.
type Outbox struct {
	*outboxRule
	encoder codec.ColumnEncoder

	keyColumn, payload, route outboxColumn
	partition                 []outboxColumn // at most one
	headers, envelope         []outboxColumn
}

// outboxColumn is a column of a projected row.
type outboxColumn struct {
	index  int
	field  string // the configuration key that names it
	name   string // of its header or envelope field
	how    treatment
	schema []byte
}

func (r *outboxRule) bind(field, name string, t *event.Table, p *Projection) (outboxColumn, error) {
	c := outboxColumn{index: FollowColumn(t, name), field: field}
	if c.index < 0 {
		return c, r.missingColumn(field, name, t, "set "+field+" to one of them")
	}
	if p == nil {
		return c, nil
	}
	if c.index = slices.Index(p.from, c.index); c.index < 0 {
		return c, r.errorf(field, "a column rule removes column %q", name).WithFix("keep the column, or name another")
	}
	if i := slices.IndexFunc(p.edits, func(e edit) bool { return e.index == c.index }); i >= 0 {
		c.how = p.edits[i].treatment
	}
	return c, nil
}

// Outbox binds the outbox rule of t to the result of its column rules.
func (p *Program) Outbox(t *event.Table, columns Columns, encoder codec.ColumnEncoder) (_ *Outbox, err error) {
	o := &Outbox{outboxRule: p.outboxRule(t), encoder: encoder}
	bind := func(field, column, name string, projection *Projection) outboxColumn {
		c, failure := o.bind(field, column, t, projection)
		if err = cmp.Or(err, failure); failure == nil {
			c.name, c.schema = name, encoder.AppendColumnSchema(nil, &projection.tableOr(t).Columns[c.index])
		}
		return c
	}
	o.keyColumn = bind("key", o.Key, "", columns.Key)
	o.payload = bind("payload", o.Payload, "payload", columns.Value)
	o.route = bind("route_by", o.RouteBy, "", columns.Value)
	o.headers = []outboxColumn{bind("id", o.ID, "id", columns.Value)}
	table := columns.Value.tableOr(t)
	for _, f := range o.Fields {
		if f.IfExists && FindColumn(table, f.Column) < 0 {
			continue
		}
		list := &o.headers
		switch f.Placement {
		case "envelope":
			list = &o.envelope
		case "partition":
			list = &o.partition
		}
		*list = append(*list, bind("fields", f.Column, f.Name, columns.Value))
	}
	if err != nil {
		return nil, err
	}
	return o, o.checkTypes(table)
}

func (o *Outbox) checkTypes(t *event.Table) error {
	mismatch := func(c outboxColumn, want string) error {
		column := &t.Columns[c.index]
		return o.errorf(c.field, "column %q has type %s", column.Name, column.SQLType).WithFixf("name %s", want)
	}
	isInteger := func(c outboxColumn) bool { return hasClass(&t.Columns[c.index], event.ClassInt, event.ClassUint) }
	switch {
	case !isText(&t.Columns[o.route.index]) && !isInteger(o.route):
		return mismatch(o.route, "a text or integer column")
	case len(o.partition) > 0 && !isInteger(o.partition[0]):
		return mismatch(o.partition[0], "an integer column for the partition")
	case o.ExpandJSON && !isString(&t.Columns[o.payload.index]):
		return mismatch(o.payload, "a JSON or text column, or remove expand_json")
	}
	return nil
}

// Compare reports whether two bindings of one rule and table give their events
// the same topics, keys and partitions, and the same headers and values.
func (o *Outbox) Compare(other *Outbox) (samePlacement, sameContent bool) {
	same := func(a, b outboxColumn) bool { return a.name == b.name && a.how.same(b.how) }
	return same(o.route, other.route) && same(o.keyColumn, other.keyColumn) && slices.EqualFunc(o.partition, other.partition, same),
		same(o.payload, other.payload) && slices.EqualFunc(o.headers, other.headers, same) && slices.EqualFunc(o.envelope, other.envelope, same)
}

// RowError returns the error for a row that is not a valid event.
func (o *Outbox) RowError(field, problem string) *errcode.Message {
	return errcode.SinkOutboxRow.Errorf("%s: %s", o.locate(field), problem)
}

// AppendRoute appends the text that chooses a row's topic. It is empty for NULL.
func (o *Outbox) AppendRoute(dst []byte, r *event.Row) ([]byte, error) {
	dst, _, err := o.appendColumn(dst, r, &o.route, formatRaw)
	return dst, err
}

// TopicOf expands the result of OutboxTopics for the result of AppendRoute.
func (o *Outbox) TopicOf(template, route string) (string, error) {
	if route == "" {
		return "", o.RowError("route_by", "the column is NULL or empty")
	}
	namespace, pattern := splitNamespace(template)
	topic := namespace + route
	if groups := o.regex.FindStringSubmatch(route); groups != nil {
		topic = topicname.ReplaceGroups(template, groups)
	}
	// Data must not choose another namespace, or a topic of the broker or of binlogmq.
	_, local := splitNamespace(topic)
	internal := func(prefix string) bool {
		return strings.HasPrefix(local, prefix) && !strings.HasPrefix(pattern, prefix)
	}
	if strings.Count(topic, "/") != strings.Count(template, "/") || len(local) > maxTopicLength || internal("_") || internal("binlogmq") {
		return "", o.RowError("route_by", "the value has a slash, is too long, or names an internal topic")
	}
	return topic, nil
}

// maxTopicLength is Kafka's limit. For other brokers it bounds the saved state.
const maxTopicLength = 249

// Partition returns the partition among n that a row names, or -1 if it names none.
func (o *Outbox) Partition(r *event.Row, n int32) (int32, error) {
	if len(o.partition) == 0 || n <= 0 {
		return -1, nil
	}
	v := &r.After[o.partition[0].index]
	switch partition, err := v.Uint64(); {
	case v.IsNull():
		return -1, nil
	case v.IsAbsent():
		return 0, missingFromImage(&o.entry, "fields", v.Column())
	case err != nil || partition >= uint64(n):
		return 0, o.RowError("fields", "the row names a partition that its topic does not have")
	default:
		return int32(partition), nil
	}
}
