package encode

import (
	"fmt"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

// Rejection is a change whose message the broker found too large. Later encodings omit the
// message of an optional row. They stop before any other change, so it is never skipped (I3).
type Rejection struct {
	Ordinal int64
	Err     *sink.TooLargeError

	snapshot string // the ID of the row's snapshot; set by Encoding.Plan
}

// covers reports whether m is the rejected message, or a later one that would be rejected too.
func (r *Rejection) covers(ordinal int64, m sink.Ref) (size, limit int, ok bool) {
	rejected := ordinal == r.Ordinal && m.Info().SubIndex == r.Err.SubIndex
	excess := r.Err.Excess
	switch {
	case excess == nil:
		return m.Framed(), 0, rejected
	case ordinal <= r.Ordinal:
		return excess.Size, excess.Limit, rejected
	}
	size, ok = excess.Rejects(m)
	return size, excess.Limit, ok
}

// barred returns the error to stop with before the change with this ordinal, or nil.
func (x *Writer) barred(e *event.Event, ordinal int64) error {
	if ordinal > x.encoding.lastRejected || x.optional() {
		return nil
	}
	for _, r := range x.encoding.rejected {
		if r.Ordinal != ordinal {
			continue
		}
		var err error = r.Err
		if x.query != nil {
			err = fmt.Errorf("%w; or lower row_query_max_length, because the message has %d bytes of its SQL statement", err, len(x.query.sql))
		}
		return stopAt(errcode.SinkMessageTooLarge, e, err, "set oversize: stub (and max_message_bytes if the limit was lowered)")
	}
	return nil
}
