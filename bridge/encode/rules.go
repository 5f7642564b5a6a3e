package encode

import (
	"cmp"
	"errors"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/sink"
)

func (o *Options) compileRules(c *compiled) (err error) {
	if len(o.Rules.Outbox) > 0 && o.OutboxEncoder == nil {
		return errors.New("outbox rules need an OutboxEncoder")
	}
	var successor transform.Rules
	if o.Successor != nil {
		successor = o.Successor.Rules
		if c.successor, err = transform.Compile(successor); err != nil {
			return err
		}
	}
	if o.Rules, err = transform.WithSecretChecks(o.Rules, successor, o.Destination); err != nil {
		return err
	}
	c.notes = map[string]bool{}
	c.routed = &routedTopics{destination: o.Destination, naming: o.naming(), routers: map[string]*router{}}
	if c.rules, err = transform.Compile(o.Rules); err == nil && c.successor != nil {
		c.successor.Succeed(c.rules)
	}
	return err
}

// routedTopics implements transform.Namer. It keeps each template's router,
// which detects colliding names.
type routedTopics struct {
	destination string
	naming

	mu      sync.Mutex
	routers map[string]*router
}

func (t *routedTopics) Topic(template, schema, table string) (_ string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.routers[template]
	if r == nil {
		if r, err = newRouter(template, t.destination, t.naming, topicname.OfTable); err != nil {
			return "", err
		}
		if len(t.routers) >= maxTaken {
			clear(t.routers)
		}
		t.routers[template] = r
	}
	return r.topic(schema, table)
}

// route chooses a table's topic.
func (p *planner) route(t *event.Table) (to transform.Routing, err error) {
	if len(p.o.Rules.Routes) > 0 {
		defaultTopic, _ := p.c.topics.legal(t.Schema, t.Name) // an error matters only if no route matches
		if to, err = p.c.rules.Route(t, p.o.Destination, defaultTopic, p.c.routed); err != nil || to.Topic != "" {
			return to, ruleError(t, err)
		}
	}
	if to.Topic, err = p.c.topics.topic(t.Schema, t.Name); err != nil {
		return to, &StopError{Code: errcode.SinkTopicInvalid, Table: t.FullName(), Err: err,
			Fix: "change the sink's topic template, add a route for the table, or exclude it from the sink"}
	}
	return to, nil
}

// ruleError makes err, which has its own fix, stop the sink. It returns nil for nil.
func ruleError(t *event.Table, err error) error {
	if err == nil {
		return nil
	}
	return &StopError{Code: errcode.SinkRuleInvalid, Table: t.FullName(), Err: err}
}

// shaping is the part of a plan that comes from rules. Rows keep their source
// form until a key or a value is encoded.
type shaping struct {
	shaped      bool // Writer.shape has work to do
	routing     transform.Routing
	filter      *transform.Filter
	optional    []transform.OptionalColumn
	columns     transform.Columns
	computes    bool                 // values have computed columns
	unchanged   *transform.Unchanged // nil unless such updates are skipped
	partitioner *transform.Partitioner
	identity    []int       // key and partition columns; an update to one may be split
	replay      *replayPlan // nil unless newer settings affect the table
}

// bindRules completes a plan that has its routing and key.
func (p *planner) bindRules(pl *plan) (err error) {
	if err := p.dropHiddenKey(pl); err != nil {
		return err
	}
	t, rules := pl.keyed, p.c.rules
	if pl.partitioner, err = rules.Partitioner(t, pl.key); err != nil || len(t.Columns) == 0 {
		return ruleError(t, err)
	}
	if p.o.compatible() {
		pl.partitioner.HashExactly()
	}
	pl.identity = pl.key
	if pl.partitioner != nil && p.o.KeyChange == SplitKeyChange {
		pl.identity = slices.Concat(pl.key, pl.partitioner.Columns())
	}
	if pl.filter, err = rules.Filter(t, p.earlierFilters); err != nil {
		return ruleError(t, err)
	}
	pl.optional = p.c.optionalColumns(t)
	if pl.columns, err = rules.Columns(t, pl.key, pl.routing); err != nil {
		return ruleError(t, err)
	}
	if p.o.SkipUnchanged {
		pl.bindUnchanged() // I5: before a replay replaces the saved column rules
	}
	if err := p.bindReplay(pl); err != nil {
		return replayConflict(ruleError(t, err))
	}
	pl.computes = len(pl.columns.Value.Computed()) > 0
	pl.shaped = pl.columns.Value != nil || pl.partitioner != nil || pl.replay != nil
	return nil
}

