package dump

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Scan describes a read of the binlog on a connection of its own.
type Scan struct {
	Address string
	Server  *source.Server
	From    event.Position // a transaction boundary; ByFile hides GTIDs

	// Identity makes the scan a replica, which waits at the end of the binlog. Without
	// one, the scan ends there and, like mysqlbinlog, can evict no other reader.
	Identity Identity

	// These are only shown; see [Progress].
	Purpose string
	Until   event.Position

	Brief     bool                  // inside a transaction, yield only TABLE_MAP and payload events
	Bytes     *atomic.Int64         // counts what is read; may be nil
	Configure func(*binlog.Options) // adds callbacks other than Emit; may be nil
}

// Step is the state of a scan after one event. It is valid until the next step.
type Step struct {
	Raw     binlog.Raw
	Start   uint64 // the offset of Raw
	Machine *binlog.Machine
	Emitted []*event.Event // by Raw

	// Before and After are the last transaction boundaries before and after Raw was read.
	// Their GTIDs are complete once the scan has passed the GTID header of a file.
	Before, After event.Position
}

// End returns the End event if this step completes a transaction, and otherwise nil.
func (s *Step) End() *event.Event {
	if n := len(s.Emitted); n > 0 && s.Emitted[n-1].Kind == event.End {
		return s.Emitted[n-1]
	}
	return nil
}

// Stamp describes the transaction of this step. It is zero before its first change.
func (s *Step) Stamp() event.Stamp {
	if end := s.End(); end != nil {
		return end.Txn.Stamp()
	}
	return s.Machine.Stamp()
}

// IsGTIDHeader reports whether the event lists the GTIDs of earlier files.
func (s *Step) IsGTIDHeader() bool {
	return s.Raw.Type == binlog.TypePreviousGTIDs || s.Raw.Type == binlog.TypeMariaGTIDList && s.Raw.Flags&binlog.FlagArtificial == 0
}

// Truncated reports whether Raw is only the head of an event above the size limit.
func (s *Step) Truncated() bool {
	const checksumSize = 4
	return len(s.Raw.Data)+checksumSize < int(s.Raw.Size)
}

// Events yields each event of a scan, without decoding rows. An error comes last, and has no step.
func (c *Client) Events(ctx context.Context, scan Scan) iter.Seq2[*Step, error] {
	return func(yield func(*Step, error) bool) {
		err := c.WithReader(ctx, scan, func(r *Reader) error {
			step := c.newStep(scan)
			defer step.Machine.Close()
			r.read = step.Machine.Next
			for {
				if err := step.next(r.Next); err != nil {
					return err
				}
				if t := step.Raw.Type; scan.Brief && step.Machine.Open() && t != binlog.TypeTableMap && t != binlog.TypePayload {
					continue
				}
				if !yield(step, nil) {
					return nil
				}
			}
		})
		if err != nil && !(scan.Identity == Identity{} && errors.Is(err, binlog.ErrStreamEnd)) {
			yield(nil, err)
		}
	}
}

func (c *Client) newStep(scan Scan) *Step {
	from, sv := scan.From, scan.Server
	from.ServerUUID = sv.UUID
	step := &Step{Before: from, After: from}
	step.Before.GTIDs, step.After.GTIDs = from.GTIDs.Clone(), from.GTIDs.Clone()
	opt := binlog.Options{
		Destination: c.Destination, ServerUUID: sv.UUID, Server: sv.Dialect(), Position: scan.From,
		Scan: true, HideGTIDs: from.ByFile, MaxEvent: c.MaxEvent, OnLarge: c.OnLarge,
		Match: func(string, string) bool { return false },
		Emit: func(e *event.Event) error {
			step.Emitted = append(step.Emitted, e)
			return nil
		},
	}
	if scan.Configure != nil {
		scan.Configure(&opt)
	}
	step.Machine = binlog.NewMachine(opt)
	return step
}

// next reads and processes one event.
func (s *Step) next(read func(*binlog.Raw) error) error {
	if !s.Machine.Open() {
		s.advance(&s.Before)
	}
	s.Emitted = s.Emitted[:0]
	_, s.Start = s.Machine.Position()
	if err := read(&s.Raw); err != nil {
		return ExplainEOF(err)
	}
	if err := s.Machine.Feed(&s.Raw); err != nil {
		return err
	}
	if s.Machine.Open() {
		return nil
	}
	s.advance(&s.After)
	if !s.IsGTIDHeader() || s.After.ByFile {
		return nil
	}
	earlier, err := parseGTIDHeader(&s.Raw)
	s.Before.GTIDs, s.After.GTIDs = earlier, earlier.Clone()
	return err
}

// advance moves a boundary to the current position, which is between transactions.
func (s *Step) advance(boundary *event.Position) {
	if end := s.End(); end != nil && end.Txn.GTID.Seq != 0 {
		boundary.GTIDs.Add(end.Txn.GTID)
	}
	boundary.File, boundary.Offset = s.Machine.Position()
}

// SkipTo discards the events from the start of a file up to a transaction end.
func (c *Client) SkipTo(stream *binlog.Stream, sv *source.Server, file string, offset uint64) error {
	step := c.newStep(Scan{Server: sv, From: event.Position{File: file, Offset: 4, ByFile: true}})
	defer step.Machine.Close()
	read := func(raw *binlog.Raw) error { return step.Machine.Next(stream, raw) }
	for {
		if err := step.next(read); err != nil {
			return err
		}
		switch at := &step.After; {
		case at.File != file || at.Offset > offset:
			return c.Diag.Fatal(errcode.SourceInvalidPosition, fmt.Sprintf("no transaction ends at %s:%d", file, offset), remedy.Reset, nil)
		case at.Offset == offset:
			return nil
		}
	}
}
