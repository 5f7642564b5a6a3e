package connector

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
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

// fatal returns an error that ends Read.
func (c *Connector) fatal(code errcode.Code, what, remedy string, err error) *StopError {
	return &StopError{Code: string(code), Destination: c.opt.Destination, What: what, Remedy: remedy, Err: err}
}

// gone reports a lost position. class is event.ErrPurged or event.ErrNoPosition.
func (c *Connector) gone(class error, what, remedy string, err error) error {
	code := errcode.SourcePositionLost
	if errors.Is(class, event.ErrPurged) {
		code = errcode.SourceBinlogPurged
	}
	return &classified{c.fatal(code, what, remedy, err), class}
}

func (c *Connector) purged(what string, err error) error {
	return c.gone(event.ErrPurged, what, "the purged changes are lost; stop binlogmq, run `binlogmq cursor set --sink NAME --at earliest` for each sink that needs them "+
		"(without --sink, all sinks move), then "+remedy.Repair+"; unlike `binlogmq snapshot start`, that removes deleted rows and does not repeat keyless tables; "+
		"to automate this, set on_lost_position; to keep binlogs longer: "+c.knownServer().PurgeRemedy(), err)
}

func (c *Connector) binlogDisabled(err error) error {
	return c.fatal(errcode.SourceBinlogDisabled, "the source's binary log is off", c.knownServer().EnableBinlog(), err)
}