// dropHiddenKey makes a guessed copy a table without a key, if its rules would otherwise stop the sink.
func (p *planner) dropHiddenKey(pl *plan) error {
	if !pl.keyHidden && !p.c.rules.GuessHidesKey(pl.keyed, pl.key) {
		return nil
	}
	pl.keyHidden = true
	keyless := *pl.keyed
	keyless.Columns = slices.Clone(keyless.Columns)
	keyless.Key = nil
	keyless.UniqueKey = nil
	pl.keyed = &keyless
	pl.key = nil
	pl.keyColumns = nil
	return keyless.Compile()
}

// bindUnchanged selects the updates to skip. A snapshot relies on the stream for a row
// that moves to another key, and for every changed row of a table without a key.
func (pl *plan) bindUnchanged() {
	tableKey := pl.table.WithUniqueKey().Key
	if len(tableKey) == 0 {
		return
	}
	identity := slices.Concat(tableKey, pl.key)
	if pl.partitioner != nil {
		identity = append(identity, pl.partitioner.Columns()...)
	}
	pl.unchanged = transform.NewUnchanged(pl.keyed, pl.columns.Value, identity)
}

// maxRuleNotes bounds the memory of logRules (I9).
const maxRuleNotes = 10_000

// logRules logs, once each, the rules that a table inherits, and the warnings about its filter and its key.
func (p *planner) logRules(pl *plan) {
	if p.o.Logger == nil {
		return
	}
	t := pl.table
	table := t.FullName()
	first := func(note string) bool {
		p.c.notesMu.Lock()
		defer p.c.notesMu.Unlock()
		if p.c.notes[table+note] || len(p.c.notes) >= maxRuleNotes {
			return false
		}
		p.c.notes[table+note] = true
		return true
	}
	for _, w := range pl.filter.Warnings() {
		if first(w.Problem) {
			p.o.Logger.Warn("filter may select other rows than intended", "table", table, "rule", w.Problem, "hint", w.Fix)
		}
	}
	if p.o.SkipUnchanged && len(t.WithUniqueKey().Key) == 0 && first("skip_unchanged") {
		p.o.Logger.Warn("skip_unchanged does not apply to a table without a key", "table", table, "hint", "add a primary key; without one, snapshots rely on every update")
	}
	if pl.keyHidden && first("key") {
		p.o.Logger.Info("table is published without a key, because a rule hides it", "table", table)
	}
	for _, note := range p.c.rules.Generated(t) {
		if first(note) {
			p.o.Logger.Info("generated column is removed", "table", table, "rule", note)
		}
	}
	for _, note := range p.c.rules.Inherited(t) {
		if first(note) {
			p.o.Logger.Info("table inherits a column rule", "table", table, "rule", note)
		}
	}
	for _, note := range p.c.rules.InheritedFilters(t) {
		if first(note) {
			p.o.Logger.Info("table inherits a filter", "table", table, "rule", note)
		}
	}
}

// bindPartitions completes a plan that has its target.
func (pl *plan) bindPartitions() (err error) {
	if pl.partitioner == nil || pl.to.partitions <= 0 {
		return nil
	}
	if len(pl.table.Columns) == 0 { // a TRUNCATE
		pl.to.home, err = pl.partitioner.Partition(nil, nil, nil, pl.to.partitions, nil)
	}
	return ruleError(pl.table, cmp.Or(err, pl.partitioner.CheckCount(pl.to.topic, pl.to.partitions)))
}

// keyTable returns the table and the indexes that the codec gets for keys.
func (pl *plan) keyTable() (*event.Table, []int) {
	if k := pl.columns.Key; k != nil {
		return k.Table, k.Key
	}
	return pl.keyed, pl.key
}

