package connector

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// walkStep is what a walk has found after one event.
type walkStep struct {
	raw     *binlog.Raw
	machine *binlog.Machine
	emitted []*event.Event // by this event
}

// end returns the End event if this step completes a transaction, and otherwise nil.
func (s *walkStep) end() *event.Event {
	if n := len(s.emitted); n > 0 && s.emitted[n-1].Kind == event.End {
		return s.emitted[n-1]
	}
	return nil
}

// walk reads the binlog of sv from a position to its current end, or until visit
// returns false. It decodes no rows. Like mysqlbinlog, it has no replica identity, so
// it can evict no other reader.
func (c *Connector) walk(ctx context.Context, addr string, sv *source.Server, from event.Position, visit func(*walkStep) (more bool)) error {
	s, err := c.dialSame(ctx, addr, sv)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := c.prepareDump(ctx, s, sv, identity{}, from); err != nil {
		return err
	}
	defer s.InterruptOn(ctx)()
	if err := requestBinlog(s, sv, identity{}, from, flagNonBlocking|flagAnnotateOrHeartbeatV2); err != nil {
		return err
	}
	var step walkStep
	step.machine = binlog.NewMachine(binlog.Options{
		Destination: c.opt.Destination, ServerUUID: sv.UUID, Server: sv.Dialect(), Scan: true, Position: from,
		HideGTIDs: from.ByFile, MaxEvent: c.opt.MaxEvent, Match: func(string, string) bool { return false },
		Emit: func(e *event.Event) error {
			step.emitted = append(step.emitted, e)
			return nil
		},
	})
	defer step.machine.Close()
	for stream := c.stream(ctx, s, nil); ; step.emitted = step.emitted[:0] {
		raw, err := feedNext(step.machine, stream)
		if errors.Is(err, binlog.ErrStreamEnd) {
			return nil
		}
		if step.raw = &raw; err != nil || !visit(&step) {
			return err
		}
	}
}

// fileHeader is the beginning of a binlog file.
type fileHeader struct {
	created uint32        // Unix time
	before  event.GTIDSet // the transactions of earlier files
}

func (c *Connector) readHeader(ctx context.Context, addr string, sv *source.Server, file string) (h fileHeader, err error) {
	complete := false
	walkErr := c.walk(ctx, addr, sv, event.Position{File: file, Offset: 4}, func(s *walkStep) bool {
		switch {
		case s.raw.Type == binlog.TypeFormatDescription:
			h.created, complete = s.raw.Time, !sv.GTIDs
		case isGTIDHeader(s.raw):
			h.before, err = parseGTIDHeader(s.raw)
			complete = true
		default:
			complete = s.machine.Open() // the file was written without GTIDs
		}
		return !complete
	})
	if walkErr == nil && h.created == 0 {
		walkErr = binlog.ErrStreamEnd
	}
	return h, errors.Join(walkErr, err)
}
