package dump

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Scan walks the transaction boundaries of a binlog without decoding rows.
type Scan struct {
	c       *Client
	Machine *binlog.Machine
	stream  *binlog.Stream
	session *source.Session
	stop    func() bool

	GTIDs event.GTIDSet // at the last transaction end
	head  bool          // gtids are known
	End   *event.Event  // last transaction end; nil before the first
	Began uint32        // creation time of the current file
}

func (c *Client) Scan(ctx context.Context, addr string, sv *source.Server, id Identity, file string) (*Scan, error) {
	s, err := c.Dialer.Same(ctx, addr, sv)
	if err != nil {
		return nil, err
	}
	pos := event.Position{File: file, Offset: 4}
	if err := c.Request(ctx, s, sv, id, pos); err != nil {
		s.Close()
		return nil, err
	}
	k := &Scan{c: c, session: s, stream: c.Stream(ctx, s, nil)}
	k.stop = s.InterruptOn(ctx)
	k.Machine = c.scanner(pos, func(e *event.Event) error {
		if e.Kind == event.End {
			k.End = e
		}
		return nil
	})
	return k, nil
}

// scanner returns a machine that captures nothing.
func (c *Client) scanner(pos event.Position, emit func(*event.Event) error) *binlog.Machine {
	return binlog.NewMachine(binlog.Options{
		Destination: c.Destination, Match: func(string, string) bool { return false }, Emit: emit, Scan: true, Position: pos,
	})
}

func (k *Scan) Close() {
	k.stop()
	k.Machine.Close()
	k.session.Close()
}

// Feed reads one event, valid until the next call. It sets k.End at a
// transaction end and k.GTIDs at a file header.
func (k *Scan) Feed() (*binlog.Raw, error) {
	k.End = nil
	raw, err := feedNext(k.Machine, k.stream)
	if err != nil {
		return nil, err
	}
	if raw.Type == binlog.TypeFormatDescription {
		k.Began = raw.Time
	}
	if !isGTIDHeader(&raw) {
		return &raw, nil
	}
	k.head = true
	k.GTIDs, err = parseGTIDHeader(&raw)
	return &raw, err
}

func parseGTIDHeader(raw *binlog.Raw) (event.GTIDSet, error) {
	if raw.Type == binlog.TypePreviousGTIDs {
		return event.DecodeGTIDSet(raw.Body())
	}
	return binlog.ParseMariaGTIDList(raw.Body())
}

// isGTIDHeader reports whether the event lists the GTIDs of earlier files.
func isGTIDHeader(raw *binlog.Raw) bool {
	return raw.Type == binlog.TypePreviousGTIDs || raw.Type == binlog.TypeMariaGTIDList && raw.Flags&binlog.FlagArtificial == 0
}

// Next returns the next transaction end. It returns nil if it first reaches a
// GTID header, or file:offset between transactions. It never stops before the
// first header, because the GTID set is unknown until then.
func (k *Scan) Next(file string, offset uint64) (*event.Event, error) {
	for {
		raw, err := k.Feed()
		if err != nil {
			return nil, err
		}
		if isGTIDHeader(raw) {
			return nil, nil
		}
		if k.End != nil {
			k.GTIDs.Add(k.End.Txn.GTID)
			return k.End, nil
		}
		if at, o := k.Machine.Position(); k.head && at == file && o == offset && !k.Machine.Open() {
			return nil, nil
		}
	}
}

// SkipTo discards events up to a transaction end whose offset exceeds the 32
// bits of the dump command.
func (c *Client) SkipTo(stream *binlog.Stream, file string, offset uint64) error {
	m := c.scanner(event.Position{File: file, Offset: 4}, func(*event.Event) error { return nil })
	defer m.Close()
	for {
		if _, err := feedNext(m, stream); err != nil {
			return err
		}
		at, o := m.Position()
		if at == file && o == offset && !m.Open() {
			return nil
		}
		if at != file || o > offset {
			return c.Diag.Fatal(errcode.SourceInvalidPosition, fmt.Sprintf("no transaction ends at %s:%d", file, offset), "choose the start of a transaction in SHOW BINLOG EVENTS, "+remedy.Move("FILE:OFFSET"), nil)
		}
	}
}

// next returns the next event of a dump, which is not expected to end.
func next(stream *binlog.Stream) (binlog.Raw, error) {
	raw, err := stream.Next()
	return raw, ExplainEOF(err)
}

// feedNext feeds the next event of a dump to m, and returns it.
func feedNext(m *binlog.Machine, stream *binlog.Stream) (raw binlog.Raw, err error) {
	if err := m.Next(stream, &raw); err != nil {
		return raw, ExplainEOF(err)
	}
	return raw, m.Feed(&raw)
}

// ExplainEOF describes the unexpected end of a dump connection.
func ExplainEOF(err error) error {
	if err == io.EOF {
		return errors.New("the source closed the connection")
	}
	return err
}
