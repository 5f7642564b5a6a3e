// Package diagnose turns failures of the source into errors with a code and a remedy,
// and decides which of them are permanent.
package diagnose

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/budget"
	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// classified attaches one of package event's errors to a stop, so that callers
// can match it, without repeating its text.
type classified struct {
	*binlog.StopError
	class error
}

// WithClass returns a stop that also matches class.
func WithClass(stop *binlog.StopError, class error) error { return &classified{stop, class} }

func (e *classified) Unwrap() []error { return []error{e.StopError, e.class} }

// Diagnoser turns failures into errors with a code and a remedy that fits the
// account and the server. It is safe for concurrent use.
type Diagnoser struct {
	Destination string
	User        string
	Tables      *tablefilter.Filter // the captured tables
	DisableTLS  bool
	NoPassword  bool
	Rotates     bool // the password can change while the process runs

	account    atomic.Pointer[string]        // in GRANT syntax; nil before the first login
	lastServer atomic.Pointer[source.Server] // nil before the first login
	loggedIn   atomic.Bool                   // a login has succeeded
}

// Fatal returns an error that ends Read.
func (d *Diagnoser) Fatal(code errcode.Code, what, remedy string, err error) *binlog.StopError {
	return &binlog.StopError{Code: code, Destination: d.Destination, Problem: what, Fix: remedy, Err: err}
}

// Gone reports a lost position. class is event.ErrPurged or event.ErrNoPosition.
func (d *Diagnoser) Gone(class error, what, remedy string, err error) error {
	code := errcode.SourcePositionLost
	if errors.Is(class, event.ErrPurged) {
		code = errcode.SourceBinlogPurged
	}
	return &classified{d.Fatal(code, what, remedy, err), class}
}

// Purged reports unread changes that the source no longer has.
func (d *Diagnoser) Purged(what string, err error) error {
	return d.Gone(event.ErrPurged, what, "keep binlogs longer: "+d.KnownServer().PurgeRemedy(), err)
}

// BinlogDisabled reports a source without a binlog.
func (d *Diagnoser) BinlogDisabled(err error) error {
	return d.Fatal(errcode.SourceBinlogDisabled, "the source's binary log is off", d.KnownServer().EnableBinlog(), err)
}

// EventTooLarge reports an event above the configured limit.
func (d *Diagnoser) EventTooLarge(err error) *binlog.StopError {
	return d.Fatal(errcode.SourceEventTooLarge, "binlog event exceeds the size limit", "raise source.max_event (allow eight times that much memory)", err)
}

// ErrRegister is in the chain of an error of registering as a replica.
var ErrRegister = errors.New("registering as a replica")

// AccountName returns our account in GRANT syntax, as the server reported it or
// else with a placeholder host.
func (d *Diagnoser) AccountName() string {
	if a := d.account.Load(); a != nil {
		return *a
	}
	return "'" + d.User + "'@'HOST'"
}

// selectGrants returns the statements that grant access to the captured tables,
// limited to their databases if the patterns name them.
func (d *Diagnoser) selectGrants() (all []string) {
	for _, name := range d.Tables.Schemas() {
		all = append(all, "GRANT SELECT ON "+tablename.Quote(name)+".* TO "+d.AccountName())
	}
	if len(all) == 0 {
		return []string{"GRANT SELECT ON *.* TO " + d.AccountName()}
	}
	return all
}

// LearnAccount asks the server which of its accounts we are.
func (d *Diagnoser) LearnAccount(ctx context.Context, s *source.SQLSession) {
	r, err := s.Query(ctx, "SELECT CURRENT_USER()")
	if err != nil || r.Rows() == 0 {
		return // it is for messages only
	}
	name := r.Text(0, 0)
	if user, host, found := strings.CutLast(name, "@"); found {
		name = "'" + user + "'@'" + host + "'"
		d.account.Store(&name)
	}
}

// Server error numbers that the mysql package lacks or that need special
// handling.
const (
	DumpFailed = 1236 // of the dump thread: its text says what
	SameID     = 4052 // MariaDB: another replica of our server id has come
	BinlogOff  = 1381
)

// Classify turns a permanent source error into a *binlog.StopError. Callers retry all
// other errors.
func (d *Diagnoser) Classify(err error) error {
	if err == nil || binlog.IsStop(err) {
		return err
	}
	if errors.As(err, new(*binlog.TooLargeError)) {
		return d.EventTooLarge(err)
	}
	code, message := source.ErrorCode(err), err.Error()
	var se *binlog.ServerError
	if errors.As(err, &se) {
		code, message = se.Code, se.Message
	}
	grants := "run on the source: GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO " + d.AccountName() + "; " + strings.Join(d.selectGrants(), "; ")
	// Registration reports a missing privilege as a failed login.
	if errors.Is(err, ErrRegister) && code == mysql.ER_ACCESS_DENIED_ERROR || se != nil && code == mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR {
		return d.Fatal(errcode.SourcePrivilegeMissing, "user "+d.User+" may not read the binlog", grants, err)
	}
	if refused := d.classifyLogin(err, code); refused != nil {
		return refused
	}
	switch code {
	case mysql.ER_DBACCESS_DENIED_ERROR, mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR:
		return d.Fatal(errcode.SourcePrivilegeMissing, "user "+d.User+" lacks a privilege on the source", grants, err)
	case BinlogOff:
		return d.BinlogDisabled(err)
	case DumpFailed:
		return d.classifyDumpError(err, message)
	}
	var dial *net.OpError
	if budget.Refused(err) || errors.Is(err, budget.ErrLimit) {
		return errcode.SourceConnectionLimit.Errorf("%w", err).WithFix(limitRemedy)
	}
	notConnected := errors.As(err, &dial) && dial.Op == "dial"
	if notConnected || errors.As(err, new(*net.DNSError)) || mysqldial.IsTLSError(err) {
		code, remedy := ConnectionRemedy(err)
		return code.Errorf("the source cannot be reached: %w", err).WithFix(remedy)
	}
	return err
}

