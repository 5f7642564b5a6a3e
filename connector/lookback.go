package connector

import (
	"errors"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// lookbackBytes is how much earlier binlog a lookback covers, rounded up to
// whole files. Reading all retained files could stall the stream for hours.
const lookbackBytes = 1 << 30

// lookback implements binlog.Options.Lookback.
func (n *schemaSource) lookback(seen, until event.Position, feed func(*binlog.Raw) (bool, error)) error {
	c := n.r.c
	var files []source.BinlogFile
	err := n.cat.WithSession(func(s *source.SQLSession) (err error) {
		files, err = s.Binlogs(n.ctx)
		return err
	})
	if err != nil {
		return err
	}
	first := lookbackFile(files, until)
	if first == "" || event.FileNumber(first) > event.FileNumber(seen.File) {
		return nil
	}
	c.log.Info("scanning earlier binlog for temporary tables and triggers", "from_file", first, "file", until.File, "offset", until.Offset)
	earlier := &prepared{ctx: n.ctx, c: c, scan: n.scanAs(dump.LookbackSlot, "temporary tables and triggers")}
	earlier.scan.Until = until
	_, err = earlier.read(&binlog.Prepared{File: first, Start: 4}, feed)
	// The cursor may have been moved past an unreadable event, or the file was
	// purged a moment ago. Neither must stop the stream.
	var server *binlog.ServerError
	if errors.As(err, new(*binlog.TooLargeError)) || errors.Is(err, binlog.ErrMalformed) || errors.As(err, &server) && server.Code == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG {
		c.log.Warn("cannot scan earlier binlog", "error", err,
			"hint", "temporary tables that statement-format sessions created before this start are treated as base tables")
		return nil
	}
	return err
}

// lookbackFile returns the file at which a lookback from until starts, or "" if
// the file of until is not listed.
func lookbackFile(files []source.BinlogFile, until event.Position) string {
	i := slices.IndexFunc(files, func(f source.BinlogFile) bool { return f.Name == until.File })
	if i < 0 {
		return ""
	}
	for covered := until.Offset; i > 0 && covered < lookbackBytes; covered += files[i].Size {
		i--
	}
	return files[i].Name
}
