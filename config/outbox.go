package config

import (
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
)

// Outbox publishes the inserted rows of a table as application events.
type Outbox struct {
	// One `schema.table` pattern.
	// Required.
	Table string `yaml:"table"`
	// The column for the `id` header.
	ID string `yaml:"id" default:"id"`
	// The column for the message key.
	Key string `yaml:"key" default:"aggregateid"`
	// The column for the message value.
	Payload string `yaml:"payload" default:"payload"`
	// The column that chooses the topic.
	RouteBy string `yaml:"route_by" default:"aggregatetype"`
	// Must match all of that column's value. A value that does not match is itself the topic.
	RouteRegex string `yaml:"route_regex" default:"(.*)"`
	// May use the groups `$0` to `$9`, `{destination}`, `{schema}` and `{table}`.
	Topic string `yaml:"topic" default:"outbox.event.$1"`
	// Further columns to publish.
	Fields []OutboxField `yaml:"fields"`
	// `raw` is the column's text or bytes. The others are those of Kafka Connect's JsonConverter, without and with
	// schemas.
	KeyFormat string `yaml:"key_format" enum:"raw,json,json_schema" default:"raw"`
	// As `key_format`.
	// Default: `raw`, or `json` if other keys need it.
	ValueFormat string `yaml:"value_format" enum:"raw,json,json_schema"`
	// Write a JSON payload as an object instead of a string.
	ExpandJSON bool `yaml:"expand_json"`
	// Keep the null members of an expanded payload.
	KeepNulls bool `yaml:"keep_nulls"`
	// Publish a NULL or blank payload as a tombstone.
	TombstoneOnEmpty bool `yaml:"tombstone_on_empty"`
	// For updates of outbox rows, which are not events.
	OnUpdate string `yaml:"on_update" enum:"skip,stop" default:"skip"`
	// For a row without a valid topic or partition. `divert` publishes it as an ordinary change of its table.
	OnBadRow string `yaml:"on_bad_row" enum:"stop,skip,divert" default:"stop"`
	// A row that needs one more topic is a bad row.
	MaxTopics int `yaml:"max_topics" default:"100"`
}

// OutboxField adds a column to outbox messages.
type OutboxField struct {
	// The column.
	// Required.
	Column string `yaml:"column"`
	// `envelope` makes the value an object with `payload` and these fields. `partition` needs an integer column.
	Placement string `yaml:"placement" enum:"header,envelope,partition" default:"header"`
	// The name of the header or envelope field. Avoid the names of binlogmq's own headers.
	// Default: the column.
	Name string `yaml:"name"`
	// Allow the column to be missing.
	IfExists bool `yaml:"if_exists"`
}

func (o *Outbox) setDefaults() {
	for i := range o.Fields {
		def(&o.Fields[i].Name, o.Fields[i].Column)
	}
	if o.needsJSON() {
		def(&o.ValueFormat, "json")
	}
	def(&o.ValueFormat, "raw")
}

func (o *Outbox) needsJSON() bool {
	return o.ExpandJSON || slices.ContainsFunc(o.Fields, func(f OutboxField) bool { return f.Placement == "envelope" })
}

func (r *report) checkOutbox(key string, o *Outbox, headers []string) {
	r.require(o.Table != "", key+".table", "required")
	r.checkRuleTable(key, o.Table)
	r.checkTemplate(key+".topic", o.Topic, topicname.OfTable)
	if regex, err := topicname.Regex(o.RouteRegex); err != nil {
		r.invalid(key+".route_regex", "%v", err).withFix("use RE2 syntax, which has no lookaround or backreferences")
	} else if missing := topicname.MissingGroup(o.Topic, regex); missing != "" {
		r.invalid(key+".topic", "%s refers to no group", missing).withFix("add parentheses to route_regex")
	}
	r.require(o.ValueFormat != "raw" || !o.needsJSON(), key+".value_format", "raw allows neither expand_json nor envelope fields").withFix("use json")
	r.require(o.ExpandJSON || !o.KeepNulls, key+".keep_nulls", "requires expand_json: true")
	r.require(o.MaxTopics > 0 && o.MaxTopics <= 10_000, key+".max_topics", "must be between 1 and 10000")
	taken := map[string][]string{"header": slices.Concat([]string{"id"}, headername.Reserved, headers), "envelope": {"payload"}}
	for i, f := range o.Fields {
		key, names := indexKey(key+".fields", i), taken[f.Placement]
		r.require(f.Column != "", key+".column", "required")
		if f.Placement == "partition" {
			r.require(len(names) == 0, key+".placement", "only one column can choose the partition")
		} else {
			r.require(!slices.Contains(names, f.Name), key+".name", "%s collides with another %s field", show(f.Name), f.Placement).withFix("choose another name")
		}
		taken[f.Placement] = append(names, f.Name)
	}
}
