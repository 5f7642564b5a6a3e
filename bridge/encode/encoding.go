package encode

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/sink"
)

// Topics answers an encoding's questions about topics. A replay must get the same
// answers (I5), so a publisher saves each one before it sends the messages that
// depend on it. The methods may be called concurrently, and may wait for a
// broker until ctx ends.
type Topics interface {
	// Partitions returns a topic's partition count, or 0 if the sink has none.
	Partitions(ctx context.Context, topic string) (int32, error)
	// Limit returns a topic's message size limit, or 0 if it is unknown. It is
	// called only if Options.Sink is a sink.Broker.
	Limit(ctx context.Context, topic string) (int, error)
	// Published returns the messages that a topic already holds, or nil if all
	// are to be sent.
	Published(ctx context.Context, topic string, partitions int32) (Published, error)
	// SchemaID returns the ID of a topic's schema, and may register it.
	SchemaID(ctx context.Context, topic string, s codec.Schema) (int32, error)
	// RegisterText adds a JSON, STRING or KeyValue schema to a topic of a sink.SchemaStore.
	RegisterText(ctx context.Context, topic string, s *sink.Schema) error
	// PinKeySchema returns the first ID that the named key schema had.
	PinKeySchema(name string, id int32) int32
	// KeyForms passes the saved forms to a function that reports whether it changed them.
	KeyForms(use func(*keyform.Set) (changed bool))
	// KeyChanged durably records that the keys of a table's rows have other bytes from now on.
	KeyChanged(ctx context.Context, d event.Drift) error
	// HadColumn reports whether a column is known to have existed at or before e. If it exists
	// at e, later calls know that.
	HadColumn(e *event.Event, key string, exists bool) bool
	// Used reports whether the sink has published to a topic.
	Used(topic string) bool
	// AddOutboxTopic adds a new topic to those of an outbox rule, unless check,
	// which gets the earlier ones, returns an error.
	AddOutboxTopic(rule, topic string, check func(used []string) error) error
	// Withhold records newer settings before the first row that they leave out. A
	// encoding's later calls only raise Until.
	Withhold(w Withheld, first bool)
}

// Published knows the messages that one topic already holds.
type Published interface {
	// Skip reports whether to leave out m, which belongs to txn. row is the row's
	// index in txn plus one, StatementRow or TruncateRow.
	Skip(m sink.Ref, txn *event.Txn, row int64) bool
}

// Row arguments of [Published.Skip] for messages that have no row.
const (
	StatementRow = 0
	TruncateRow  = -1
)

// Start is the saved state from which an encoding continues.
type Start struct {
	Epoch       int64
	Offset      int64              // sequence = ordinal + Offset
	UniqueKeys  bool               // a table without a primary key uses a unique key
	Origins     bool               // see headername.Origin
	Transaction *TransactionCounts // if the cursor is inside a counted transaction
	Withheld    []Withheld         // those that reach past the cursor
	Rejected    []*Rejection       // oldest first
	Omissions   Omissions          // nil if no row is optional
	OmitAbove   int                // replaces Options.MaxMessageBytes for optional rows under StopOversize

	// EarlierBefore is the ordinal below which an earlier release may have sent
	// messages. Those are repeated in its format, and without saved key forms.
	EarlierBefore int64

	Safeguards Safeguards

	EarlierFilters transform.EarlierFilters

	Merges Merges // may be nil; needs Omissions
}

// Encoding encodes consecutive events, starting at a cursor. The properties of a
// topic stay fixed once it has looked them up.
type Encoding struct {
	encoder *Encoder
	planner *planner
	offset  int64
	origins bool
	earlier int64 // see Start.EarlierBefore
	guards  Safeguards
	epoch   []byte
	ddlTo   atomic.Pointer[target] // where DDL statements go

	rejected     []*Rejection
	lastRejected int64 // their highest ordinal
	omissions    Omissions
	omitAbove    int

	counts  messageCounts       // nil unless a replay withholds rows
	counter *transactionCounter // nil without transaction metadata
	query   *rowQuery           // the last one that Plan has seen in this transaction
}

