package connector

import (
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
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// StopError is an error that needs the operator: reading again would not help.
type StopError = binlog.StopError

// classified attaches one of package event's errors to a stop, so that callers
// can match it, without repeating its text.
type classified struct {
	*StopError
	class error
}

func (e *classified) Unwrap() []error { return []error{e.StopError, e.class} }

// diagnoser turns failures into errors with a code and a remedy that fits the
// account and the server. It is safe for concurrent use.
type diagnoser struct {
	opt        *Options
	account    atomic.Pointer[string]        // in GRANT syntax; nil before the first login
	lastServer atomic.Pointer[source.Server] // nil before the first login
	loggedIn   atomic.Bool                   // a login has succeeded
}

// fatal returns an error that ends Read.
func (d *diagnoser) fatal(code errcode.Code, what, remedy string, err error) *StopError {
	return &StopError{Code: string(code), Destination: d.opt.Destination, What: what, Remedy: remedy, Err: err}
}

// gone reports a lost position. class is event.ErrPurged or event.ErrNoPosition.
func (d *diagnoser) gone(class error, what, remedy string, err error) error {
	code := errcode.SourcePositionLost
	if errors.Is(class, event.ErrPurged) {
		code = errcode.SourceBinlogPurged
	}
	return &classified{d.fatal(code, what, remedy, err), class}
}

func (d *diagnoser) purged(what string, err error) error {
	return d.gone(event.ErrPurged, what, "the purged changes are lost; stop binlogmq, run `binlogmq cursor set "+errcode.SinkFlag+" --at earliest` for each sink that needs them "+
		"(without --sink, all sinks move), then "+remedy.Repair+"; unlike `binlogmq snapshot start`, that removes deleted rows and does not repeat keyless tables; "+
		"to automate this, set on_lost_position; to keep binlogs longer: "+d.knownServer().PurgeRemedy(), err)
}

func (d *diagnoser) binlogDisabled(err error) error {
	return d.fatal(errcode.SourceBinlogDisabled, "the source's binary log is off", d.knownServer().EnableBinlog(), err)
}

func (d *diagnoser) eventTooLarge(err error) *StopError {
	return d.fatal(errcode.SourceEventTooLarge, "binlog event exceeds the size limit", "raise source.max_event (allow eight times that much memory)", err)
}

// offerSkip adds the command that skips the transaction of a stop, if there is one.
func offerSkip(stop *StopError) bool {
	id, ok := stop.Transaction()
	if ok {
		stop.Remedy += "; " + remedy.Skip(id)
	}
	return ok
}

// errRegister is in the chain of an error of registering as a replica.
var errRegister = errors.New("registering as a replica")

// accountName returns our account in GRANT syntax, as the server reported it or
// else with a placeholder host.
func (d *diagnoser) accountName() string {
	if a := d.account.Load(); a != nil {
		return *a
	}
	return "'" + d.opt.User + "'@'HOST'"
}

// selectGrants returns the statements that grant access to the captured tables,
// limited to their databases if the patterns name them.
func (d *diagnoser) selectGrants() (all []string) {
	for _, name := range d.opt.Tables.Schemas() {
		all = append(all, "GRANT SELECT ON "+snapshot.Quote(name)+".* TO "+d.accountName())
	}
	if len(all) == 0 {
		return []string{"GRANT SELECT ON *.* TO " + d.accountName()}
	}
	return all
}

// learnAccount asks the server which of its accounts we are.
func (d *diagnoser) learnAccount(ctx context.Context, s *source.Session) {
	r, err := s.Query(ctx, "SELECT CURRENT_USER()")
	if err != nil || r.Rows() == 0 {
		return // it is for messages only
	}
	name := r.Text(0, 0)
	if i := strings.LastIndexByte(name, '@'); i >= 0 {
		name = "'" + name[:i] + "'@'" + name[i+1:] + "'"
		d.account.Store(&name)
	}
}

// Server error numbers that the mysql package lacks or that need special
// handling.
const (
	errMasterFatal = 1236 // of the dump thread: its text says what
	errSameID      = 4052 // MariaDB: another replica of our server id has come
	errBinlogOff   = 1381
	errInsecure    = 3159 // require_secure_transport is on
)

// classify turns a permanent source error into a *StopError. Callers retry all
// other errors.
func (d *diagnoser) classify(err error) error {
	var stop *StopError
	if err == nil || errors.As(err, &stop) {
		return err
	}
	var large *binlog.TooLargeError
	if errors.As(err, &large) {
		return d.eventTooLarge(err)
	}
	code, message := source.ErrorCode(err), err.Error()
	var se *binlog.ServerError
	if errors.As(err, &se) {
		code, message = se.Code, se.Message
	}
	grants := "run on the source: GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO " + d.accountName() + "; " + strings.Join(d.selectGrants(), "; ")
	// Registration reports a missing privilege as a failed login.
	if errors.Is(err, errRegister) && code == mysql.ER_ACCESS_DENIED_ERROR || se != nil && code == mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR {
		return d.fatal(errcode.SourcePrivilegeMissing, "user "+d.opt.User+" may not read the binlog", grants, err)
	}
	switch code {
	case mysql.ER_ACCESS_DENIED_ERROR, 1698, 1862, 3118: // wrong, missing or expired password; locked account
		if d.opt.PasswordFunc != nil && d.loggedIn.Load() {
			// During a rotation, the account and the file cannot change at the same moment.
			return errcode.SourceLoginFailed.Errorf("login failed for user %s: %w; fix: update source.password_file or the IAM policy; no restart is needed", d.opt.User, err)
		}
		remedy := "check the account's user name, password and host"
		if d.opt.TLS == nil {
			remedy += "; if it has REQUIRE SSL, set source.tls"
		}
		return d.fatal(errcode.SourceLoginFailed, "login failed for user "+d.opt.User, remedy, err)
	case errInsecure:
		return d.fatal(errcode.SourceTLS, "the source requires TLS", "set source.tls, with ca if a private CA signed the server certificate", err)
	case mysql.ER_HOST_NOT_PRIVILEGED:
		return d.fatal(errcode.SourceLoginFailed, "the source has no account for user "+d.opt.User+" from this host", "create one, or correct its host part", err)
	case mysql.ER_HOST_IS_BLOCKED:
		return d.fatal(errcode.SourceHostBlocked, "the source has blocked this host after too many failed connections", "run on the source: TRUNCATE TABLE performance_schema.host_cache (older servers: FLUSH HOSTS)", err)
	case mysql.ER_DBACCESS_DENIED_ERROR, mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR:
		return d.fatal(errcode.SourcePrivilegeMissing, "user "+d.opt.User+" lacks a privilege on the source", grants, err)
	case errBinlogOff:
		return d.binlogDisabled(err)
	case errMasterFatal:
		return d.classifyDumpError(err, message)
	}
	var dial *net.OpError
	var lookup *net.DNSError
	if budget.Refused(err) || errors.Is(err, budget.ErrLimit) {
		return errcode.SourceConnectionLimit.Errorf("%w; fix: %s", err, limitRemedy)
	}
	if errors.As(err, &lookup) || errors.As(err, &dial) && dial.Op == "dial" || isTLSError(err) {
		code, remedy := connectionRemedy(err)
		return code.Errorf("the source cannot be reached: %w; fix: %s", err, remedy)
	}
	return err
}

// dialFailed gives a failed login its code, also for callers that do not classify errors.
func (d *diagnoser) dialFailed(err error) error {
	classified := d.classify(err)
	if _, permanent := errors.AsType[*StopError](classified); permanent {
		return classified
	}
	return errcode.Of(classified).Wrap(err)
}

const limitRemedy = "raise the limit that the error names (MAX_USER_CONNECTIONS of the account, or max_user_connections or max_connections of the server); " +
	"binlogmq check shows how many connections are needed"

// classifyDumpError handles error 1236, whose causes differ only in the message.
func (d *diagnoser) classifyDumpError(err error, message string) error {
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(message, p) })
	}
	switch {
	case evicted(err):
		return err
	case has("purged", "Could not find first log file", "could not find"):
		return d.purged("the source has purged binlogs that have not been read yet", err)
	case has("not in the master's binlog", "impossible position", "exceeds"):
		return d.gone(event.ErrNoPosition, "the source does not have the position to resume from", resetRemedy, err)
	case has("AUTO_POSITION = 1"):
		return d.fatal(errcode.SourceGTIDModeChanged, "gtid_mode was switched off and the next transactions have no GTIDs",
			resumeByFile, err)
	case has("Cannot replicate anonymous transaction"):
		return d.fatal(errcode.SourceGTIDModeChanged, "the source cannot send unread transactions without GTIDs while gtid_mode is ON",
			"SET GLOBAL gtid_mode=ON_PERMISSIVE until they are read; to skip them and all later changes, "+remedy.Move("latest"), err)
	case has("Cannot replicate GTID-transaction"):
		return d.fatal(errcode.SourceGTIDModeChanged, "the source cannot send unread transactions with GTIDs while gtid_mode is OFF",
			"SET GLOBAL gtid_mode=OFF_PERMISSIVE until they are read; to skip them and all later changes, "+remedy.Move("latest"), err)
	case has("Binary log is not open"):
		return d.binlogDisabled(err)
	case has("max_allowed_packet"): // also the symptom of an offset inside an event
		return d.fatal(errcode.SourceDumpFailed, "the source cannot send its binlog", "use an offset where a transaction ends (SHOW BINLOG EVENTS), or raise max_allowed_packet on the source", err)
	}
	return d.fatal(errcode.SourceDumpFailed, "the source cannot send its binlog", "see the source's error log", err)
}

