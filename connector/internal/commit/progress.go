package commit

import (
	"context"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/event"
)

// Progress is the state of a server's commits at one moment.
type Progress struct {
	SemiSync bool   // it waits for replicas, and has not fallen back to asynchronous replication
	Replicas uint64 // that can acknowledge
	Waiting  bool   // a session waits for one
	Released uint64 // waits that have ended, with or without an acknowledgment

	// Only MariaDB has these.
	View   event.Position // of the last commit; see [Prover.MariaDB]
	groups uint64         // of transactions that have committed together
}

// The server reads the variables in alphabetical order, so the view is older than the waits.
const showProgress = "SHOW STATUS WHERE Variable_name IN ('Binlog_group_commits','Binlog_snapshot_file','Binlog_snapshot_position'," +
	"'Rpl_semi_sync_master_clients','Rpl_semi_sync_master_no_tx','Rpl_semi_sync_master_status','Rpl_semi_sync_master_wait_sessions','Rpl_semi_sync_master_yes_tx')"

// Sample asks a server for its Progress.
func Sample(ctx context.Context, query Query, sv Server) (p Progress, err error) {
	sql := showProgress
	if !sv.MariaDB {
		sql = "SHOW STATUS LIKE 'Rpl_semi_sync_%'" // the plugin has two names
	}
	rows, err := query(ctx, sql)
	p.View.ServerUUID = sv.UUID
	for _, row := range rows {
		number, _ := strconv.ParseUint(row[1], 10, 64)
		switch strings.Replace(strings.ToLower(row[0]), "_source_", "_master_", 1) {
		case "binlog_group_commits":
			p.groups = number
		case "binlog_snapshot_file":
			p.View.File = row[1]
		case "binlog_snapshot_position":
			p.View.Offset = number
		case "rpl_semi_sync_master_clients":
			p.Replicas = number
		case "rpl_semi_sync_master_status":
			p.SemiSync = row[1] == "ON"
		case "rpl_semi_sync_master_wait_sessions":
			p.Waiting = number > 0
		case "rpl_semi_sync_master_no_tx", "rpl_semi_sync_master_yes_tx":
			p.Released += number
		}
	}
	return p, err
}
