package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/verify"
)

// history prints the messages of a followed key.
func (p *verifyPrinter) history(r *verify.Result) {
	a := p.a
	a.printf("  %s -> %s", withoutControls(r.Table), withoutControls(r.Topic))
	if r.Omitted > 0 {
		a.printf("    %d older messages are not shown", r.Omitted)
	}
	key, topic := "", ""
	for _, m := range r.Messages {
		if m.Topic != topic {
			topic = m.Topic
			a.printf("    topic %s", withoutControls(topic))
		}
		if m.Key != key && m.Key != "" {
			key = m.Key
			a.printf("    key %s", withoutControls(key))
		}
		a.printf("      %s", withoutControls(messageText(&m)))
	}
	switch {
	case r.Err != nil:
	case r.Outbox && len(r.Messages) == 0:
		a.printf("    No retained event has this ID or key.")
	case r.Outbox:
	case r.Equal > 0:
		a.printf("    The last message equals the row.")
	case r.RowExists && r.Rows == 0:
		a.printf("    The row exists, but the sink's filter leaves it out.")
	case len(r.Findings) > 0, r.ValuesRemain:
	case len(r.Messages) == 0:
		a.printf("    The key has neither a row nor a message.")
	default:
		a.printf("    The key has no row, and needs no further message.")
	}
	if n := len(r.Messages); n > 0 && len(r.Messages[n-1].Changed) > 0 {
		a.printf("    The last message also has the previous values of the changed columns.")
	}
	if r.ValuesRemain {
		a.printf("    The row's values remain in the last message, a delete that no tombstone follows.")
	}
	if r.Earlier > 0 {
		a.printf("    Earlier messages with values remain in the topic: %d.", r.Earlier)
	}
}

// isEmpty reports whether a table has nothing to show for a followed key.
func isEmpty(r *verify.Result) bool {
	return r.Err == nil && r.KeyHistory != nil && !r.RowExists && len(r.Messages)+len(r.Findings) == 0
}

// emptyResults prints the results that were held back, so that they do not hide the useful ones.
func (p *verifyPrinter) emptyResults() {
	switch len(p.empty) {
	case 0:
	case 1:
		p.table(p.empty[0])
	default:
		p.a.printf("Tables in which the key has neither a row nor a message: %d.", len(p.empty))
	}
}

func messageText(m *verify.KeyMessage) string {
	position := "message ID " + m.MessageID
	if m.Offset != nil {
		position = fmt.Sprintf("offset %d", *m.Offset)
	}
	text := fmt.Sprintf("partition %d  %s  %s  %s", m.Partition, position, m.Time.Format("2006-01-02T15:04:05.000Z07:00"), m.Op)
	if m.Seq != 0 {
		text += fmt.Sprintf("  seq %d", m.Seq)
	}
	if !m.Committed.IsZero() {
		text += "  committed " + m.Committed.Format(time.RFC3339Nano)
	}
	if len(m.Changed) > 0 {
		text += "  changed: " + strings.Join(m.Changed, ", ")
	}
	if m.Part != "" {
		text += "  part " + m.Part
	}
	if m.Stub {
		text += "  stub"
	}
	if m.Repair != "" {
		text += "  repair: " + m.Repair
	}
	if m.Table != "" {
		text += "  from " + m.Table
	}
	return text
}
