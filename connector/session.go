package connector

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/dial/mysql"
)

// session is one connection to the source, for statements. Not for concurrent use.
type session struct {
	conn    *client.Conn
	addr    string
	timeout time.Duration // of one statement
}

// dial connects to addr and logs in.
func (c *Connector) dial(ctx context.Context, addr string) (*session, error) {
	ctx, cancel := context.WithTimeout(ctx, c.opt.DialTimeout)
	defer cancel()
	dialer := mysqldial.Dialer{User: c.opt.User, Password: c.opt.Password, PasswordFunc: c.opt.PasswordFunc, TLS: c.opt.TLS, CAFile: c.opt.CAFile}
	conn, err := dialer.Dial(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", addr, err)
	}
	c.loggedIn.Store(true)
	s, err := newSession(ctx, conn, addr)
	if err != nil {
		return nil, err
	}
	c.log.Debug("source session opened", "address", addr, "connection_id", conn.GetConnectionID(), "tls", c.opt.TLS != nil)
	return s, nil
}

// newSession prepares a connection for queries. It closes conn if that fails.
func newSession(ctx context.Context, conn *client.Conn, addr string) (*session, error) {
	s := &session{conn: conn, addr: addr, timeout: 30 * time.Second}
	// Not every server knows the login's collation. Global settings may also
	// truncate results (I3) or pin the session to its first read view.
	for _, q := range []string{"SET NAMES utf8mb4", "SET SESSION sql_mode='', time_zone='+00:00', autocommit=1, completion_type=0, sql_select_limit=18446744073709551615, sql_big_selects=1"} {
		if _, err := s.query(ctx, q); err != nil {
			s.close()
			return nil, err
		}
	}
	// MySQL can hide generated primary keys from information_schema although the
	// binlog includes them. Servers without that feature report an empty query.
	if _, err := s.query(ctx, "/*!80030 SET SESSION show_gipk_in_create_table_and_information_schema=ON */"); err != nil && serverCode(err) == 0 {
		s.close()
		return nil, err
	}
	return s, nil
}

// interruptOn aborts the session's I/O when ctx ends, until stop is called.
func (s *session) interruptOn(ctx context.Context) (stop func() bool) {
	nc := s.netConn()
	return context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
}

// netConn returns the socket, from which a dump is read.
func (s *session) netConn() net.Conn { return s.conn.Conn.Conn }

// close closes the connection. s may be nil.
func (s *session) close() {
	if s != nil && s.conn != nil {
		_ = s.conn.Close()
	}
}

// result is the rows of a statement.
type result struct{ r *mysql.Result }

// columns returns the number of columns. There must be a row.
func (r result) columns() int { return r.r.ColumnNumber() }

// rows returns the number of rows.
func (r result) rows() int {
	if r.r == nil || r.r.Resultset == nil {
		return 0
	}
	return r.r.RowNumber()
}

// text returns a field, "" for NULL.
func (r result) text(row, col int) string {
	if col >= r.r.ColumnNumber() {
		return ""
	}
	v, _ := r.r.GetString(row, col)
	return v
}

// named returns the field of the first of these columns that exists.
func (r result) named(row int, names ...string) string {
	for _, n := range names {
		for f, i := range r.r.FieldNames {
			if strings.EqualFold(f, n) {
				return r.text(row, i)
			}
		}
	}
	return ""
}

// number returns a field as an unsigned integer, or 0.
func (r result) number(row, col int) uint64 {
	n, _ := strconv.ParseUint(r.text(row, col), 10, 64)
	return n
}

// query runs a statement. A cancelled context or a slow server makes the session unusable.
func (s *session) query(ctx context.Context, sql string) (result, error) {
	var r *mysql.Result
	err := s.within(ctx, sql, func() (err error) {
		r, err = s.conn.Execute(sql)
		return err
	})
	return result{r}, err
}

