package encode

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/sink"
)

// Options are a sink's output settings and what they are applied with. Fields
// without a comment have the meaning of those in bridge.Options.
type Options struct {
	Settings

	Sink   sink.Sink // is asked about topics and features; receives no messages
	Codec  codec.Codec
	Logger *slog.Logger

	Registry      bool            // Avro messages start with a schema ID; otherwise the broker stores the schemas
	TextSchema    sink.SchemaType // sink.AvroSchema means none
	KeyValue      bool
	Transactional bool // the sink keeps transactions whole, so their ends are marked

	Names         Names
	OutboxEncoder codec.ColumnEncoder
	Heartbeat     *Heartbeat
	Successor     *Settings // the current settings, in a replay under saved ones
	Mirror        bool
	Safeguards    codec.Safeguards

	AllowPartialRows bool

	// FindRenames adds the renames in the unread binlog to the lineage of tables. It is called
	// before a rule stops the sink at a missing column. It may be nil.
	FindRenames func(context.Context) error
}

// compiled holds the values derived from Options.
type compiled struct {
	guarded      codec.Codec // Options.Codec with Options.Safeguards
	destination  []byte
	topics       *router
	dead         *router // DeadLetterOversize; else nil
	keys         []keyOverride
	headers      []header
	extraHeaders []sink.Header // sorted by name; all messages share the values
	tables       tableSelection

	ddlTopic, transactionTopic, heartbeatTopic string // "" if disabled

	rules           *transform.Program
	routed          *routedTopics
	successor       *transform.Program // nil without Options.Successor
	successorTables tableSelection

	notesMu sync.Mutex
	notes   map[string]bool // see logLineage

	formsFull atomic.Bool // see saveForms

	commitTime bool // one of headers is headerCommitTime

	newKeyHeader, oldKeyHeader string // those of a codec.KeyLinker; else empty

	headerWriter codec.HeaderWriter // nil if the codec adds no headers
	codecHeaders []string
}

type keyOverride struct {
	filter  *tablefilter.Filter
	columns []string
}

// compile fills c. It reports all invalid options together.
func (o *Options) compile(c *compiled) (err error) {
	var faults []error
	fault := func(format string, args ...any) { faults = append(faults, fmt.Errorf(format, args...)) }
	c.guarded = guard(o.Codec, o.Safeguards)
	c.destination = []byte(o.Destination)
	if c.topics, err = newRouter(o.Topic, o.Destination, o.naming(), topicname.OfTable); err != nil {
		fault("topic: %w", err)
	}
	o.compileFixedTopics(c, fault)
	o.compileOversize(c, fault)
	o.compileTables(c, fault)
	o.compileKeys(c, fault)
	if c.headers, err = parseHeaders(o.Headers); err != nil {
		faults = append(faults, err)
	}
	o.compileExtraHeaders(c, fault)
	c.commitTime = slices.Contains(c.headers, headerCommitTime)
	if w, ok := o.Codec.(codec.HeaderWriter); ok {
		c.headerWriter, c.codecHeaders = w, w.HeaderNames()
	}
	if len(faults) > 0 {
		return errors.Join(faults...)
	}
	return o.compileRules(c)
}

// compileFixedTopics compiles the topics that belong to no table.
func (o *Options) compileFixedTopics(c *compiled, fault func(string, ...any)) {
	expand := func(key, template string) (topic string) {
		if r, err := newRouter(template, o.Destination, o.naming(), topicname.OfNone); err != nil {
			fault("%s: %w", key, err)
		} else {
			topic, _ = r.topic("", "")
		}
		return topic
	}
	if o.DDLTopic != "" {
		c.ddlTopic = expand("ddl_topic", o.DDLTopic)
	}
	if o.Transactions != nil {
		c.transactionTopic = expand("transactions.topic", o.Transactions.Topic)
	}
	if o.Heartbeat != nil {
		c.heartbeatTopic = expand("heartbeat.topic", o.Heartbeat.Topic)
	}
}

func (o *Options) compileKeys(c *compiled, fault func(string, ...any)) {
	for i, k := range o.KeyColumns {
		f, err := tablefilter.New(k.Tables)
		switch {
		case err != nil:
			fault("key columns %d: %w", i, err)
		case len(k.Tables) == 0 || len(k.Columns) == 0:
			fault("key columns %d: tables and columns are required", i)
		}
		c.keys = append(c.keys, keyOverride{f, k.Columns})
	}
	if l, ok := o.Codec.(codec.KeyLinker); ok {
		c.newKeyHeader, c.oldKeyHeader = l.KeyHeaders()
	}
}
