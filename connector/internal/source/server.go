package source

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Server describes a source server and its settings.
type Server struct {
	Vars     map[string]string
	MariaDB  bool
	Version  string
	UUID     string // MariaDB: its server ID, and on a Galera node also its host and port
	ID       uint32
	GTIDs    bool      // positions by GTID
	Provider *Provider // nil for a self-managed server

	// WaitForCommit is the destination's setting; see [Server.AwaitsCommits].
	WaitForCommit string
}

var wantedVariables = []string{
	"version", "server_id", "server_uuid", "gtid_mode", "log_bin", "binlog_format", "binlog_row_image", "binlog_row_metadata", "binlog_checksum",
	"binlog_expire_logs_seconds", "expire_logs_days", "sync_binlog", "innodb_flush_log_at_trx_commit", "gtid_strict_mode",
	"log_slave_updates", "log_replica_updates", "max_allowed_packet", "lower_case_table_names", "default_storage_engine", "innodb_page_size", "hostname", "port",
	"read_only", "innodb_read_only", "wsrep_on", "wsrep_gtid_mode",
	"replica_parallel_workers", "slave_parallel_workers", "replica_preserve_commit_order", "slave_preserve_commit_order",
	"binlog_expire_logs_auto_purge", "innodb_native_foreign_keys", "binlog_storage_engine",
	"binlog_rows_query_log_events", "binlog_annotate_row_events", "time_zone", "system_time_zone",
	"basedir", "version_comment", "aurora_version", "aad_auth_only", "cloudsql_iam_authentication", "rds_release_date",
}

// Server reads the server's global variables.
func (s *SQLSession) Server(ctx context.Context) (*Server, error) {
	vars, err := s.globals(ctx, "VARIABLES", slices.Concat(wantedVariables, commitVariables)...)
	if err != nil {
		return nil, err
	}
	sv := &Server{Vars: vars, WaitForCommit: s.WaitForCommit}
	sv.Version = sv.Vars["version"]
	sv.Provider = DetectProvider(s.Address, sv.Vars)
	sv.MariaDB = strings.Contains(strings.ToLower(sv.Version), "mariadb")
	id, _ := strconv.ParseUint(sv.Vars["server_id"], 10, 32)
	sv.ID = uint32(id)
	if sv.MariaDB {
		sv.UUID, sv.GTIDs = sv.Vars["server_id"], true
		if sv.Galera() { // the nodes of a cluster often share their ID
			sv.UUID += "@" + vars["hostname"] + ":" + vars["port"]
		}
	} else {
		sv.UUID, sv.GTIDs = sv.Vars["server_uuid"], sv.Vars["gtid_mode"] == "ON"
	}
	if sv.Version == "" || sv.UUID == "" && !sv.MariaDB {
		return nil, fmt.Errorf("%s: the server reports no version or UUID", s.Address)
	}
	s.server = sv
	return sv, nil
}

// Is reports whether both are the same server, which a shared address does not
// guarantee. MariaDB has no UUID, and several servers may share an ID.
func (sv *Server) Is(other *Server) bool {
	return sv.MariaDB == other.MariaDB && sv.UUID == other.UUID && sv.ID == other.ID && sv.Vars["hostname"] == other.Vars["hostname"] && sv.Vars["port"] == other.Vars["port"]
}

// globals reads global "VARIABLES" or "STATUS" values, which needs no privilege. The
// result has their names in lower case.
func (s *SQLSession) globals(ctx context.Context, kind string, names ...string) (map[string]string, error) {
	r, err := s.Query(ctx, "SHOW GLOBAL "+kind+" WHERE Variable_name IN ('"+strings.Join(names, "','")+"')")
	values := make(map[string]string, r.Rows())
	for i := range r.Rows() {
		values[strings.ToLower(r.Text(i, 0))] = r.Owned(i, 1)
	}
	return values, err
}

