package position

import (
	"context"
	"math"
	"slices"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// mostSampled limits the files at which checkGTIDMode looks. Each costs a connection.
const mostSampled = 32

// checkGTIDMode predicts that MySQL will refuse to send unread transactions from another
// gtid_mode. A change of the mode begins a new file, so it tries the first transaction of each.
func (b *Binlog) checkGTIDMode(ctx context.Context, pos event.Position) error {
	if b.sv.MariaDB || pos.ServerUUID != b.sv.UUID || pos.Offset > math.MaxUint32 {
		return nil
	}
	if !b.sv.GTIDs {
		if executed, err := b.s.GTIDVariable(ctx, "gtid_executed"); executed.IsEmpty() {
			return err // it has never had another mode
		}
	}
	files, err := b.s.Binlogs(ctx)
	i := slices.IndexFunc(files, func(f source.BinlogFile) bool { return f.Name == pos.File })
	if i < 0 {
		return err
	}
	offset := pos.Offset
	for _, file := range files[i:min(len(files), i+mostSampled)] {
		_, err := b.stampAt(ctx, file.Name, offset)
		if err = b.Diag.Classify(err); errcode.Of(err) == errcode.SourceGTIDModeChanged {
			return err
		}
		offset = 4
	}
	return ctx.Err()
}
