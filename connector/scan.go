package connector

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

// scan walks the transaction boundaries of a binlog without decoding rows.
type scan struct {
	c       *Connector
	m       *binlog.Machine
	stream  *binlog.Stream
	session *source.Session
	stop    func() bool

	gtids event.GTIDSet // at the last transaction end
	head  bool          // gtids are known
	end   *event.Event  // last transaction end; nil before the first
	began uint32        // creation time of the current file
}

func (c *Connector) scan(ctx context.Context, addr string, sv *source.Server, id identity, file string) (*scan, error) {
	s, err := c.dialSame(ctx, addr, sv)
	if err != nil {
		return nil, err
	}
	pos := event.Position{File: file, Offset: 4}
	if err := c.dump(ctx, s, sv, id, pos); err != nil {
		s.Close()
		return nil, err
	}
	k := &scan{c: c, session: s, stream: c.stream(ctx, s, nil)}
	k.stop = s.InterruptOn(ctx)
	k.m = c.scanner(pos, func(e *event.Event) error {
		if e.Kind == event.End {
			k.end = e
		}
		return nil
	})
	return k, nil
}

// scanner returns a machine that captures nothing.
func (c *Connector) scanner(pos event.Position, emit func(*event.Event) error) *binlog.Machine {
	return binlog.NewMachine(binlog.Options{
		Destination: c.opt.Destination, Match: func(string, string) bool { return false }, Emit: emit, Scan: true, Position: pos,
	})
}

func (k *scan) close() {
	k.stop()
	k.m.Close()
	k.session.Close()
}

// feed reads one event, valid until the next call. It sets k.end at a
// transaction end and k.gtids at a file header.
func (k *scan) feed() (*binlog.Raw, error) {
	k.end = nil
	raw, err := feedNext(k.m, k.stream)
	if err != nil {
		return nil, err
	}
	if raw.Type == binlog.TypeFormatDescription {
		k.began = raw.Time
	}
	if !isGTIDHeader(&raw) {
		return &raw, nil
	}
	k.head = true
	k.gtids, err = parseGTIDHeader(&raw)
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

// next returns the next transaction end. It returns nil if it first reaches a
// GTID header, or file:offset between transactions. It never stops before the
// first header, because the GTID set is unknown until then.
func (k *scan) next(file string, offset uint64) (*event.Event, error) {
	for {
		raw, err := k.feed()
		if err != nil {
			return nil, err
		}
		if isGTIDHeader(raw) {
			return nil, nil
		}
		if k.end != nil {
			k.gtids.Add(k.end.Txn.GTID)
			return k.end, nil
		}
		if at, o := k.m.Position(); k.head && at == file && o == offset && !k.m.Open() {
			return nil, nil
		}
	}
}

// skipTo discards events up to a transaction end whose offset exceeds the 32
// bits of the dump command.
func (c *Connector) skipTo(stream *binlog.Stream, file string, offset uint64) error {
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
			return c.diag.fatal(errcode.SourceInvalidPosition, fmt.Sprintf("no transaction ends at %s:%d", file, offset), "choose the start of a transaction in SHOW BINLOG EVENTS, "+remedy.Move("FILE:OFFSET"), nil)
		}
	}
}

// next returns the next event of a dump, which is not expected to end.
func next(stream *binlog.Stream) (binlog.Raw, error) {
	raw, err := stream.Next()
	return raw, explainEOF(err)
}

// feedNext feeds the next event of a dump to m, and returns it.
func feedNext(m *binlog.Machine, stream *binlog.Stream) (raw binlog.Raw, err error) {
	if err := m.Next(stream, &raw); err != nil {
		return raw, explainEOF(err)
	}
	return raw, m.Feed(&raw)
}

func explainEOF(err error) error {
	if err == io.EOF {
		return errors.New("the source closed the connection")
	}
	return err
}
