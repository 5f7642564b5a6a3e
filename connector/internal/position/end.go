package position

import (
	"context"

	"github.com/binlogmq/binlogmq/event"
)

// loggedEnd returns the end of the binlog, which may follow uncommitted transactions.
func (b *Binlog) loggedEnd(ctx context.Context) (event.Position, error) {
	pos, err := b.reportedEnd(ctx)
	if err != nil || !b.sv.MariaDB {
		return pos, err
	}
	if pos.Offset > cheapSearch {
		return b.mariaDBEnd(ctx, pos)
	}
	pos.GTIDs, err = b.s.MariaGTIDs(ctx, pos.File, pos.Offset)
	return pos, err
}

// reportedEnd is [Binlog.loggedEnd] without MariaDB's GTIDs.
func (b *Binlog) reportedEnd(ctx context.Context) (event.Position, error) {
	file, offset, executed, err := b.s.BinlogStatus(ctx, b.sv)
	pos := event.Position{File: file, Offset: offset, ServerUUID: b.sv.UUID, ByFile: !b.sv.GTIDs}
	switch {
	case err != nil:
	case file == "":
		err = b.Diag.BinlogDisabled(nil)
	case b.sv.GTIDs && !b.sv.MariaDB:
		pos.GTIDs, err = event.ParseGTIDSet(executed)
	}
	return pos, err
}

// cheapSearch is the offset up to which BINLOG_GTID_POS, which reads the file from its start,
// costs less than a connection.
const cheapSearch = 8 << 20

// mariaDBEnd avoids that search. gtid_binlog_pos is the state at some point between two
// ends, so the transactions between them complete it.
func (b *Binlog) mariaDBEnd(ctx context.Context, earlier event.Position) (event.Position, error) {
	state, err := b.s.GTIDVariable(ctx, "gtid_binlog_pos")
	if err != nil {
		return earlier, err
	}
	end, err := b.reportedEnd(ctx)
	if err != nil || earlier.Reached(&end) {
		end.GTIDs = state
		return end, err
	}
	domains := map[uint32]event.GTID{}
	for _, g := range lastGTIDs(state) {
		domains[g.Domain] = g
	}
	for step, err := range b.Dumps.Events(ctx, b.scan(earlier)) {
		if err != nil {
			return end, err
		}
		if last := step.End(); last != nil && !last.Txn.GTID.IsZero() {
			domains[last.Txn.GTID.Domain] = last.Txn.GTID
		}
		if step.After.Reached(&end) {
			for _, g := range domains {
				end.GTIDs.Add(g)
			}
			return end, nil
		}
	}
	// The server has written these events, but does not send them before they are synced.
	end.GTIDs, err = b.Dumps.MariaGTIDs(ctx, b.s, b.sv, end.File, end.Offset)
	return end, err
}
