package drift

import (
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/event"
)

// maxOutboxRecords bounds those of a ledger (I9). Further outboxes share a record for all tables.
const maxOutboxRecords = 500

// OutboxGap says that events of an outbox may be missing from their topics.
//
// No comparison can find such an event, because applications delete the rows, and no repair may
// send one, because consumers would act on it twice. So a ledger keeps these records apart from
// all others. They belong to no [Table], and only [Acknowledged] and [Forgotten] remove them.
type OutboxGap struct {
	Outbox SinkTable // its names may have wildcards
	Cause  event.DriftCause
	Detail string
}

func (in OutboxGap) apply(c *change) {
	c.doubtOutbox(Record{SinkTable: in.Outbox, Cause: in.Cause, Detail: shorten(in.Detail), Since: c.now})
}

// doubtOutbox adds a gap to the record of its outbox and cause.
func (c *change) doubtOutbox(e Record) {
	r := c.findOutbox(&e)
	if r == nil && c.outboxes.count >= maxOutboxRecords {
		e.SinkTable = SinkTable{Sink: e.Sink}
		r = c.findOutbox(&e)
	}
	if r != nil {
		r.Last = c.now
		r.Detail = e.Detail
		return
	}
	e.Last = c.now
	c.outboxes.add(e)
	c.Gaps = append(c.Gaps, e)
	c.save(SaveNow)
}

func (c *change) findOutbox(like *Record) *Record {
	for r := range editRecords(c.outboxes.byTable[like.SinkTable], func(r *Record) bool { return r.Cause == like.Cause }) {
		return r
	}
	return nil
}

// resolveOutboxes clears the gaps of some outboxes up to a timestamp. A record with later ones remains.
func (c *change) resolveOutboxes(selects func(SinkTable) bool, upTo time.Time) {
	selected := func(r *Record) bool { return selects(r.SinkTable) && !r.Since.After(upTo) }
	for _, r := range slices.Collect(editRecords(c.outboxes.byAge, selected)) {
		c.save(SaveNow)
		if r.Last.After(upTo) {
			r.Since = upTo
		} else {
			c.outboxes.remove(r)
		}
	}
}

// OutboxRecords returns the records of a sink's outboxes, or for "" of all, oldest first.
func (l *Ledger) OutboxRecords(sink string) (records []Record) {
	for r := range l.outboxes.all() {
		if sink == "" || r.Sink == sink {
			records = append(records, r.Record)
		}
	}
	return records
}

// keepWildcards undoes the escapes that SinkTable.Pattern gives the wildcards in an outbox's name.
var keepWildcards = strings.NewReplacer(`\\`, `\\`, `\*`, "*", `\?`, "?")

// OutboxRecord returns the record of an outbox with the fix that removes it.
func (w Describer) OutboxRecord(r *Record) admin.Drift {
	fix := w.commandFor(r.Sink, keepWildcards.Replace(r.Pattern()), "recover --choice "+Acknowledge)
	if r.Cause == event.DriftAssumed {
		fix = grantReadThen + fix
	}
	return admin.Drift{Table: r.Name(), Cause: string(r.Cause), Detail: r.Detail, Since: r.Since, Last: r.Last, Fix: fix, Outbox: true}
}
