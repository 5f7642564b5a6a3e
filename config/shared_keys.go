package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Two sinks can write one key for different rows. For example, the destinations eu and us each have
// shop.orders, and both send {"id":1} to the topic shop.orders. Compaction then keeps only one
// row, and a delete in us is a tombstone for the row of eu. No default is right: a longer key would
// break the consumers of shards whose IDs never overlap. So the file must choose.
//
// Only the configuration decides, so that creating a table cannot make a file invalid.

// keyedOutput is a part of a sink that chooses topics and keys: a route, or the sink's own topic.
type keyedOutput struct {
	key         string // in the file
	destination *Destination
	sink        *Sink
	brokers     []string
	topic       string // a template with {schema} and {table}
	label       string // a template for all that a key has besides the row's columns
	scope       string // topic and label; within it, the row's columns must be unique
	hasKeyField bool
	accepted    bool // the file says that equal keys are meant, or imitates another tool

	lists  [][]string              // a table belongs to the output if all of them select it
	tables func() []tablename.Name // of lists; slow for long ones, and rarely needed
}

// checkSharedKeys refuses each output that can overwrite the rows of another sink, or be overwritten.
func (r *report) checkSharedKeys(c *Config) {
	if !r.onlyRefusals() { // it needs valid patterns
		return
	}
	var outputs []*keyedOutput
	c.eachSink(func(key string, d *Destination, s *Sink) {
		outputs = append(outputs, r.keyedOutputs(key, d, s)...)
	})
	byLabel := groupByLabel(outputs)
	for _, o := range outputs {
		if o.accepted || r.full() {
			continue
		}
		rivals := byLabel[o.label]
		if i := slices.IndexFunc(rivals, o.collidesWith); i >= 0 {
			r.refuse(o.key, "it can write the same keys to topic %s as sink %s/%s does for other rows, so each could overwrite or delete the other's", o.topic,
				rivals[i].destination.Name, rivals[i].sink.Name).
				withFix(o.fix())
		}
	}
}

// groupByLabel keeps a file with thousands of destinations from comparing all pairs. Among equal
// outputs it keeps those of two sinks, so that each finds one of another sink.
func groupByLabel(outputs []*keyedOutput) map[string][]*keyedOutput {
	groups := map[string][]*keyedOutput{}
	sinks := map[string][]*Sink{}
	for _, o := range outputs {
		settings := fmt.Sprintf("%q %q %q %q", o.scope, o.brokers, o.destination.Source.Address, o.lists)
		if kept := sinks[settings]; len(kept) < 2 && !slices.Contains(kept, o.sink) {
			sinks[settings] = append(kept, o.sink)
			groups[o.label] = append(groups[o.label], o)
		}
	}
	return groups
}

func (o *keyedOutput) fix() string {
	const accept = "; if their keys never overlap, add `unique_keys: false`"
	switch {
	case o.sink.Pulsar != nil: // a topic has one producer at a time
		return "give each its own topic, for example with {destination}" + accept
	case o.hasKeyField:
		return "give each its own topic, or its own key_value or debezium.topic.prefix" + accept
	case o.sink.FollowsDebezium():
		return "give each its own topic, or its own debezium.topic.prefix and `unique_keys: true`" + accept
	}
	return "give each its own topic, for example with {destination}, or add `unique_keys: true`, which extends the keys" + accept
}