func (c *Connector) eventTooLarge(err error) *StopError {
	return c.fatal(errcode.SourceEventTooLarge, "binlog event exceeds the size limit", "raise source.max_event (allow eight times that much memory)", err)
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
func (c *Connector) accountName() string {
	if a := c.account.Load(); a != nil {
		return *a
	}
	return "'" + c.opt.User + "'@'HOST'"
}

// selectGrants are the statements that let us see the definitions of the tables captured, and of no others where the patterns
// name their databases.
func (c *Connector) selectGrants() (all []string) {
	for _, name := range c.opt.Tables.Schemas() {
		all = append(all, "GRANT SELECT ON "+snapshot.Quote(name)+".* TO "+c.accountName())
	}
	if len(all) == 0 {
		return []string{"GRANT SELECT ON *.* TO " + c.accountName()}
	}
	return all
}

// learnAccount asks the server which of its accounts we are.
func (c *Connector) learnAccount(ctx context.Context, s *source.Session) {
	r, err := s.Query(ctx, "SELECT CURRENT_USER()")
	if err != nil || r.Rows() == 0 {
		return // it is for messages only
	}
	name := r.Text(0, 0)
	if i := strings.LastIndexByte(name, '@'); i >= 0 {
		name = "'" + name[:i] + "'@'" + name[i+1:] + "'"
		c.account.Store(&name)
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
func (c *Connector) classify(err error) error {
	var stop *StopError
	if err == nil || errors.As(err, &stop) {
		return err
	}
	var large *binlog.TooLargeError
	if errors.As(err, &large) {
		return c.eventTooLarge(err)
	}
	code, message := source.ErrorCode(err), err.Error()
	var se *binlog.ServerError
	if errors.As(err, &se) {
		code, message = se.Code, se.Message
	}
	grants := "run on the source: GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO " + c.accountName() + "; " + strings.Join(c.selectGrants(), "; ")
	// Registration reports a missing privilege as a failed login.
	if errors.Is(err, errRegister) && code == mysql.ER_ACCESS_DENIED_ERROR || se != nil && code == mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR {
		return c.fatal(errcode.SourcePrivilegeMissing, "user "+c.opt.User+" may not read the binlog", grants, err)
	}
	switch code {
	case mysql.ER_ACCESS_DENIED_ERROR, 1698, 1862, 3118: // wrong, missing or expired password; locked account
		if c.opt.PasswordFunc != nil && c.loggedIn.Load() {
			// During a rotation, the account and the file cannot change at the same moment.
			return errcode.SourceLoginFailed.Errorf("login failed for user %s: %w; fix: update source.password_file or the IAM policy; no restart is needed", c.opt.User, err)
		}
		remedy := "check the account's user name, password and host"
		if c.opt.TLS == nil {
			remedy += "; if it has REQUIRE SSL, set source.tls"
		}
		return c.fatal(errcode.SourceLoginFailed, "login failed for user "+c.opt.User, remedy, err)
	case errInsecure:
		return c.fatal(errcode.SourceTLS, "the source requires TLS", "set source.tls, with ca if a private CA signed the server certificate", err)
	case mysql.ER_HOST_NOT_PRIVILEGED:
		return c.fatal(errcode.SourceLoginFailed, "the source has no account for user "+c.opt.User+" from this host", "create one, or correct its host part", err)
	case mysql.ER_HOST_IS_BLOCKED:
		return c.fatal(errcode.SourceHostBlocked, "the source has blocked this host after too many failed connections", "run on the source: TRUNCATE TABLE performance_schema.host_cache (older servers: FLUSH HOSTS)", err)
	case mysql.ER_DBACCESS_DENIED_ERROR, mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR:
		return c.fatal(errcode.SourcePrivilegeMissing, "user "+c.opt.User+" lacks a privilege on the source", grants, err)
	case errBinlogOff:
		return c.binlogDisabled(err)
	case errMasterFatal:
		return c.classifyDumpError(err, message)
	}
	var dial *net.OpError
	var lookup *net.DNSError
	if errors.As(err, &lookup) || errors.As(err, &dial) && dial.Op == "dial" || isTLSError(err) {
		code, remedy := connectionRemedy(err)
		return code.Errorf("the source cannot be reached: %w; fix: %s", err, remedy)
	}
	return err
}

// classifyDumpError handles error 1236, whose causes differ only in the message.
func (c *Connector) classifyDumpError(err error, message string) error {
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(message, p) })
	}
	switch {
	case evicted(err):
		return err
	case has("purged", "Could not find first log file", "could not find"):
		return c.purged("the source has purged binlogs that have not been read yet", err)
	case has("not in the master's binlog", "impossible position", "exceeds"):
		return c.gone(event.ErrNoPosition, "the source does not have the position to resume from", resetRemedy, err)
	case has("AUTO_POSITION = 1"):
		return c.fatal(errcode.SourceGTIDModeChanged, "gtid_mode was switched off and the next transactions have no GTIDs",
			resumeByFile, err)
	case has("Cannot replicate anonymous transaction"):
		return c.fatal(errcode.SourceGTIDModeChanged, "the source cannot send unread transactions without GTIDs while gtid_mode is ON",
			"SET GLOBAL gtid_mode=ON_PERMISSIVE until they are read; to skip them and all later changes, "+remedy.Move("latest"), err)
	case has("Cannot replicate GTID-transaction"):
		return c.fatal(errcode.SourceGTIDModeChanged, "the source cannot send unread transactions with GTIDs while gtid_mode is OFF",
			"SET GLOBAL gtid_mode=OFF_PERMISSIVE until they are read; to skip them and all later changes, "+remedy.Move("latest"), err)
	case has("Binary log is not open"):
		return c.binlogDisabled(err)
	case has("max_allowed_packet"): // also the symptom of an offset inside an event
		return c.fatal(errcode.SourceDumpFailed, "the source cannot send its binlog", "use an offset where a transaction ends (SHOW BINLOG EVENTS), or raise max_allowed_packet on the source", err)
	}
	return c.fatal(errcode.SourceDumpFailed, "the source cannot send its binlog", "see the source's error log", err)
}

// connectionRemedy returns the code and advice for a failed connection.
func connectionRemedy(err error) (errcode.Code, string) {
	if code := errcode.Of(err); code == errcode.ConfigAWSCredentials || code == errcode.ConfigSecretFile {
		return code, "check source.aws_iam or source.password_file"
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