// querySupported runs the first of several spellings that the server can parse.
func (s *session) querySupported(ctx context.Context, spellings ...string) (r result, err error) {
	for _, sql := range spellings {
		if r, err = s.query(ctx, sql); serverCode(err) != mysql.ER_PARSE_ERROR {
			break
		}
	}
	return r, err
}

// each runs a statement and emits the first field of each row, without
// retaining it, until more returns false. It still drains the result.
func (s *session) each(ctx context.Context, sql string, more func(text string) bool) error {
	enough := false
	return s.within(ctx, sql, func() error {
		return s.conn.ExecuteSelectStreaming(sql, &mysql.Result{}, func(row []mysql.FieldValue) error {
			enough = enough || !more(string(row[0].AsString()))
			return nil
		}, nil)
	})
}

// within calls f, which runs a statement, under the statement timeout.
func (s *session) within(ctx context.Context, sql string, f func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	nc := s.netConn()
	_ = nc.SetDeadline(time.Now().Add(s.timeout))
	stop := context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
	err := f()
	if !stop() && ctx.Err() != nil && err != nil {
		err = ctx.Err()
	}
	_ = nc.SetDeadline(time.Time{})
	if err != nil {
		return fmt.Errorf("%s: %s: %w", s.addr, firstWords(sql), err)
	}
	return nil
}

// firstWords shortens a statement for an error message.
func firstWords(sql string) string {
	sql, _, _ = strings.Cut(sql, " WHERE ") // conditions can contain row keys
	if len(sql) > 60 {
		return sql[:60] + "..."
	}
	return sql
}

// literal returns text as an SQL literal that no sql_mode reads otherwise.
func literal(text string) string { return tableread.Literal(text) }

// tableName quotes the name of a table.
func tableName(n ddl.Name) string { return snapshot.Quote(n.Schema) + "." + snapshot.Quote(n.Table) }

// serverCode returns the server's error number, or 0 if err is not from the server.
func serverCode(err error) uint16 { return mysqldial.ServerCode(err) }

// server describes a source server and its settings.
type server struct {
	vars     map[string]string
	mariaDB  bool
	version  string
	uuid     string // MariaDB: its server id
	id       uint32
	gtid     bool      // positions by GTID
	provider *provider // nil for a self-managed server
}

var wantedVariables = []string{
	"version", "server_id", "server_uuid", "gtid_mode", "log_bin", "binlog_format", "binlog_row_image", "binlog_row_metadata", "binlog_checksum",
	"binlog_expire_logs_seconds", "expire_logs_days", "sync_binlog", "innodb_flush_log_at_trx_commit", "gtid_strict_mode",
	"log_slave_updates", "log_replica_updates", "max_allowed_packet", "lower_case_table_names", "default_storage_engine", "innodb_page_size", "hostname", "port",
	"binlog_order_commits", "binlog_expire_logs_auto_purge", "innodb_native_foreign_keys",
	"basedir", "version_comment", "aurora_version", "aad_auth_only", "cloudsql_iam_authentication", "rds_release_date",
}