// DialFailed gives a failed login its code, also for callers that do not classify errors.
func (d *Diagnoser) DialFailed(err error) error {
	classified := d.Classify(err)
	if binlog.IsStop(classified) {
		return classified
	}
	return errcode.Of(classified).Wrap(err)
}

const limitRemedy = "raise MAX_USER_CONNECTIONS (account or server) or max_connections to what binlogmq check shows; old sessions count for about a minute"

// classifyDumpError handles error 1236, whose causes differ only in the message.
func (d *Diagnoser) classifyDumpError(err error, message string) error {
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(message, p) })
	}
	switch {
	case Evicted(err), RefusedByGTID(err):
		return err
	case has("purged", "Could not find first log file", "could not find"):
		return d.Purged("the source has purged binlogs that have not been read yet", err)
	case has("not in the master's binlog", "impossible position", "exceeds"):
		return d.Gone(event.ErrNoPosition, "the source does not have the position to resume from", remedy.Reset, err)
	case has("Cannot replicate anonymous transaction", "Cannot replicate GTID-transaction"):
		return d.GTIDModeRefusal(has("anonymous"), "", err)
	case has("Binary log is not open"):
		return d.BinlogDisabled(err)
	case has("max_allowed_packet"): // also the symptom of an offset inside an event
		return d.Fatal(errcode.SourceDumpFailed, "the source cannot send its binlog", "use an offset where a transaction ends (SHOW BINLOG EVENTS), or raise max_allowed_packet on the source", err)
	}
	return d.Fatal(errcode.SourceDumpFailed, "the source cannot send its binlog", "see the source's error log", err)
}

// GTIDModeRefusal is the stop for transactions without, or with, GTIDs that the source cannot
// send in its gtid_mode. at is the first of them, if that is known. A permissive mode sends both kinds.
func (d *Diagnoser) GTIDModeRefusal(anonymous bool, at string, err error) error {
	kind, mode := "with", "OFF"
	if anonymous {
		kind, mode = "without", "ON"
	}
	what := "the source cannot send unread transactions " + kind + " GTIDs while gtid_mode is " + mode
	if at != "" {
		what += "; the first is at " + at
	}
	return d.Fatal(errcode.SourceGTIDModeChanged, what, "SET GLOBAL gtid_mode="+mode+"_PERMISSIVE until they are read, which loses nothing", err)
}

// RefusedByGTID reports whether gtid_mode, or a transaction without a GTID, has ended a dump
// that was requested by GTID set. A request by file and offset may succeed.
func RefusedByGTID(err error) bool {
	se, ok := errors.AsType[*binlog.ServerError](err)
	return ok && se.Code == DumpFailed && strings.Contains(se.Message, "AUTO_POSITION") && !strings.Contains(se.Message, "purged")
}

// ConnectionRemedy returns the code and advice for a failed connection.
func ConnectionRemedy(err error) (errcode.Code, string) {
	if code := errcode.Of(err); code == errcode.ConfigAWSCredentials || code == errcode.ConfigSecretFile {
		return code, "check source.aws_iam or source.password_file"
	}
	if code := errcode.Of(err); code == errcode.SourceAwaitingPrimary {
		return code, "promote a replica, and list it in source.address"
	}
	if source.IsCommitPending(err) {
		return errcode.SourceCommitPending, source.CommitPendingRemedy
	}
	if budget.Refused(err) {
		return errcode.SourceConnectionLimit, limitRemedy
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return errcode.SourceTLS, "check source.tls: set server_name, or verify: ca for a certificate without host names, such as the one that MySQL generates"
	}
	if mysqldial.IsTLSError(err) {
		return errcode.SourceTLS, cmp.Or(mysqldial.TLSFix(err, "source.tls"), "check source.tls (ca, server_name, cert and key) and the server's certificate")
	}
	return errcode.SourceUnreachable, "check address, port and firewall, and that the server is running"
}

// Evicted reports whether the source cut the stream because another replica
// with our server id or UUID has connected.
func Evicted(err error) bool {
	se, ok := errors.AsType[*binlog.ServerError](err)
	return ok && (se.Code == SameID || se.Code == DumpFailed && strings.Contains(se.Message, "same server_uuid/server_id"))
}

// StopOf adds the destination's name to a stop.
func (d *Diagnoser) StopOf(err error) error {
	if stop, ok := errors.AsType[*binlog.StopError](err); ok && stop.Destination == "" {
		return &binlog.StopError{Destination: d.Destination, Message: stop.Message}
	}
	return err
}

// CheckLogging rejects a server that does not log row changes.
func (d *Diagnoser) CheckLogging(sv *source.Server) error {
	if sv.Vars["log_bin"] == "OFF" {
		return d.BinlogDisabled(nil)
	}
	if strings.EqualFold(sv.Vars["binlog_storage_engine"], "innodb") {
		return d.Fatal(errcode.SourceDumpFailed, "binlog_storage_engine=innodb is not supported, because such a binlog has no file offsets",
			"remove binlog_storage_engine from the server's configuration and restart it, or read from a replica without it", nil)
	}
	if f := sv.Vars["binlog_format"]; f != "" && f != "ROW" {
		return d.Fatal(errcode.SourceBinlogFormat, "binlog_format is "+f+", so the binlog lacks row changes", sv.SetVariable("binlog_format", "ROW")+"; then reconnect the source's clients", nil)
	}
	return nil
}
