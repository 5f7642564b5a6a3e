package connector

import (
	"context"
	"io"
	"math"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// prepared rereads XA transactions whose rows precede their commit. It searches
// backward for those prepared before the reader started, so saved positions
// need not list them.
type prepared struct {
	ctx  context.Context
	c    *Connector
	addr string
	sv   *source.Server
	id   dump.Identity

	scanned string                     // oldest file that has been looked through
	places  map[string]binlog.Prepared // what was found there, by id
}

// read implements [binlog.Reread].
func (p *prepared) read(x *binlog.Prepared, feed func(*binlog.Raw) (bool, error)) (bool, error) {
	if x.File == "" {
		found, err := p.find(x)
		if err != nil || !found {
			return false, err
		}
	}
	s, err := p.c.dialer.Same(p.ctx, p.addr, p.sv)
	if err != nil {
		return false, err
	}
	defer s.Close()
	from := event.Position{File: x.File, Offset: x.Start}
	if x.Start > math.MaxUint32 {
		from.Offset = 4 // the dump command has 32 bits
	}
	if err := p.c.dumps.Request(p.ctx, s, p.sv, p.id, from); err != nil {
		return false, err
	}
	defer s.InterruptOn(p.ctx)()
	stream := p.c.dumps.Stream(p.ctx, s, &p.c.state.bytes)
	if from.Offset != x.Start {
		if err := p.c.dumps.SkipTo(stream, x.File, x.Start); err != nil {
			return false, err
		}
	}
	for {
		raw, err := stream.Next()
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return false, err
		}
		if done, err := feed(&raw); err != nil || done {
			return err == nil, err
		}
	}
}

// find fills in the position of x. It scans each relevant file once, newest
// first.
func (p *prepared) find(x *binlog.Prepared) (bool, error) {
	s, err := p.c.dialer.Same(p.ctx, p.addr, p.sv)
	if err != nil {
		return false, err
	}
	defer s.Close()
	files, err := s.Binlogs(p.ctx)
	if err != nil {
		return false, err
	}
	for {
		if at, ok := p.places[x.XID]; ok {
			delete(p.places, x.XID)
			x.File, x.Start = at.File, at.Start
			return true, nil
		}
		file, before := x.BeforeFile, x.Before
		if p.scanned != "" {
			i := slices.IndexFunc(files, func(f source.BinlogFile) bool { return f.Name == p.scanned })
			if i <= 0 {
				return false, nil
			}
			file, before = files[i-1].Name, math.MaxUint64
		}
		p.c.log.Info("searching earlier binlog for prepared XA transaction", "xid", x.XID, "file", file)
		if err := p.look(file, before); err != nil {
			return false, err
		}
		p.scanned = file
	}
}

// look records the transactions in a file that are still prepared at an offset.
func (p *prepared) look(file string, before uint64) error {
	k, err := p.c.dumps.Scan(p.ctx, p.addr, p.sv, p.id, file)
	if err != nil {
		return err
	}
	defer k.Close()
	for {
		if at, offset := k.Machine.Position(); at != file || offset >= before {
			break
		}
		if _, err := k.Next(file, before); err != nil {
			return err
		}
	}
	if p.places == nil {
		p.places = map[string]binlog.Prepared{}
	}
	for _, x := range k.Machine.Prepared() {
		if _, newer := p.places[x.XID]; !newer {
			p.places[x.XID] = x
		}
	}
	return nil
}
