package encode

import (
	"context"
	"slices"
	"strconv"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/sink"
)

// TransactionCounts counts the row messages of an unfinished transaction. It is
// saved with the cursor, because acknowledged rows are not delivered again.
type TransactionCounts struct {
	ID      string       `json:"id"`
	NextRow int64        `json:"next_row"` // index after the last counted row
	Total   int64        `json:"total"`
	Tables  []TableCount `json:"tables"`
}

// TableCount counts one table's messages in a transaction.
type TableCount struct {
	Name     string `json:"name"`
	Messages int64  `json:"messages"`
	Withheld int64  `json:"withheld,omitempty"` // those that a replay left out
}

// transactionCounter belongs to an encoding's only writer.
type transactionCounter struct {
	TransactionCounts
	txn    *event.Txn // the one that ID names; nil for restored counts
	table  int        // index in Tables for the current event
	change TableCount // messages of the current change, which may still fail
	id     []byte
	text   []byte
}

func newTransactionCounter(saved *TransactionCounts) *transactionCounter {
	c := new(transactionCounter)
	if saved != nil {
		c.TransactionCounts = *saved
		c.Tables = slices.Clone(saved.Tables)
	}
	return c
}

// open returns a copy of the counts to save, or nil if there are none. c may be nil.
func (c *transactionCounter) open() *TransactionCounts {
	if c == nil || c.Total == 0 {
		return nil
	}
	counts := c.TransactionCounts
	counts.Tables = slices.Clone(c.Tables)
	return &counts
}

// enter starts counting the transaction of e, unless e continues it.
func (c *transactionCounter) enter(e *event.Event) {
	if c.txn == e.Txn {
		return
	}
	c.txn, c.id = e.Txn, e.Txn.AppendID(c.id[:0])
	if redelivered := e.Index+int64(e.Skip) < c.NextRow; redelivered || string(c.id) != c.ID {
		c.TransactionCounts = TransactionCounts{ID: string(c.id), Tables: c.Tables[:0]}
	}
}

// forRows returns the counter for the rows of e, or nil if they are not
// counted. c may be nil.
func (c *transactionCounter) forRows(e *event.Event, p *plan) *transactionCounter {
	if c == nil || e.Snapshot() != nil {
		return nil
	}
	c.enter(e)
	if c.table = slices.IndexFunc(c.Tables, func(t TableCount) bool { return t.Name == string(p.name) }); c.table < 0 {
		c.table, c.Tables = len(c.Tables), append(c.Tables, TableCount{Name: string(p.name)})
	}
	return c
}

// number gives r the orders of the next message.
func (c *transactionCounter) number(r *event.Row) {
	c.change.Messages++
	r.TotalOrder, r.TableOrder = c.Total+c.change.Messages, c.Tables[c.table].Messages+c.change.Messages
}

// commit counts the messages of a completely encoded change.
func (c *transactionCounter) commit(r *event.Row) {
	t := &c.Tables[c.table]
	t.Messages += c.change.Messages
	t.Withheld += c.change.Withheld
	c.Total += c.change.Messages
	c.NextRow, c.change = r.Index+1, TableCount{}
}

// transactionEnd writes BEGIN and END. Both take the ordinal of the end,
// because the start of a transaction has none.
func (x *Writer) transactionEnd(e *event.Event, p *plan) error {
	if p == nil {
		return nil
	}
	if err := x.barred(e, e.Ordinal); err != nil {
		return err
	}
	c, options := x.encoding.counter, x.o.Transactions
	c.enter(e)
	changedRows := e.XID != 0 || e.Index > 0 // unlike DDL and file headers
	if c.Total == 0 && !(options.Empty && changedRows) {
		return nil
	}
	// The row header lets reconciliation recognize the messages.
	x.old = event.Row{Event: e, Ordinal: e.Ordinal, Index: e.Index}
	o := outgoing{e: e, r: &x.old, p: p, to: &p.to, op: opTransaction, partitioned: true}
	o.key = x.adopt(p.metadata.appendKey(x.s.Values, c.id))
	o.partition = partition(x.partitionKey(o.to, o.key), p.to.partitions)
	for sub, status := range []string{"BEGIN", "END"} {
		c.text = c.appendStatus(c.text[:0], status)
		x.put(&o, o.to, x.adoptValue(p.metadata.appendValue(x.s.Values, c.text)), uint16(sub), sink.Header{})
		x.keep(&o, o.to)
	}
	c.TransactionCounts, c.txn = TransactionCounts{Tables: c.Tables[:0]}, nil
	return nil
}

func (c *transactionCounter) appendStatus(dst []byte, status string) []byte {
	dst = append(append(append(dst, `{"status":"`...), status...), `","id":`...)
	dst = jsonwrite.AppendString(dst, c.id)
	if status == "BEGIN" {
		dst = append(dst, `,"event_count":null,"data_collections":null`...)
	} else {
		dst = c.appendCounts(dst)
	}
	return append(strconv.AppendInt(append(dst, `,"ts_ms":`...), c.txn.Time/1000, 10), '}')
}

// appendCounts leaves out withheld messages, for which a consumer would wait forever.
func (c *transactionCounter) appendCounts(dst []byte) []byte {
	total, separator := c.Total, ""
	for _, t := range c.Tables {
		total -= t.Withheld
	}
	dst = append(strconv.AppendInt(append(dst, `,"event_count":`...), total, 10), `,"data_collections":[`...)
	for _, t := range c.Tables {
		if n := t.Messages - t.Withheld; n > 0 {
			dst = jsonwrite.AppendString(append(append(dst, separator...), `{"data_collection":`...), []byte(t.Name))
			dst, separator = append(strconv.AppendInt(append(dst, `,"event_count":`...), n, 10), '}'), ","
		}
	}
	return append(dst, ']')
}

// ofTransaction returns the plan for the metadata of the transaction that e
// ends, or nil if it has none.
func (p *planner) ofTransaction(ctx context.Context, e *event.Event) (*plan, error) {
	topic := p.c.transactionTopic
	if topic == "" || e.Snapshot() != nil {
		return nil, nil
	}
	if p.transactions == nil {
		p.keepAll(topic) // BEGIN and END share a key
		to, err := p.resolve(ctx, topic, p.o.MaxMessageBytes)
		if err != nil {
			return nil, err
		}
		format := newConnectFormat(p.o.Transactions.Schemas, transactionKeySchema, transactionValueSchema)
		to.framing, err = p.frameMetadata(ctx, topic, format, true)
		if err != nil {
			return nil, err
		}
		format.framing = to.framing
		p.transactions = &plan{to: to, metadata: format}
	}
	return p.transactions, nil
}
