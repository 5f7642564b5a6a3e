package encode

import (
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

// The rows of a repair, and a mirror's snapshot rows, are optional: the table still has
// them, so one that cannot be published is omitted and reported as drift.
//
// Only the broker knows what fits after compression. So the row is sent, and the next
// encoding omits it if the broker has rejected it. Each omission is saved before a later
// message is sent, and a replay repeats it whatever the limits are by then (I5).

// Omissions remembers the omitted messages of snapshot rows. It is safe for concurrent use.
type Omissions interface {
	// Has reports whether Add was called for a message, also by an earlier run.
	Has(sequence int64, sub int) bool
	// Add records an omission. The publisher saves it before it sends later messages.
	Add(sequence int64, sub int)
	// Report records drift. The publisher saves it before it acknowledges the row.
	Report(event.Drift)
}

// wholeRow is the sub-index of an omission that covers all messages of a row.
const wholeRow = -1

// snapshotRows is the plan for omitting rows of one snapshot event.
type snapshotRows struct {
	optional bool         // otherwise, only earlier omissions are repeated
	loads    bool         // it is no repair
	rejected []*Rejection // in the same snapshot, oldest first
}

// planOmissions returns nil if no row of the event can be omitted.
func (s *Encoding) planOmissions(e *event.Event) *snapshotRows {
	snapshot := e.Snapshot()
	if snapshot == nil || s.omissions == nil {
		return nil
	}
	rows := &snapshotRows{optional: snapshot.Reason != "" || s.encoder.o.Mirror, loads: snapshot.Reason == ""}
	for _, r := range s.rejected {
		if e.Ordinal <= r.Ordinal && r.Ordinal < e.Ordinal+int64(e.Rows) {
			r.snapshot = snapshot.ID
		}
		if rows.optional && r.snapshot == snapshot.ID {
			rows.rejected = append(rows.rejected, r)
		}
	}
	return rows
}

// MayOmit reports whether writing the part can call [Omissions].
func (p *Part) MayOmit() bool {
	skipsBadRows := p.plan != nil && p.plan.outbox != nil && p.plan.outbox.OnBadRow == "skip"
	return p.snapshot != nil || p.partial || skipsBadRows
}

// optional reports whether the current event's rows are optional.
func (x *Writer) optional() bool { return x.snapshot != nil && x.snapshot.optional }

// snapshotChange is like change, but omits an optional row that would stop the sink.
func (x *Writer) snapshotChange(r *event.Row, p *plan) error {
	sequence := r.Ordinal + x.encoding.offset
	omitted := x.encoding.omissions.Has(sequence, wholeRow)
	n := x.s.Len()
	err := x.change(r, p)
	cause, detail := x.driftFor(err, r, p)
	if cause == "" && !omitted {
		return err
	}
	if cause == "" {
		cause, detail = event.DriftSkipped, "a row could not be published before a restart"
	}
	x.s.Truncate(n)
	x.encoding.omissions.Add(sequence, wholeRow)
	x.reportOmission(r.Event, p, cause, detail)
	return nil
}

// driftFor returns the drift that takes the place of a row's error, or "" if none does.
// The detail has no text from the error, which may quote a value.
func (x *Writer) driftFor(err error, r *event.Row, p *plan) (cause event.DriftCause, detail string) {
	stop, ok := errors.AsType[*StopError](err)
	if !ok || stop.general || !x.optional() {
		return "", ""
	}
	if p.replay.mayFail() || x.encoding.encoder.StopsForNewStubs(err) {
		return "", "" // an earlier run may have sent the row
	}
	if size, ok := errors.AsType[*sizeError](err); ok {
		return event.DriftOversized, describeSize(size.size, size.limit) + ", even with oversize: " + x.o.Oversize
	}
	if r.Event.Snapshot().Reason != "" {
		return event.DriftSkipped, "a repair left out a row that fails with " + stop.ErrorCode()
	}
	return "", ""
}

// exceedsLimit reports whether the oversize policy applies to a message.
func (x *Writer) exceedsLimit(m sink.Ref, to *target) bool {
	if to.limit <= 0 || m.Framed() <= to.limit {
		return false
	}
	if x.snapshot == nil || x.o.Oversize != StopOversize {
		return true
	}
	return !x.snapshot.optional && !x.encoding.omissions.Has(m.Info().Sequence, int(m.Info().SubIndex))
}

// omits decides whether to omit a message of a snapshot row, and records that. The other
// messages of the row are unaffected, so an omitted delete still has its tombstone.
func (x *Writer) omits(o *outgoing, m sink.Ref) bool {
	omissions, r := x.encoding.omissions, m.Info()
	detail := x.misfit(o.r.Ordinal, m)
	switch {
	case detail != "":
		omissions.Add(r.Sequence, int(r.SubIndex))
	case omissions.Has(r.Sequence, int(r.SubIndex)):
		detail = describeSize(m.Framed(), 0)
	default:
		return false
	}
	x.reportOmission(o.e, o.p, event.DriftOversized, detail)
	return true
}

// misfit describes why an optional message is known not to fit, or returns "".
func (x *Writer) misfit(ordinal int64, m sink.Ref) string {
	if limit := x.encoding.omitAbove; limit > 0 && x.optional() && m.Framed() > limit {
		return describeSize(m.Framed(), limit) + " (max_message_bytes)"
	}
	for _, r := range slices.Backward(x.snapshot.rejected) {
		if size, limit, ok := r.covers(ordinal, m); ok {
			return describeSize(size, limit)
		}
	}
	return ""
}

// describeSize returns the detail of event.DriftOversized. A limit of 0 is unknown.
func describeSize(size, limit int) string {
	if limit == 0 {
		return fmt.Sprintf("a message of %d bytes exceeds the size limit", size)
	}
	return fmt.Sprintf("a message of %d bytes exceeds the limit of %d", size, limit)
}

// reportOmission records drift each time, and logs once per event.
func (x *Writer) reportOmission(e *event.Event, p *plan, cause event.DriftCause, detail string) {
	x.encoding.omissions.Report(driftOf(p.table, cause, detail))
	if !x.loggedOmission {
		x.loggedOmission = true
		x.o.Logger.Warn("left out a snapshot row that cannot be published", "table", string(p.name), "topic", p.to.topic,
			"reason", detail, "position", Position(e), "hint", "binlogmq status shows the fix")
	}
}

func driftOf(t *event.Table, cause event.DriftCause, detail string) event.Drift {
	return event.NewDrift(t.Ref(), cause, detail)
}
