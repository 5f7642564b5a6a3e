package connector

import (
	"context"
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
	scan dump.Scan // without a position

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
	scan := p.scan
	scan.From = event.Position{File: x.File, Offset: x.Start}
	err := p.c.dumps.WithReader(p.ctx, scan, func(r *dump.Reader) error {
		for {
			var raw binlog.Raw
			if err := r.Next(&raw); err != nil {
				return err
			}
			if done, err := feed(&raw); err != nil || done {
				return err
			}
		}
	})
	return err == nil, err
}

// find fills in the position of x. It scans each relevant file once, newest
// first.
func (p *prepared) find(x *binlog.Prepared) (bool, error) {
	s, err := p.c.dialer.Same(p.ctx, p.scan.Address, p.scan.Server)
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
	scan := p.scan
	scan.From = event.Position{File: file, Offset: 4}
	var found []binlog.Prepared
	for step, err := range p.c.dumps.Events(p.ctx, scan) {
		if err != nil {
			return err
		}
		if step.After.File != file || step.After.Offset >= before {
			found = step.Machine.Prepared()
			break
		}
	}
	if p.places == nil {
		p.places = map[string]binlog.Prepared{}
	}
	for _, x := range found {
		if _, newer := p.places[x.XID]; !newer {
			p.places[x.XID] = x
		}
	}
	return nil
}
