package encode

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
	"github.com/binlogmq/binlogmq/sink"
)

// plan is everything that one table's rows have in common. It is immutable and
// shared by the goroutines that encode.
type plan struct {
	table      *event.Table
	keyed      *event.Table // table, with the key that the key rule selects
	to         target
	dead       *target  // dead-letter target for oversized messages, or nil
	key        []int    // indexes of the key columns; nil: none, or not used
	keyColumns []string // those of Options.KeyColumns that chose key; else nil
	keyHidden  bool     // see dropHiddenKey
	rule       string
	name       []byte // "schema.table"
	schema     []byte
	tableName  []byte
	published  []byte // see publishedColumns
	wholeRows  bool   // see codec.WholeRows

	omitsDeletes bool // see codec.Flattener
	heldBack     bool // the rows get no messages, and no other field but table is set

	rowCodecs
	shaping
	earlierForms
	outbox   *outboxPlan    // nil for other tables
	metadata *connectFormat // only for transaction metadata
}

// target is a topic that messages go to.
type target struct {
	topic      string
	partitions int32     // 0: the sink has none
	home       int32     // partition of rows without key
	published  Published // messages to skip; nil if unknown
	limit      int       // maximum sink.Message.Framed; 0 if not enforced

	framing
}

// maxPlans bounds the memory of cached plans and their tables, in bytes (I9).
// Beyond it, plans have to be rebuilt.
const maxPlans = 32 << 20

// planner makes plans. It belongs to the goroutine that calls Encoding.Plan,
// except that the writer of outbox rows calls resolve, and heartbeats call frame.
type planner struct {
	o             *Options
	c             *compiled
	topics        Topics
	merges        Merges      // may be nil
	withholding   withholding // never changes, so writers may read it
	withheldUntil int64       // the last ordinal that recordWithheld has recorded
	uniqueKeys    bool
	previewing    bool             // schemas must not be registered
	sampling      bool             // only keys matter, and a hash may lack its secret
	earlier       bool             // see Start.EarlierBefore
	safeguards    codec.Safeguards // of rows
	rows          rowCodecs

	plans        map[*event.Table]*plan
	planned      map[tablename.Name][]*event.Table // the keys of plans
	size         int                               // bytes of plans
	last         *plan
	transactions *plan // of transaction metadata; nil before its first use

	resolving *sync.Mutex       // guards pins
	pins      map[string]target // topics resolved in this encoding, without home

	earlierFilters transform.EarlierFilters
}

// of returns the plan of a table. It may wait for the broker, until ctx ends.
func (p *planner) of(ctx context.Context, t *event.Table) (*plan, error) {
	return p.cached(ctx, t, (*planner).build)
}

func (p *planner) build(ctx context.Context, t *event.Table) (*plan, error) {
	if p.c.rules.IsOutbox(t) {
		return p.makeOutbox(ctx, t)
	}
	return p.make(ctx, t)
}

// buildUnlessHeldBack does not even create the topic of a held-back table, or of a work table.
func (p *planner) buildUnlessHeldBack(ctx context.Context, t *event.Table) (*plan, error) {
	if p.isWorkTable(t) {
		if p.o.Logger != nil && !p.previewing {
			p.o.Logger.Info(tablefilter.CopyWarning, "table", t.FullName(), "hint", tablefilter.CopyFix(t.TableName()))
		}
		return &plan{table: t, heldBack: true}, nil
	}
	hold := p.c.rules.Hold(t, p.c.tables.exclusions)
	if hold == nil {
		return p.build(ctx, t)
	}
	if p.o.Logger != nil {
		logonce.Warn(p.o.Logger, "rows of a held-back table are not published", "table", t.FullName(), "reason", hold.Reason, "hint", hold.Fix)
	}
	return &plan{table: t, heldBack: true}, nil
}

func (p *planner) cached(ctx context.Context, t *event.Table, build func(*planner, context.Context, *event.Table) (*plan, error)) (*plan, error) {
	if p.last != nil && p.last.table == t {
		return p.last, nil
	}
	pl := p.plans[t]
	if pl == nil {
		var err error
		pl, err = build(p, ctx, t)
		if isMissingColumn(err) && p.o.FindRenames != nil {
			if err := p.o.FindRenames(ctx); err != nil {
				return nil, err
			}
			pl, err = build(p, ctx, t)
		}
		if err != nil {
			return nil, err
		}
		size := pl.memory()
		if p.size+size > maxPlans {
			p.clearPlans()
		}
		name := t.TableName()
		p.plans[t], p.planned[name] = pl, append(p.planned[name], t)
		p.size += size
	}
	p.last = pl
	return pl, nil
}

func isMissingColumn(err error) bool {
	_, missing := errors.AsType[*transform.MissingColumnError](err)
	return missing
}

// forgetPlans drops the cached plans of a table.
func (p *planner) forgetPlans(n tablename.Name) {
	for _, t := range p.planned[n] {
		p.size -= p.plans[t].memory()
		delete(p.plans, t)
		p.last = nil
	}
	delete(p.planned, n)
}

func (p *planner) clearPlans() {
	p.plans, p.planned = map[*event.Table]*plan{}, map[tablename.Name][]*event.Table{}
	p.size, p.last = 0, nil
}

// useFormat selects the format of later plans.
func (p *planner) useFormat(earlier bool, safeguards codec.Safeguards) {
	if p.rows.codec != nil && earlier == p.earlier && safeguards == p.safeguards {
		return
	}
	c := p.c.guarded // its cache outlasts the encoding
	if safeguards != p.o.Safeguards {
		c = guard(p.o.Codec, safeguards)
	}
	if revised, ok := c.(codec.Revised); ok && earlier {
		c = revised.Earlier()
	}
	p.earlier = earlier
	p.safeguards = safeguards
	p.rows = newRowCodecs(c)
	p.clearPlans()
}

