package dump

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// Unchanged reports whether the binlog between two positions provably changes no rows of
// the matching tables. It turns s into a dump connection.
func (c *Client) Unchanged(ctx context.Context, s *source.Session, sv *source.Server, from, to event.Position, match func(schema, table string) bool) (bool, error) {
	if from.File == "" || from.Offset > math.MaxUint32 || from.ServerUUID != sv.UUID || to.ServerUUID != sv.UUID {
		return false, nil
	}
	slot := c.Slots.Take()
	defer c.Slots.Release(slot)
	id, at := c.Identity(slot), event.Position{File: from.File, Offset: from.Offset, ServerUUID: sv.UUID}
	if err := c.prepareDump(ctx, s, sv, id, at); err != nil {
		return false, err
	}
	defer s.InterruptOn(ctx)()
	if err := requestBinlog(s, sv, id, at, flagNonBlocking|flagAnnotateOrHeartbeatV2); err != nil {
		return false, err
	}
	changed := false
	m := binlog.NewMachine(binlog.Options{
		Destination: c.Destination, Scan: true, Position: at,
		Match: func(schema, table string) bool {
			changed = changed || match(schema, table)
			return false // the rows are not needed
		},
		Emit: func(e *event.Event) error {
			if e.Kind == event.DDL {
				first := e.Stmt.First()
				changed = changed || first.Action == event.ActionTruncate && match(first.Schema, first.Name)
			}
			return nil
		},
	})
	defer m.Close()
	for stream := c.Stream(ctx, s, nil); !changed && !at.Reached(&to); at.File, at.Offset = m.Position() {
		raw, err := stream.Next()
		if errors.Is(err, io.EOF) {
			return false, nil
		}
		if err == nil {
			err = m.Feed(&raw)
		}
		if err != nil {
			return false, err
		}
		changed = changed || commitsXA(&raw)
	}
	return !changed, nil
}

// commitsXA reports whether an event publishes rows that were logged earlier.
func commitsXA(raw *binlog.Raw) bool {
	if raw.Type != binlog.TypeQuery {
		return false
	}
	q, err := binlog.ParseQuery(raw.Type, raw.Body())
	return err == nil && bytes.HasPrefix(q.Statement, []byte("XA COMMIT"))
}
