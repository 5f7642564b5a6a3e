package connector

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// restoreWatch repeats the checks of a connect while a stream is read. A loaded dump
// leaves no trace in the binlog, but a table that it replaces gets a new table ID.
// After a binlog reset, the server keeps the deleted file open, and later continues
// with the new file that has the next number.
type restoreWatch struct {
	r       *reader
	sv      *source.Server
	catalog *catalog.Catalog
	machine *binlog.Machine
	checked event.Position // the end of the binlog before the last check
	inFile  bool           // a file has begun, and its own ROTATE event has not ended it
}

// watches reports whether a stream can be compared with gtid_purged.
func (w *restoreWatch) watches() bool { return !w.sv.MariaDB && !w.r.byFile() }

// beforeRows is called when a table has a new ID. One check covers a whole backlog.
func (w *restoreWatch) beforeRows(ctx context.Context) error {
	at := event.Position{ServerUUID: w.sv.UUID}
	if at.File, at.Offset = w.machine.Position(); w.checked.Reached(&at) {
		return nil
	}
	return w.check(ctx)
}

func (w *restoreWatch) check(ctx context.Context) error {
	if !w.watches() {
		return nil
	}
	return w.catalog.WithSession(func(s *source.SQLSession) error {
		file, offset, _, err := s.BinlogStatus(ctx, w.sv)
		if err != nil && !source.Denied(err) {
			return err
		}
		if _, err = w.r.c.positions.On(s, w.sv).CheckUnlogged(ctx, w.r.last.GTIDs); err == nil {
			w.checked = event.Position{File: file, Offset: offset, ServerUUID: w.sv.UUID}
		}
		return err
	})
}

// recheck follows up on a doubt of the poller.
func (w *restoreWatch) recheck(ctx context.Context) error {
	if err := w.checkReset(ctx); err != nil {
		return err
	}
	return w.check(ctx)
}

// rotated is called before each ROTATE event. The server makes one up at the start of
// every file, but only an orderly rotation has logged one before it.
func (w *restoreWatch) rotated(ctx context.Context, raw *binlog.Raw) error {
	abrupt := w.inFile && raw.Flags&binlog.FlagArtificial != 0
	w.inFile = raw.Flags&binlog.FlagArtificial != 0
	if !w.inFile && w.r.last.GTIDs.IsMariaDB() { // the deletion of a domain rotates the binlog
		return w.catalog.WithSession(func(s *source.SQLSession) error {
			return w.r.c.positions.On(s, w.sv).NoteDeletedDomains(ctx, &w.r.last)
		})
	}
	if !abrupt {
		return nil
	}
	if err := w.r.flush(ctx); err != nil {
		return err
	}
	return w.checkReset(ctx)
}

// errBinlogReplaced ends a stream. The reconnect decides whether the position is lost.
var errBinlogReplaced = errors.New("the binlog has been replaced")

func (w *restoreWatch) checkReset(ctx context.Context) error {
	pos := w.r.last
	position.DropStaleFingerprint(&pos)
	var differs bool
	err := w.catalog.WithSession(func(s *source.SQLSession) error {
		_, err := w.r.c.positions.On(s, w.sv).CheckReset(ctx, &pos)
		if differs = errors.Is(err, event.ErrNoPosition); differs {
			return nil
		}
		return err
	})
	if differs {
		return errBinlogReplaced
	}
	return err
}

// explain replaces the error of a failed dump if a reset has caused it.
func (w *restoreWatch) explain(ctx context.Context, err error) error {
	if refusal, ok := errors.AsType[*binlog.ServerError](err); ok && refusal.Code == diagnose.DumpFailed && !diagnose.Evicted(err) && errors.Is(w.checkReset(ctx), errBinlogReplaced) {
		return errBinlogReplaced
	}
	return err
}
