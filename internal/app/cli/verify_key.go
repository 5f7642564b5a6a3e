package cli

import (
	"fmt"

	"github.com/binlogmq/binlogmq/internal/control/mirror/verify"
)

// history prints the messages of a followed key.
func (p *verifyPrinter) history(r *verify.Result) {
	a := p.a
	a.printf("  %s -> %s", withoutControls(r.Table), withoutControls(r.Topic))
	if r.Omitted > 0 {
		a.printf("    %d older messages are not shown", r.Omitted)
	}
	key := ""
	for _, m := range r.Messages {
		if m.Key != key && m.Key != "" {
			key = m.Key
			a.printf("    key %s", withoutControls(key))
		}
		a.printf("      %s", withoutControls(messageText(&m)))
	}
	switch {
	case r.Err != nil:
	case r.Equal > 0:
		a.printf("    The last message equals the row.")
	case r.RowExists && r.Rows == 0:
		a.printf("    The row exists, but the sink's filter leaves it out.")
	case len(r.Findings) > 0:
	case len(r.Messages) == 0:
		a.printf("    The key has neither a row nor a message.")
	default:
		a.printf("    The key has no row, and needs no further message.")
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