// connectionRemedy returns the code and advice for a failed connection.
func connectionRemedy(err error) (errcode.Code, string) {
	if code := errcode.Of(err); code == errcode.ConfigAWSCredentials || code == errcode.ConfigSecretFile {
		return code, "check source.aws_iam or source.password_file"
	}
	if budget.Refused(err) {
		return errcode.SourceConnectionLimit, limitRemedy
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return errcode.SourceTLS, "check source.tls: set server_name, or verify: ca for a certificate without host names, such as the one that MySQL generates"
	}
	if isTLSError(err) {
		return errcode.SourceTLS, "check source.tls (ca, server_name, cert and key) and the server's certificate"
	}
	return errcode.SourceUnreachable, "check address, port and firewall, and that the server is running"
}

// isTLSError reports whether TLS has failed, by the words of Go's package and of go-mysql.
func isTLSError(err error) bool {
	text := err.Error()
	return strings.Contains(text, "tls: ") || strings.Contains(text, "does not support TLS")
}

// evicted reports whether the source cut the stream because another replica
// with our server id or UUID has connected.
func evicted(err error) bool {
	var se *binlog.ServerError
	if !errors.As(err, &se) {
		return false
	}
	return se.Code == errSameID || se.Code == errMasterFatal && strings.Contains(se.Message, "same server_uuid/server_id")
}

// stopOf adds the destination's name to a stop.
func (d *diagnoser) stopOf(err error) error {
	var stop *StopError
	if errors.As(err, &stop) && stop.Destination == "" {
		return &StopError{Destination: d.opt.Destination, Code: stop.Code, What: stop.What, Remedy: stop.Remedy, Err: stop.Err}
	}
	return err
}
