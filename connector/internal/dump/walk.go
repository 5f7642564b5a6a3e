package dump

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// Step is what a walk has found after one event.
type Step struct {
	Raw     *binlog.Raw
	Machine *binlog.Machine
	Emitted []*event.Event // by this event
}

// End returns the End event if this step completes a transaction, and otherwise nil.
func (s *Step) End() *event.Event {
	if n := len(s.Emitted); n > 0 && s.Emitted[n-1].Kind == event.End {
		return s.Emitted[n-1]
	}
	return nil
}

// Walk reads the binlog of sv from a position to its current end, or until visit
// returns false. It decodes no rows. Like mysqlbinlog, it has no replica identity, so
// it can evict no other reader.
func (c *Client) Walk(ctx context.Context, addr string, sv *source.Server, from event.Position, visit func(*Step) (more bool)) error {
	s, err := c.Dialer.Same(ctx, addr, sv)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := c.prepareDump(ctx, s, sv, Identity{}, from); err != nil {
		return err
	}
	defer s.InterruptOn(ctx)()
	if err := requestBinlog(s, sv, Identity{}, from, flagNonBlocking|flagAnnotateOrHeartbeatV2); err != nil {
		return err
	}
	var step Step
	step.Machine = binlog.NewMachine(binlog.Options{
		Destination: c.Destination, ServerUUID: sv.UUID, Server: sv.Dialect(), Scan: true, Position: from,
		HideGTIDs: from.ByFile, MaxEvent: c.MaxEvent, Match: func(string, string) bool { return false },
		Emit: func(e *event.Event) error {
			step.Emitted = append(step.Emitted, e)
			return nil
		},
	})
	defer step.Machine.Close()
	for stream := c.Stream(ctx, s, nil); ; step.Emitted = step.Emitted[:0] {
		raw, err := feedNext(step.Machine, stream)
		if errors.Is(err, binlog.ErrStreamEnd) {
			return nil
		}
		if step.Raw = &raw; err != nil || !visit(&step) {
			return err
		}
	}
}

// FileHeader is the beginning of a binlog file.
type FileHeader struct {
	Created uint32        // Unix time
	Before  event.GTIDSet // the transactions of earlier files
}

func (c *Client) ReadHeader(ctx context.Context, addr string, sv *source.Server, file string) (h FileHeader, err error) {
	complete := false
	walkErr := c.Walk(ctx, addr, sv, event.Position{File: file, Offset: 4}, func(s *Step) bool {
		switch {
		case s.Raw.Type == binlog.TypeFormatDescription:
			h.Created, complete = s.Raw.Time, !sv.GTIDs
		case isGTIDHeader(s.Raw):
			h.Before, err = parseGTIDHeader(s.Raw)
			complete = true
		default:
			complete = s.Machine.Open() // the file was written without GTIDs
		}
		return !complete
	})
	if walkErr == nil && h.Created == 0 {
		walkErr = binlog.ErrStreamEnd
	}
	return h, errors.Join(walkErr, err)
}
