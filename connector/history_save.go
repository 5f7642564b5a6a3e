package connector

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// historySaveInterval is how often the schema history's position is saved. It
// bounds how much binlog must be rescanned after a crash.
const historySaveInterval = time.Minute

// historySaves times the saves of the schema history's position. After a crash, the binlog
// from there to the cursor is scanned. So it must not stay in a file that no cursor needs.
type historySaves struct {
	at        time.Time // of the last one
	idleAt    time.Time // of the last one at a heartbeat
	rowsSince bool      // the state store's own writes must not keep an idle reader saving
}

// saveHistoryForBatch saves definitions before their rows are delivered, so that a replay decodes
// those the same way. It also takes the history into a new file before any cursor.
func (r *reader) saveHistoryForBatch(ctx context.Context) error {
	if r.batch[len(r.batch)-1].File != r.last.File {
		end := r.last
		end.GTIDs = end.GTIDs.Clone()
		for _, e := range r.batch {
			if e.Kind == event.End {
				end.Advance(e)
			}
		}
		r.history.Advance(end)
	}
	return r.saveHistoryIfChanged(ctx)
}

// saveHistoryIfIdle serves a cursor with GTIDs, which needs no file once it has passed
// that file's last transaction. last is the type of the latest event.
func (r *reader) saveHistoryIfIdle(ctx context.Context, m *binlog.Machine, last binlog.EventType) error {
	file, _ := m.Position()
	heartbeat := last == binlog.TypeHeartbeat || last == binlog.TypeHeartbeatV2
	switch {
	case r.last.GTIDs.IsEmpty():
		return nil
	case file != r.last.File:
	case heartbeat && r.saves.rowsSince && time.Since(r.saves.idleAt) > historySaveInterval:
		r.saves.idleAt = time.Now()
	default:
		return nil
	}
	r.history.Advance(r.last)
	return r.saveHistoryIfChanged(ctx)
}

func (r *reader) saveHistoryIfChanged(ctx context.Context) error {
	if !r.history.Unsaved() {
		return nil
	}
	if err := r.saveHistory(ctx); err != nil {
		return &stateError{r.c.diag.StopOf(err)}
	}
	r.saves.at = time.Now()
	r.saves.rowsSince = false
	return nil
}

// saveHistory saves the schema history. An oversized history is dropped if a
// replay does not need it: the binlog has column names and no rows were
// skipped.
func (r *reader) saveHistory(ctx context.Context) error {
	var read event.Position
	if r.history.Unsaved() { // compaction stops there, but it is not worth a write of its own
		read = r.last
	}
	err := r.history.Save(ctx, read)
	if passes, _ := r.history.PassesOver(tablename.Name{}); r.full && !passes && errors.Is(err, schema.ErrTooLarge) {
		r.c.log.Warn("schema history is too large; no longer saving it", "hint", "definitions are looked up again after a restart; narrow tables to keep the history",
			"error", err)
		r.history.Detach()
		return nil
	}
	return err
}

func (r *reader) saveHistoryOnExit(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	if r.history.KnowsEmptyTables() {
		r.history.Advance(r.last)
	}
	if err := r.saveHistory(ctx); err != nil {
		r.c.log.Info("could not save schema history at shutdown", "hint", "the next start rescans more of the binlog", "error", err)
	}
}