// valueTable returns the table that the codec gets for values, and the indexes
// of its columns that are in the message key.
func (pl *plan) valueTable() (*event.Table, []int) {
	if v := pl.columns.Value; v != nil {
		return v.Table, v.Key
	}
	return pl.keyed, pl.key
}

// memory estimates the bytes that a plan keeps alive.
func (pl *plan) memory() int {
	const filterBytes = 32 << 10
	size := pl.table.Memory() + len(pl.to.topic) + 2*len(pl.name) + len(pl.to.schemas.Key.Definition) + len(pl.to.schemas.Value.Definition) + 512
	key, _ := pl.keyTable()
	if value, _ := pl.valueTable(); key != value {
		size += key.Memory() + value.Memory()
	}
	if pl.outbox != nil {
		size += maxCachedRoutes * maxCachedRoute
	}
	size += filterBytes * len(pl.columns.Value.Computed())
	if pl.filter != nil || pl.replay != nil {
		size += filterBytes
	}
	return size
}

// ruleBuffers hold the rows that a writer derives. A filtered row is the
// input of a projection, so they cannot share memory.
type ruleBuffers struct {
	filter, replayFilter, projection transform.Buffer
	key                              []byte // see partitionKey

	// For earlier forms.
	values  []event.Value
	forms   keyform.Buffer
	formRow event.Row

	// Of an outbox event.
	payload transform.Buffer
	route   []byte
	headers []sink.Header
}

// appendKey encodes the key of a source row. projection may be nil.
func (x *Writer) appendKey(c codec.Codec, dst []byte, r *event.Row, key []int, projection *transform.Projection) (_ []byte, err error) {
	if projection != nil {
		if r, err = projection.KeyRow(r, &x.buffers.projection); err != nil {
			return nil, err
		}
		key = projection.Key
	}
	return c.AppendKey(dst, r, key)
}

// prepare numbers the row message o in its transaction, and shapes it.
func (x *Writer) prepare(o *outgoing) (err error) {
	if x.counter != nil {
		x.counter.number(o.r)
	}
	if o.p.shaped {
		err = x.shape(o)
	}
	if x.counter != nil && len(o.rejectedBy) > 0 {
		x.counter.change.Withheld++
	}
	return err
}

// shape chooses the partition of o and replaces its source row with the row to encode.
func (x *Writer) shape(o *outgoing) (err error) {
	p, key := o.p, o.key
	if p.replay != nil && p.replay.rekeyed {
		// The broker recognizes a replayed message only in its earlier partition.
		key, err = x.appendKey(p.codec, slices.Clone(o.to.keyPrefix), o.r, p.key, p.replay.previous.Key)
	}
	if err == nil && o.to.partitions > 0 && (len(p.key) > 0 || p.partitioner != nil) {
		o.partition, err = x.partitionOf(o, key)
		o.partitioned = true
	}
	if err == nil && p.replay != nil {
		err = x.shapeReplay(o, key)
	}
	needless := p.computes && o.content == tombstoneContent // an expression that fails would stop the sink for nothing
	if err == nil && p.columns.Value != nil && !needless {
		o.r, err = p.columns.Value.Row(o.r, &x.buffers.projection)
	}
	if err != nil {
		return stopAt(errcode.SinkEncodeFailed, o.e, err, "")
	}
	return nil
}

// partitionOf returns the partition of a source row that has the given message key.
func (x *Writer) partitionOf(o *outgoing, key []byte) (int32, error) {
	p, converted := o.p, false
	var hashed []byte
	if len(p.earlierKeys) > 0 {
		hashed, converted = x.earlierKeyOf(o.r, p)
	}
	if !converted {
		hashed = x.partitionKey(o.to, key)
	}
	if p.partitioner == nil {
		return partition(hashed, o.to.partitions), nil
	}
	return p.partitioner.Partition(o.r, x.partitionValues(o.r, p), hashed, o.to.partitions, &x.buffers.projection)
}

// repartitions reports whether an update changes a partition column.
func repartitions(r *event.Row, p *plan) bool {
	return slices.ContainsFunc(p.identity[len(p.key):], func(i int) bool { return !r.After[i].IsAbsent() && !r.After[i].Equal(r.Before[i]) })
}
