package connector

import (
	"bytes"
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Mark identifies a binlog event that another program, such as Canal, recorded
// as its position.
type Mark struct {
	File     string
	Offset   uint64 // where it starts
	Time     uint32 // of its header, seconds since 1970 UTC
	ServerID uint32 // of its header
}

// Locate returns the transaction boundary from which to resume at m: the end of
// m if it is a commit, otherwise the start of its transaction. It retries like
// Start, and returns a *[StopError] if the binlog has no such event.
func (c *Connector) Locate(ctx context.Context, m Mark) (pos event.Position, err error) {
	slot := c.slots.take()
	defer c.slots.release(slot)
	err = c.withRetries(ctx, func() error {
		s, sv, err := c.connect(ctx)
		if err != nil {
			return err
		}
		defer s.Close()
		pos, err = (&resolver{c, s, sv, c.identity(slot)}).locate(ctx, m)
		return err
	})
	if err != nil {
		return event.Position{}, err
	}
	return pos, nil
}

func (r *resolver) locate(ctx context.Context, m Mark) (pos event.Position, err error) {
	files, err := r.s.Binlogs(ctx)
	if err != nil {
		return pos, err
	}
	if size := source.SizeOf(files, m.File); m.Offset < 4 || m.Offset >= size {
		return pos, r.positionNotFound(files, m.File, m.Offset)
	}
	k, err := r.c.scan(ctx, r.s.Address, r.sv, r.id, m.File)
	if err != nil {
		return pos, err
	}
	defer k.close()
	another := func(what string) error {
		return r.c.diag.fatal(errcode.SourceInvalidPosition, fmt.Sprintf("the binlog has a different event at %s:%d: %s", m.File, m.Offset, what), "point source.address to the server that was read", nil)
	}
	pos = event.Position{File: m.File, Offset: 4, ServerUUID: r.sv.UUID, ByFile: !r.sv.GTIDs}
	for {
		_, start := k.m.Position()
		raw, err := k.feed()
		if err != nil {
			return pos, err
		}
		file, next := k.m.Position()
		met := file == m.File && start == m.Offset && next > start
		switch {
		case file != m.File || !met && next > m.Offset:
			return pos, another("no event starts there")
		case met && (raw.Time != m.Time || raw.ServerID != m.ServerID):
			return pos, another(fmt.Sprintf("server ID %d and timestamp %d, expected %d and %d", raw.ServerID, raw.Time, m.ServerID, m.Time))
		case !met || commits(raw):
			if !k.m.Open() {
				pos.Offset = next
			}
			if k.end != nil {
				k.gtids.Add(k.end.Txn.GTID)
			}
		}
		if met {
			if r.sv.GTIDs {
				pos.GTIDs = k.gtids.Clone()
			}
			return pos, nil
		}
	}
}

// commits reports whether an event is a commit, which changes no data itself.
func commits(raw *binlog.Raw) bool {
	switch raw.Type {
	case binlog.TypeXID:
		return true
	case binlog.TypeQuery:
		q, err := binlog.ParseQuery(raw.Type, raw.Body())
		return err == nil && bytes.EqualFold(q.Statement, []byte("COMMIT"))
	}
	return false
}
