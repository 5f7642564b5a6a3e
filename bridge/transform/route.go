package transform

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
)

// Route overrides the topic of some tables. The first matching route applies.
type Route struct {
	Table      string `json:"table,omitempty"`
	Regex      string `json:"regex,omitempty"`       // matches all of schema.table
	TopicRegex string `json:"topic_regex,omitempty"` // matches all of the default topic, without a namespace

	Topic         string `json:"topic"` // a template that may also use $0 to $9; empty keeps the default topic
	Lowercase     bool   `json:"lowercase,omitempty"`
	RenameSchemas bool   `json:"rename_schemas,omitempty"`

	KeyField string `json:"key_field,omitempty"` // added to message keys; empty for none
	KeyValue string `json:"key_value,omitempty"` // its template, which may also use {topic}
	KeyRegex string `json:"key_regex,omitempty"` // provides the groups of KeyValue from the default topic
}

type route struct {
	Route
	entry
	regex, keyRegex *regexp.Regexp
}

func newRoute(spec Route, e entry) (r *route, err error) {
	r = &route{Route: spec, entry: e}
	if r.regex, err = topicname.Regex(cmp.Or(r.Regex, r.TopicRegex)); err != nil {
		return nil, r.errorf("regex", "%v", err)
	}
	if r.keyRegex, err = topicname.Regex(r.KeyRegex); err != nil {
		return nil, r.errorf("key_regex", "%v", err)
	}
	return r, r.selectTables(r.Table)
}

// Routing is the result of the routes for one table.
type Routing struct {
	Topic      string // empty if no route matches
	SchemaName string // see event.Table.SchemaName
	KeyField   string

	keyValue string
	route    *route
}

// KeyValue returns the value of KeyField, or "" if there is no such field.
func (r Routing) KeyValue() string {
	if r.KeyField == "" {
		return ""
	}
	return r.keyValue
}

// Namer applies a broker's rules for topic names.
type Namer interface {
	// Escape makes part of a schema or table name legal in a topic.
	Escape(name string) string
	// Topic expands a topic template for a table.
	Topic(template, schema, table string) (string, error)
}

// Route applies the first route that matches t.
func (p *Program) Route(t *event.Table, destination, defaultTopic string, namer Namer) (Routing, error) {
	_, local := splitNamespace(defaultTopic)
	for _, r := range p.routes {
		var groups []string
		if r.Regex != "" {
			groups = r.regex.FindStringSubmatch(t.FullName())
		} else if r.TopicRegex != "" {
			groups = r.regex.FindStringSubmatch(local)
		}
		if !r.matches(t) || r.regex != nil && groups == nil {
			continue
		}
		topic, err := r.topic(t, defaultTopic, groups, namer)
		if err != nil {
			return Routing{}, r.errorf("topic", "%v", err).WithFix("change the route's topic")
		}
		to := Routing{Topic: topic, KeyField: r.KeyField, keyValue: r.keyValue(t, destination, local, groups), route: r}
		if r.RenameSchemas {
			_, to.SchemaName = splitNamespace(topic)
		}
		return to, nil
	}
	return Routing{}, nil
}

func (r *route) topic(t *event.Table, defaultTopic string, groups []string, namer Namer) (string, error) {
	if r.Topic == "" {
		return defaultTopic, nil
	}
	fold := func(name string) string {
		if r.Lowercase {
			return strings.ToLower(name)
		}
		return name
	}
	escaped := make([]string, len(groups))
	for i, g := range groups {
		if g != "" {
			escaped[i] = namer.Escape(fold(g))
		}
	}
	template := topicname.ReplaceGroups(r.Topic, escaped)
	if namespace, _ := splitNamespace(defaultTopic); !strings.Contains(template, "/") {
		template = namespace + template
	}
	return namer.Topic(template, fold(t.Schema), fold(t.Name))
}

func (r *route) keyValue(t *event.Table, destination, defaultTopic string, groups []string) string {
	if r.keyRegex != nil {
		if groups = r.keyRegex.FindStringSubmatch(defaultTopic); groups == nil {
			return defaultTopic
		}
	}
	fields := strings.NewReplacer("{destination}", destination, "{schema}", t.Schema, "{table}", t.Name, "{topic}", defaultTopic)
	return fields.Replace(topicname.ReplaceGroups(r.KeyValue, groups))
}

// splitNamespace splits a Pulsar topic after its last slash.
func splitNamespace(topic string) (namespace, local string) {
	i := strings.LastIndexByte(topic, '/') + 1
	return topic[:i], topic[i:]
}
