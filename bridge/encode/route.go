package encode

import (
	"fmt"
	"hash/crc32"
	"strings"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Names selects a broker's topic naming rules.
type Names uint8

// The rules for topic names.
const (
	AnyNames    Names = iota // no rule: any non-empty name
	KafkaNames               // 1 to 249 of A-Z a-z 0-9 . _ -, neither "." nor ".."
	PulsarNames              // [persistent://tenant/namespace/]topic; no character that breaks a URL
)

// check validates a topic name.
func (n Names) check(topic string) error {
	switch n {
	case KafkaNames:
		return checkKafka(topic)
	case PulsarNames:
		return checkPulsar(topic)
	default:
		if topic == "" {
			return fmt.Errorf("the topic name is empty")
		}
	}
	return nil
}

// checkKafka follows org.apache.kafka.common.internals.Topic.
func checkKafka(topic string) error {
	if topic == "" || topic == "." || topic == ".." {
		return fmt.Errorf("topic name %q is not allowed by Kafka", topic)
	}
	if len(topic) > 249 {
		return fmt.Errorf("topic name %q has %d characters, Kafka allows 249", topic, len(topic))
	}
	for _, c := range topic {
		if !kafkaRune(c) {
			return fmt.Errorf("topic name %q contains %q, Kafka allows only A-Z a-z 0-9 . _ -", topic, c)
		}
	}
	return nil
}

// checkPulsar follows org.apache.pulsar.common.naming: tenant and namespace
// are of [-=:.\w]; the local name is free but travels in URLs, and its suffix
// "-partition-N" names a partition.
func checkPulsar(topic string) error {
	rest, local := topic, topic
	if domain, path, ok := strings.Cut(rest, "://"); ok {
		if domain != "persistent" {
			return fmt.Errorf("topic name %q: domain %q is not \"persistent\"", topic, domain)
		}
		parts := strings.Split(path, "/")
		if len(parts) != 3 {
			return fmt.Errorf("topic name %q is not persistent://tenant/namespace/topic", topic)
		}
		for _, p := range parts[:2] {
			if p == "" || strings.IndexFunc(p, func(r rune) bool { return !namespaceRune(r) }) >= 0 {
				return fmt.Errorf("topic name %q: invalid tenant or namespace %q", topic, p)
			}
		}
		local = parts[2]
	} else if parts := strings.Split(rest, "/"); len(parts) == 3 {
		return checkPulsar("persistent://" + topic)
	} else if len(parts) != 1 {
		return fmt.Errorf("topic name %q is neither topic nor tenant/namespace/topic", topic)
	}
	if local == "" {
		return fmt.Errorf("topic name %q: the topic's own name is empty", topic)
	}
	for _, c := range local {
		if c <= ' ' || c >= 0x7f || strings.ContainsRune(`/\%?#"<>^{}|`+"`", c) {
			return fmt.Errorf("topic name %q contains %q, which Pulsar's URLs cannot carry", topic, c)
		}
	}
	if _, number, found := strings.CutLast(local, "-partition-"); found && digits(number) {
		return fmt.Errorf("topic name %q ends with a partition suffix", topic)
	}
	return nil
}

func kafkaRune(r rune) bool { return r != '=' && r != ':' && namespaceRune(r) }

// naming decides how schema and table names appear in topics.
type naming struct {
	Names
	compatible bool // see Settings.compatible
}

func (o *Options) naming() naming { return naming{o.Names, o.compatible()} }

// Escape makes a schema or table name legal on every broker. It replaces each
// illegal character with "_". Unlike Debezium and Maxwell, it then appends the
// name's CRC-32, which keeps different names apart whichever appears first.
func (n naming) Escape(name string) string {
	if checkKafka(name) == nil && checkPulsar(name) == nil {
		return name
	}
	legal := strings.Map(func(r rune) rune {
		if kafkaRune(r) {
			return r
		}
		return '_'
	}, name)
	if n.compatible {
		return legal
	}
	return fmt.Sprintf("%s_%08x", legal, crc32.ChecksumIEEE([]byte(name)))
}

func namespaceRune(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("_-=:.", r)
}

func digits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// router makes topic names from a template. It is safe for concurrent use.
type router struct {
	text  string
	parts []topicname.Piece
	names naming

	mu    sync.Mutex
	taken map[string]tablename.Name // owning table of each topic whose name could collide
}

// maxTaken bounds the topics remembered (I9).
const maxTaken = 1 << 16

// newRouter parses a template: text with {destination}, {schema} and {table}.
// Only the fields given are allowed. A template that no table could satisfy is an error.
func newRouter(template, destination string, names naming, fields []string) (*router, error) {
	pieces, err := topicname.Parse(template, fields)
	if err != nil {
		return nil, err
	}
	r := &router{text: template, names: names}
	for _, p := range pieces {
		switch p.Field {
		case "":
			r.literal(p.Text)
		case "destination":
			r.literal(destination)
		default:
			r.parts = append(r.parts, p)
		}
	}
	if _, err := r.expand("x", "x"); err != nil {
		return nil, fmt.Errorf("topic template %q: %w", template, err)
	}
	return r, nil
}

// TopicNames returns a function that maps tables to topics by a template. The
// function is safe for concurrent use. It fails if a name violates the broker's
// rules or collides with that of a previously resolved table.
func TopicNames(template, destination string, names Names, compatible bool) (topic func(schema, table string) (string, error), err error) {
	r, err := newRouter(template, destination, naming{names, compatible}, topicname.OfTable)
	if err != nil {
		return nil, err
	}
	return r.topic, nil
}

func (r *router) literal(s string) {
	if s == "" {
		return
	}
	if n := len(r.parts); n > 0 && r.parts[n-1].Field == "" {
		r.parts[n-1].Text += s
		return
	}
	r.parts = append(r.parts, topicname.Piece{Text: s})
}

// topic returns a table's topic. A template with both schema and table gives
// each table its own topic. If two names collide ("a.b"."c" and "a"."b.c"), the
// second fails because consumers could not distinguish the tables.
func (r *router) topic(schema, table string) (string, error) {
	topic, err := r.legal(schema, table)
	if err != nil || !r.ambiguous(schema, table) {
		return topic, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t := tablename.Name{Schema: schema, Table: table}
	if other, ok := r.taken[topic]; ok && other != t {
		return "", fmt.Errorf("topic %q is already used by table %q of schema %q: the names collide in the template %q", topic, other.Table, other.Schema, r.text)
	}
	if r.taken == nil || len(r.taken) >= maxTaken {
		r.taken = map[string]tablename.Name{}
	}
	r.taken[topic] = t
	return topic, nil
}

// ambiguous reports whether another table may have the same topic although the template names both schema and table.
func (r *router) ambiguous(schema, table string) bool {
	var fields []int
	schemas := 0
	for i, p := range r.parts {
		if p.Field != "" {
			fields = append(fields, i)
		}
		if p.Field == "schema" {
			schemas++
		}
	}
	if schemas == 0 || schemas == len(fields) {
		return false // tables share topics by the user's own choice
	}
	if len(fields) != 2 || fields[1] != fields[0]+2 {
		return true
	}
	// A collision requires a second occurrence of the separator.
	between := r.parts[fields[0]+1].Text
	first, second := schema, table
	if r.parts[fields[0]].Field == "table" {
		first, second = table, schema
	}
	joined := first + between + second
	return strings.Index(joined, between) != strings.LastIndex(joined, between)
}

// legal expands the template, and escapes the names if the broker requires it.
func (r *router) legal(schema, table string) (string, error) {
	if topic, err := r.expand(schema, table); err == nil && !r.names.compatible {
		return topic, nil
	}
	return r.expand(r.names.Escape(schema), r.names.Escape(table))
}

func (r *router) expand(schema, table string) (string, error) {
	var b strings.Builder
	for _, p := range r.parts {
		switch p.Field {
		case "schema":
			b.WriteString(schema)
		case "table":
			b.WriteString(table)
		default:
			b.WriteString(p.Text)
		}
	}
	topic := b.String()
	if err := r.names.check(topic); err != nil {
		return "", err
	}
	return topic, nil
}
