package executor

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Backlog counts the row changes between a subscription's position and the end of the
// binlog, by table. After an error, the counts are a lower bound. It saves nothing.
func (x *Executor) Backlog(ctx context.Context, s *state.Subscription) (map[tablename.Ref]int64, error) {
	k := x.SourceState
	k.Snapshots, k.History = nil, state.NewHistory(readOnly{x.Store}, x.Config.Name)
	source, err := x.newScanner(k)
	if err != nil {
		return nil, err
	}
	from, acknowledged := s.Record.Cursor.Position, s.Record.Cursor.Progress
	if s.InChunk {
		acknowledged = 0
	}
	if reachable, err := source.CheckPosition(ctx, from); !reachable {
		return nil, errors.New("cannot connect to the source")
	} else if err != nil {
		return nil, err
	}
	end, err := source.End(ctx)
	if err != nil || from.Reached(&end) {
		return nil, err
	}
	rows := map[tablename.Ref]int64{}
	err = readUpTo(ctx, source, event.Cursor{Position: from}, end, func(events []*event.Event) error {
		for _, e := range events {
			if last := e.Ordinal + int64(e.Rows) - 1; e.Kind == event.Rows && e.Table != nil && last > acknowledged {
				rows[e.Table.Ref()] += min(int64(e.Rows), last-acknowledged)
			}
		}
		return nil
	})
	if errors.Is(err, errEndReached) {
		return rows, nil
	}
	return rows, errors.Join(err, ctx.Err())
}

// readOnly discards the documents that are saved to it.
type readOnly struct{ state.Store }

func (readOnly) SaveDocument(context.Context, string, string, []byte) error { return nil }
