package position

import (
	"bytes"
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// ForeignPosition identifies a binlog event that another program, such as Canal, recorded
// as its position.
type ForeignPosition struct {
	File     string
	Offset   uint64 // where it starts
	Time     uint32 // of its header, seconds since 1970 UTC
	ServerID uint32 // of its header
}

// Locate returns the end of m if it is a commit, and otherwise the start of its transaction.
func (r *Resolver) Locate(ctx context.Context, m ForeignPosition) (pos event.Position, err error) {
	files, err := r.s.Binlogs(ctx)
	if err != nil {
		return pos, err
	}
	if size := source.SizeOf(files, m.File); m.Offset < 4 || m.Offset >= size {
		return pos, r.positionNotFound(files, m.File, m.Offset)
	}
	another := func(what string) error {
		return r.Diag.Fatal(errcode.SourceInvalidPosition, fmt.Sprintf("the binlog has a different event at %s:%d: %s", m.File, m.Offset, what), "point source.address to the server that was read", nil)
	}
	for step, err := range r.events(ctx, m.File) {
		if err != nil {
			return pos, err
		}
		file, next := step.Machine.Position()
		switch raw := &step.Raw; {
		case file == m.File && next <= m.Offset:
		case file != m.File || step.Start != m.Offset:
			return pos, another("no event starts there")
		case raw.Time != m.Time || raw.ServerID != m.ServerID:
			return pos, another(fmt.Sprintf("server ID %d and timestamp %d, expected %d and %d", raw.ServerID, raw.Time, m.ServerID, m.Time))
		case commits(raw):
			return step.After, nil
		default:
			return step.Before, nil
		}
	}
	return pos, binlog.ErrStreamEnd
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