// keyedOutputs returns nil for a sink whose keys identify no rows at a broker.
func (r *report) keyedOutputs(key string, d *Destination, s *Sink) (outputs []*keyedOutput) {
	if s.File != nil || !s.hasRowKeys() {
		return nil
	}
	unrouted := []string{tablefilter.All}
	for _, o := range s.Outbox { // its keys are the application's
		unrouted = append(unrouted, "!"+o.Table)
	}
	add := func(key, pattern, topic string, keys *Route, declined bool) {
		o := &keyedOutput{key: key, destination: d, sink: s, accepted: declined || s.Imitates()}
		o.setTemplates(topic, keys)
		o.lists = [][]string{d.Tables, tablefilter.AsWritten(s.Tables), slices.Clip(unrouted), {cmp.Or(pattern, tablefilter.All)}}
		o.tables = sync.OnceValue(func() []tablename.Name { return tablefilter.Common(o.lists...) })
		outputs = append(outputs, o)
	}
	for i := range s.Routes {
		route, routeKey := &s.Routes[i], indexKey(key+".routes", i)
		explicit := r.lines == nil || r.given(routeKey+".unique_keys") // in code, a default looks like a choice
		add(routeKey, route.Table, route.Topic, route, explicit && !*route.UniqueKeys)
		if route.Table != "" { // what an expression leaves for later routes is unknown
			unrouted = append(unrouted, "!"+route.Table)
		}
	}
	add(key, "", s.Topic, s.KeyRoute(), s.UniqueKeys != nil && !*s.UniqueKeys)
	return outputs
}

// setTemplates takes the route that may extend the keys, or nil.
func (o *keyedOutput) setTemplates(topic string, keys *Route) {
	s := o.sink
	namespace := s.Topic[:strings.LastIndexByte(s.Topic, '/')+1]
	if s.Kafka != nil {
		o.brokers = s.Kafka.Brokers
	} else {
		o.brokers = []string{s.Pulsar.URL}
	}
	if !strings.Contains(topic, "/") {
		topic = namespace + topic
	}
	label := ""
	o.hasKeyField = keys != nil && *keys.UniqueKeys
	if o.hasKeyField {
		label = keys.KeyField + "=" + strings.ReplaceAll(keys.KeyValue, "{topic}", s.Topic)
	}
	hasGroups := strings.Contains(label, "$") // they are parts of the table's name
	if hasGroups || s.Codec == "maxwell" {
		label += " {schema}.{table}"
	}
	o.topic = strings.ReplaceAll(topic, "{destination}", o.destination.Name)
	o.label = strings.ReplaceAll(label, "{destination}", o.destination.Name)
	o.scope = o.topic + " " + o.label
}

// collidesWith reports whether two outputs can give different rows the same topic and key.
func (o *keyedOutput) collidesWith(other *keyedOutput) bool {
	own, theirs := o.scope, other.scope
	if o.sink == other.sink || !beginAlike(own, theirs) || !lists.Overlap(o.brokers, other.brokers) {
		return false
	}
	sameServer := lists.Overlap(o.destination.Source.Address, other.destination.Source.Address)
	inBoth := func(field string) bool { return strings.Contains(own, field) && strings.Contains(theirs, field) }
	bySchema, byTable := inBoth("{schema}"), inBoth("{table}")
	if bySchema && byTable && (sameServer || own != theirs) {
		return false
	}

	// A field of only one template must have one value, as shop has for {schema}.{table} and shop.{table}.
	expand := func(template string, t tablename.Name) string {
		if !bySchema {
			template = strings.ReplaceAll(template, "{schema}", t.Schema)
		}
		if !byTable {
			template = strings.ReplaceAll(template, "{table}", t.Table)
		}
		return template
	}
	for _, a := range o.tables() {
		for _, b := range other.tables() {
			schemasSeparate := bySchema && !tablefilter.MayEqual(a.Schema, b.Schema)
			namesSeparate := byTable && !tablefilter.MayEqual(a.Table, b.Table)
			if schemasSeparate || namesSeparate || expand(own, a) != expand(theirs, b) {
				continue
			}
			if bySchema && byTable { // only a table of both counts, and an exclusion may remove it
				return len(tablefilter.Common(slices.Concat(o.lists, other.lists)...)) > 0
			}
			mergesSchemas := !bySchema && !isOneName(a.Schema, b.Schema)
			mergesNames := !byTable && !isOneName(a.Table, b.Table)
			if !sameServer || mergesSchemas || mergesNames {
				return true
			}
		}
	}
	return false
}

// beginAlike compares two templates up to their first field, which spares most pairs their lists of tables.
func beginAlike(a, b string) bool {
	a, _, _ = strings.Cut(a, "{")
	b, _, _ = strings.Cut(b, "{")
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

func isOneName(a, b string) bool { return a == b && !tablefilter.HasWildcards(a) }