// NewEncoding starts an encoding. In a replay it may ask the broker for message counts.
func (e *Encoder) NewEncoding(ctx context.Context, topics Topics, start Start) (_ *Encoding, err error) {
	s := e.newEncoding(topics, start)
	if s.planner.withholding, err = newWithholding(ctx, &e.o, start.Withheld); err != nil {
		return nil, err
	}
	if broker, ok := e.o.Sink.(sink.Broker); ok && s.planner.withholding != nil {
		s.counts = broker.AcknowledgedCounts()
	}
	return s, nil
}

func (e *Encoder) newEncoding(topics Topics, start Start) *Encoding {
	s := &Encoding{encoder: e, offset: start.Offset, epoch: strconv.AppendInt(nil, start.Epoch, 10), rejected: start.Rejected}
	s.origins, s.earlier = start.Origins, start.EarlierBefore
	s.omissions, s.omitAbove = start.Omissions, start.OmitAbove
	for _, r := range s.rejected {
		s.lastRejected = max(s.lastRejected, r.Ordinal)
	}
	s.planner = &planner{o: &e.o, c: &e.c, topics: topics, uniqueKeys: start.UniqueKeys, earlierFilters: start.EarlierFilters,
		pins: map[string]target{}, resolving: new(sync.Mutex), merges: start.Merges}
	s.guards = start.Safeguards
	s.planner.useFormat(false, s.guards.All)
	if e.o.Transactions != nil {
		s.counter = newTransactionCounter(start.Transaction)
	}
	return s
}

// EndEarlierFormat lowers Start.EarlierBefore and Start.Safeguards.From. Only the caller of Plan may call it.
func (s *Encoding) EndEarlierFormat(ordinal int64) {
	s.earlier = min(s.earlier, ordinal)
	s.guards.From = min(s.guards.From, ordinal)
}

// Serial reports whether one writer must encode all parts in order, because
// messages depend on earlier ones.
func (s *Encoding) Serial() bool {
	return s.planner.withholding != nil || s.counter != nil || s.WriterAddsTopics()
}

// WriterAddsTopics reports whether writers call [Topics] too, not only Plan.
func (s *Encoding) WriterAddsTopics() bool { return len(s.encoder.o.Rules.Outbox) > 0 }

// OpenTransaction returns the counts of the transaction in which the encoding's
// writer is, or nil. The writer must not be running.
func (s *Encoding) OpenTransaction() *TransactionCounts { return s.counter.open() }

// Part is a planned event.
type Part struct {
	Event   *event.Event
	Dropped uint32 // rows without a message; set by [Writer.Write]

	plan     *plan         // of rows, of a truncate for the table's topic, or of transaction metadata; else nil
	ddl      bool          // the statement is published
	partial  bool          // its messages lack columns
	snapshot *snapshotRows // nil unless rows can be omitted
	query    *rowQuery     // nil without a statement
}

// Plan prepares an event and reports whether a writer needs it. last is the
// highest ordinal of its batch. One goroutine calls Plan, in binlog order.
func (s *Encoding) Plan(ctx context.Context, e *event.Event, last int64) (part Part, needed bool, err error) {
	p := s.planner
	part.Event = e
	if s.earlier > 0 || s.guards.From > 0 {
		p.useFormat(e.Ordinal < s.earlier, s.guards.at(e.Ordinal))
	}
	switch {
	case e.Kind == event.Rows && e.Skip < e.Rows:
		part.snapshot = s.planOmissions(e)
		part.query = s.planQuery(e)
		if part.plan, err = p.ofRows(ctx, e); err == nil && part.plan.replay != nil && len(part.plan.replay.checks) > 0 {
			p.recordWithheld(last)
		}
		part.partial = err == nil && part.plan.lacksColumns(e) && s.omissions != nil && part.snapshot == nil
	case e.Kind == event.DDL:
		p.followColumns(e)
		p.followForms(e.Stmt)
		if err = p.followKeys(ctx, e.Stmt); err != nil {
			break
		}
		if part.ddl, err = s.planStatement(ctx, e); err == nil {
			part.plan, err = p.emptied(ctx, e)
		}
	case e.Kind == event.End:
		s.query = nil
		part.plan, err = p.ofTransaction(ctx, e)
		needed = p.o.Transactional
	}
	if err != nil {
		if stop, ok := errors.AsType[*StopError](err); ok && stop.Position == "" {
			stop.locate(e)
		}
	}
	return part, needed || part.plan != nil || part.ddl, err
}