// Charsets reads which character set each collation id belongs to.
func (s *SQLSession) Charsets(ctx context.Context, sv *Server) (map[uint32]string, error) {
	q := "SELECT ID, CHARACTER_SET_NAME FROM information_schema.COLLATIONS"
	if sv.MariaDB {
		// COLLATIONS.ID is NULL for the collations that belong to several sets.
		q = "SELECT ID, CHARACTER_SET_NAME FROM information_schema.COLLATION_CHARACTER_SET_APPLICABILITY"
	}
	r, err := s.Query(ctx, q)
	if err != nil && sv.MariaDB { // before 10.10 the table has no ID
		r, err = s.Query(ctx, "SELECT ID, CHARACTER_SET_NAME FROM information_schema.COLLATIONS")
	}
	if err != nil {
		return nil, err
	}
	m := make(map[uint32]string, r.Rows())
	for i := range r.Rows() {
		if id := r.Number(i, 0); id != 0 {
			m[uint32(id)] = r.Text(i, 1)
		}
	}
	if len(m) == 0 {
		return nil, fmt.Errorf("%s: information_schema lists no collations", s.Address)
	}
	return m, nil
}

// Table returns a table that has only a name.
func (sv *Server) Table(n tablename.Name) *event.Table {
	return event.TableOf(n.WithCaseless(sv.Caseless()))
}

// Refuses reports whether gtid_mode keeps MySQL from sending a transaction without, or with, a GTID.
func (sv *Server) Refuses(anonymous bool) bool {
	mode := sv.Vars["gtid_mode"]
	return ddl.ParseVersion(sv.Version) >= 50706 && (anonymous && mode == "ON" || !anonymous && mode == "OFF")
}

// HasSafeReplicaList reports whether the server is known to remove a replica's
// registration whenever its connection ends.
//
// Older servers remove it only at the end of a dump. If the connection ends
// before the dump starts, MySQL keeps a pointer to the freed session, and the
// next SHOW SLAVE HOSTS can crash it. A client cannot rule that out, because it
// can be killed or disconnected at any time. A dump works without registration,
// so on these servers we neither register nor read the list, in which another
// program may have left such an entry (I11: do no harm to the source).
func (sv *Server) HasSafeReplicaList() bool {
	if sv.MariaDB {
		return ddl.ParseVersion(sv.Version) >= 100500
	}
	return ddl.ParseVersion(sv.Version) >= 80020
}

// Dialect returns the settings for parsing the server's statements.
func (sv *Server) Dialect() ddl.Server {
	page, _ := strconv.ParseUint(sv.Vars["innodb_page_size"], 10, 32)
	return ddl.Server{
		MariaDB: sv.MariaDB, Version: ddl.ParseVersion(sv.Version), Caseless: sv.Caseless(),
		InnoDB: strings.EqualFold(sv.Vars["default_storage_engine"], "InnoDB"), LongKeys: page >= 16<<10,
	}
}

// Caseless reports whether the server compares names of databases and tables without regard to case.
func (sv *Server) Caseless() bool {
	lower := sv.Vars["lower_case_table_names"]
	return lower == "1" || lower == "2"
}

// Folded normalizes a name for comparison on case-insensitive servers.
func (sv *Server) Folded(name string) string {
	if sv.Caseless() {
		return strings.ToLower(name)
	}
	return name
}

// HasMySQLGTIDs reports whether the server is MySQL with gtid_mode=ON.
func (sv *Server) HasMySQLGTIDs() bool { return sv.GTIDs && !sv.MariaDB }

// Refresh returns a copy of sv with the current values of read_only and the commit settings. With MySQL's GTIDs,
// the same statement reads gtid_purged and the group's variables. A running server can install the plugins.
func (s *SQLSession) Refresh(ctx context.Context, sv *Server) (*Server, error) {
	names := append([]string{"read_only"}, commitVariables...)
	if sv.HasMySQLGTIDs() {
		names = append(names, "gtid_purged", "group_replication_group_name", "group_replication_single_primary_mode")
	}
	vars, err := s.globals(ctx, "VARIABLES", names...)
	if err != nil {
		return sv, err
	}
	now := *sv
	now.Vars = maps.Clone(sv.Vars)
	for _, name := range names {
		now.Vars[name] = vars[name]
	}
	s.server = &now
	return &now, nil
}

// Purged returns gtid_purged of a server from [SQLSession.Refresh].
func (s *SQLSession) Purged(ctx context.Context, sv *Server) (event.GTIDSet, error) {
	const mayBeCut = 1000 // SHOW VARIABLES has room for about 1024 characters
	if text := sv.Vars["gtid_purged"]; len(text) < mayBeCut {
		return event.ParseGTIDSet(text)
	}
	return s.GTIDVariable(ctx, "gtid_purged")
}