// shapePlan returns a plan with the table's routing, key and rules, but no target.
func (p *planner) shapePlan(t *event.Table) (*plan, error) {
	pl, err := p.keyPlan(t)
	if err != nil {
		return nil, err
	}
	if err := p.bindRules(pl); err != nil {
		return nil, err
	}
	return pl, nil
}

// keyPlan is like shapePlan, without the rules.
func (p *planner) keyPlan(t *event.Table) (*plan, error) {
	name := t.FullName()
	routing, err := p.route(t)
	if err != nil {
		return nil, err
	}
	topic := routing.Topic
	if topic == p.c.transactionTopic {
		return nil, &StopError{Code: errcode.SinkTopicInvalid, Table: name, Err: fmt.Errorf("topic %s would hold rows and transaction metadata", topic),
			Fix: "change transactions.topic"}
	}
	pl := &plan{table: t, rule: p.o.Key, name: []byte(name), schema: []byte(t.Schema), tableName: []byte(t.Name), rowCodecs: p.rows}
	pl.keyed, pl.routing = t, routing
	if p.uniqueKeys {
		pl.keyed = t.WithUniqueKey()
	}
	if pl.rule == PrimaryKey {
		pl.key = pl.keyed.Key
	}
	for _, k := range p.c.keys {
		if !k.filter.MatchRef(t.Ref()) {
			continue
		}
		pl.rule, pl.key, pl.keyColumns = PrimaryKey, nil, k.columns
		for _, column := range k.columns {
			if transform.FindColumn(t, column) < 0 && p.c.rules.GuessRemoves(t, column) {
				pl.keyHidden = true
				return pl, nil
			}
			if len(t.Columns) == 0 { // see namedPlan
				return pl, nil
			}
			i := transform.FollowColumn(t, column)
			if i < 0 {
				missing := &transform.MissingColumnError{Err: fmt.Errorf("key column %q is not in the table", column)}
				return nil, &StopError{Code: errcode.SinkKeyColumnMissing, Table: name, Err: missing,
					Fix: "correct the sink's key columns for this table"}
			}
			pl.key = append(pl.key, i)
		}
		pl.keyed = timeformat.MarkKeys(pl.keyed, pl.key...) // a codec knows only the table's own key
		break
	}
	return pl, nil
}

func (p *planner) make(ctx context.Context, t *event.Table) (*plan, error) {
	pl, err := p.shapePlan(t)
	if err != nil {
		return nil, err
	}
	p.logRules(pl)
	pl.published = pl.publishedColumns()
	pl.wholeRows = p.safeguards.Has(codec.WholeRows)
	topic := pl.routing.Topic
	p.declareKeys(pl)
	if p.merges != nil {
		p.merges.NoteTable(t, topic)
	}
	if pl.to, err = p.resolve(ctx, topic, p.o.MaxMessageBytes); err != nil {
		return nil, stopAtCollision(t, topic, err)
	}
	// I5: a row without key takes its table as partition key.
	pl.to.home = partition(pl.name, pl.to.partitions)
	if err := pl.bindPartitions(); err != nil {
		return nil, err
	}
	if err := p.bindFormat(ctx, pl); err != nil {
		return nil, err
	}
	if err := p.bindForms(ctx, pl); err != nil {
		return nil, err
	}
	if p.c.dead != nil {
		if pl.dead, err = p.deadLetters(ctx, pl); err != nil {
			return nil, err
		}
	}
	return pl, nil
}

// declareKeys lets the sink know whether compaction suits the messages of a plan.
func (p *planner) declareKeys(pl *plan) {
	topic, keyless := pl.routing.Topic, len(pl.key) == 0
	broker, isBroker := p.o.Sink.(sink.Broker)
	switch {
	case p.o.Oversize == SplitOversize:
		p.keepAll(topic)
	case len(pl.table.Columns) == 0: // the plan of a TRUNCATE says nothing about the key
	case pl.rule == PrimaryKey && isBroker:
		broker.SetKeyless(topic, string(pl.name), keyless)
	case keyless:
		p.keepAll(topic)
	}
}

// keepAll asks the sink not to create topic as compacted, because its messages
// have no key or share one.
func (p *planner) keepAll(topic string) {
	if s, ok := p.o.Sink.(sink.Broker); ok {
		s.KeepAllMessages(topic)
	}
}

// resolve returns a topic's properties, which then stay fixed. A nonzero limit
// overrides the topic's own.
func (p *planner) resolve(ctx context.Context, topic string, limit int) (target, error) {
	p.resolving.Lock()
	defer p.resolving.Unlock()
	if t, ok := p.pins[topic]; ok {
		return t, nil
	}
	n, err := p.topics.Partitions(ctx, topic)
	if err != nil {
		return target{}, fmt.Errorf("topic %s: %w", topic, err)
	}
	if limit == 0 {
		if limit, err = p.limitOf(ctx, topic); err != nil {
			return target{}, fmt.Errorf("topic %s: its limit: %w", topic, err)
		}
	}
	t := target{topic: topic, partitions: n, limit: limit}
	if t.published, err = p.topics.Published(ctx, topic, n); err != nil {
		return target{}, err
	}
	p.pins[topic] = t
	return t, nil
}

// partition is the partition of a key among n; -1 where the sink has none.
func partition(key []byte, n int32) int32 {
	if n <= 0 {
		return -1
	}
	return sink.Partition(key, n)
}