// server reads the server's global variables.
func (s *session) server(ctx context.Context) (*server, error) {
	r, err := s.query(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('"+strings.Join(wantedVariables, "','")+"')")
	if err != nil {
		return nil, err
	}
	sv := &server{vars: make(map[string]string, r.rows())}
	for i := range r.rows() {
		sv.vars[strings.ToLower(r.text(i, 0))] = r.text(i, 1)
	}
	sv.version = sv.vars["version"]
	sv.provider = detectProvider(s.addr, sv.vars)
	sv.mariaDB = strings.Contains(strings.ToLower(sv.version), "mariadb")
	id, _ := strconv.ParseUint(sv.vars["server_id"], 10, 32)
	sv.id = uint32(id)
	if sv.mariaDB {
		sv.uuid, sv.gtid = sv.vars["server_id"], true
	} else {
		sv.uuid, sv.gtid = sv.vars["server_uuid"], sv.vars["gtid_mode"] == "ON"
	}
	if sv.version == "" || sv.uuid == "" && !sv.mariaDB {
		return nil, fmt.Errorf("%s: the server reports no version or UUID", s.addr)
	}
	return sv, nil
}

// is reports whether both are the same server, which a shared address does not
// guarantee. MariaDB has no UUID, and several servers may share an ID.
func (sv *server) is(other *server) bool {
	return sv.mariaDB == other.mariaDB && sv.uuid == other.uuid && sv.id == other.id && sv.vars["hostname"] == other.vars["hostname"] && sv.vars["port"] == other.vars["port"]
}

// statusCounter reads a global status variable, which needs no privilege.
func (s *session) statusCounter(ctx context.Context, name string) (uint64, error) {
	r, err := s.query(ctx, "SHOW GLOBAL STATUS LIKE '"+name+"'")
	if err != nil || r.rows() == 0 {
		return 0, err
	}
	return r.number(0, 1), nil
}

// gtidVariable reads a global variable that holds a GTID set.
func (s *session) gtidVariable(ctx context.Context, name string) (event.GTIDSet, error) {
	r, err := s.query(ctx, "SELECT @@GLOBAL."+name)
	if err != nil {
		return event.GTIDSet{}, err
	}
	if r.rows() == 0 {
		return event.GTIDSet{}, nil
	}
	return event.ParseGTIDSet(r.text(0, 0))
}

// showBinlogStatus runs SHOW MASTER STATUS in this version's spelling.
func (s *session) showBinlogStatus(ctx context.Context, sv *server) (result, error) {
	if !sv.mariaDB && ddl.ParseVersion(sv.version) >= 80200 {
		return s.querySupported(ctx, "SHOW BINARY LOG STATUS", "SHOW MASTER STATUS")
	}
	return s.querySupported(ctx, "SHOW MASTER STATUS", "SHOW BINLOG STATUS", "SHOW BINARY LOG STATUS")
}

// binlogStatus returns the end of the source's binlog and, on MySQL, the transactions executed there.
func (s *session) binlogStatus(ctx context.Context, sv *server) (file string, offset uint64, executed string, err error) {
	r, err := s.showBinlogStatus(ctx, sv)
	if err != nil {
		return "", 0, "", err
	}
	if r.rows() == 0 {
		return "", 0, "", nil
	}
	return r.text(0, 0), r.number(0, 1), r.named(0, "Executed_Gtid_Set"), nil
}

// logFile is one file of the source's binlog.
type logFile struct {
	name string
	size uint64
}

// binlogs lists the binlog files, oldest first.
func (s *session) binlogs(ctx context.Context) ([]logFile, error) {
	r, err := s.query(ctx, "SHOW BINARY LOGS")
	if err != nil {
		return nil, err
	}
	var out []logFile
	for i := range r.rows() {
		out = append(out, logFile{r.text(i, 0), r.number(i, 1)})
	}
	return out, nil
}

// charsets reads which character set each collation id belongs to.
func (s *session) charsets(ctx context.Context, sv *server) (map[uint32]string, error) {
	q := "SELECT ID, CHARACTER_SET_NAME FROM information_schema.COLLATIONS"
	if sv.mariaDB {
		// COLLATIONS.ID is NULL for the collations that belong to several sets.
		q = "SELECT ID, CHARACTER_SET_NAME FROM information_schema.COLLATION_CHARACTER_SET_APPLICABILITY"
	}
	r, err := s.query(ctx, q)
	if err != nil && sv.mariaDB { // before 10.10 the table has no ID
		r, err = s.query(ctx, "SELECT ID, CHARACTER_SET_NAME FROM information_schema.COLLATIONS")
	}
	if err != nil {
		return nil, err
	}
	m := make(map[uint32]string, r.rows())
	for i := range r.rows() {
		if id := r.number(i, 0); id != 0 {
			m[uint32(id)] = r.text(i, 1)
		}
	}
	if len(m) == 0 {
		return nil, fmt.Errorf("%s: information_schema lists no collations", s.addr)
	}
	return m, nil
}
