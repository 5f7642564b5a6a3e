package check

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (k *inspection) logging() {
	v := k.sv.Vars
	if err := k.Diag.CheckLogging(k.sv); err != nil {
		k.failed(err)
	}
	if v["log_bin"] == "OFF" {
		return
	}
	k.ok("the binary log is on")
	if v["server_id"] == "0" {
		k.problem(Error, errcode.SourceDumpFailed, k.sv.SetVariable("server_id", "1"), "server_id is 0: the server rejects replicas")
	}
	if image := v["binlog_row_image"]; image != "" && image != "FULL" {
		k.warn(k.sv.SetVariable("binlog_row_image", "FULL"), "binlog_row_image is %s: messages omit columns that are not logged", image)
	}
	if v["binlog_checksum"] == "NONE" {
		k.warn(k.sv.SetVariable("binlog_checksum", "CRC32"), "binlog_checksum is NONE: corrupt events may go undetected")
	}
}

// coverage checks that changes of the captured tables reach the binlog.
func (k *inspection) coverage(ctx context.Context) {
	problems, err := k.Servers.FindUnlogged(ctx, k.s, k.sv)
	if err != nil {
		k.failed(err)
		return
	}
	for _, p := range problems {
		k.failed(p)
	}
	replica, err := k.s.Replication(ctx, k.sv)
	var filtered error
	if err == nil {
		filtered, err = k.Servers.FindFiltered(ctx, k.s, k.sv, replica.For(k.captured(k.sv)))
	}
	if err = cmp.Or(err, filtered); err != nil {
		k.failed(err)
	}
}

func (k *inspection) metadata() {
	metadata := k.sv.Vars["binlog_row_metadata"]
	remedy := k.sv.SetVariable("binlog_row_metadata", "FULL")
	history := k.SchemaFrom == schema.FromHistory
	switch {
	case metadata == "FULL":
		k.ok("binlog_row_metadata is FULL: the binlog has column names")
	case metadata == "" && history:
		k.ok("column names come from the schema history (this version has no binlog_row_metadata)")
	case metadata == "":
		k.problem(Error, errcode.SourceMetadataRequired, "remove schema: log from the pipeline, or upgrade the server", "schema: log requires binlog_row_metadata, which this version does not have")
	case history:
		k.advise("binlog_row_metadata is "+metadata+"; FULL would also follow unlogged DDL", remedy,
			"binlog_row_metadata is %q: column names come from the schema history, which cannot follow unlogged DDL", metadata)
	default:
		k.problem(Error, errcode.SourceMetadataRequired, remedy, "binlog_row_metadata is %q, but schema: log requires FULL", metadata)
	}
}

// rowQueries checks that the source logs the SQL behind rows, if a sink publishes it.
func (k *inspection) rowQueries() {
	name := "binlog_rows_query_log_events"
	if k.sv.MariaDB {
		name = "binlog_annotate_row_events"
	}
	if k.RowQueryLength > 0 && k.sv.Vars[name] != "ON" {
		k.warn(k.sv.SetVariable(name, "ON"), "%s is OFF: messages lack their SQL statement until it is ON and clients have reconnected", name)
	}
}

// sizes compares the largest row that clients can write with Checker.MaxEvent.
func (k *inspection) sizes() {
	packet, err := strconv.ParseInt(k.sv.Vars["max_allowed_packet"], 10, 64)
	if limit := int64(k.MaxEvent); err == nil && limit > 0 && packet > limit {
		k.warn(fmt.Sprintf("raise source.max_event to %dMiB (double for updates; allow eight times that much memory), or lower max_allowed_packet", (packet+1<<20-1)>>20),
			"max_allowed_packet is %d MiB: a row above %d MiB (source.max_event) stops the pipeline", packet>>20, limit>>20)
	}
}

func (k *inspection) retention(ctx context.Context) {
	const week = 7
	p, remedy := k.sv.Provider, k.sv.RetentionRemedy()
	policy := position.RetentionPolicy(ctx, k.s, k.sv)
	switch days := policy.Period.Hours() / 24; {
	case policy.Hidden && (p == source.AmazonRDS || p == source.AmazonAurora):
		k.warn(remedy+"; GRANT SELECT ON mysql.rds_configuration TO "+k.Diag.AccountName(),
			"binlog retention is unknown: mysql.rds_configuration is not readable, and by default %s purges binlogs as soon as possible", p.Name)
	case policy.Hidden:
		k.warn(remedy, "binlog retention is unknown: %s purges binlogs by a policy that is not visible in SQL", p.Name)
	case p != nil && days == 0:
		k.warn(remedy, "binlog retention is not set: %s purges binlogs as soon as possible, so even a short outage loses changes", p.Name)
	case policy.Forever:
		k.ok("binlogs do not expire")
	case days < 1:
		k.warn(remedy, "binlogs are purged after %.1f hours: a longer outage loses changes", days*24)
	case days < week:
		k.warn(remedy, "binlogs are purged after %.1f days: a longer outage loses changes", days)
	default:
		k.ok("binlogs are kept for %.0f days", days)
	}
}

func (k *inspection) durability() {
	for _, name := range []string{"sync_binlog", "innodb_flush_log_at_trx_commit"} {
		if value := k.sv.Vars[name]; value != "" && value != "1" {
			k.warn(k.sv.SetVariable(name, "1"), "%s is %s: a host crash can lose transactions that were already published", name, value)
		}
	}
}

func (k *inspection) gtids() {
	if k.sv.MariaDB {
		return
	}
	if k.sv.GTIDs {
		k.ok("GTIDs are on")
		return
	}
	mode := k.sv.Vars["gtid_mode"]
	remedy := source.SwitchGTIDsOn(k.sv.Version, mode)
	if k.sv.Provider != nil {
		remedy = k.sv.SetVariable("enforce_gtid_consistency", "ON") + ", then raise gtid_mode one step at a time: OFF_PERMISSIVE, ON_PERMISSIVE, and once all sinks have caught up, ON"
	}
	brief, failover := "a source failover needs ON", "the stream cannot resume after a failover"
	if k.sv.Dialect().Version >= 80000 {
		brief, failover = "with ON, a source failover works in more cases", "a failover depends on commit times, and is refused in more cases"
	}
	k.advise("gtid_mode is "+mode+"; "+brief, remedy, "gtid_mode is %s: positions are file and offset, so %s", mode, failover)
}
