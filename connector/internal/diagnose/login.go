package diagnose

import (
	"errors"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/binlog"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// classifyLogin returns the error for a login that the server has refused with that number, or else nil.
func (d *Diagnoser) classifyLogin(err error, number uint16) error {
	refusal, paused := errors.AsType[*mysqldial.Refusal](err)
	// An account that was unlocked during the pause must not stop a stream that reconnects later.
	retried := paused && refusal.Stale && d.loggedIn.Load()
	stop := d.Fatal(errcode.SourceLoginFailed, "login failed for user "+d.User, "", err)
	if errors.Is(err, mysqldial.ErrClearPassword) {
		number = mysqldial.InsecureTransport
	}
	if errors.Is(err, mysqldial.ErrPlugin) {
		stop.Fix = "use an account with caching_sha2_password, mysql_native_password or ed25519"
		return stop
	}
	expired := number == mysql.ER_MUST_CHANGE_PASSWORD || number == mysql.ER_MUST_CHANGE_PASSWORD_LOGIN
	switch number {
	case mysql.ER_ACCESS_DENIED_ERROR, mysql.ER_ACCESS_DENIED_NO_PASSWORD_ERROR, mysqldial.AccountLocked,
		mysql.ER_MUST_CHANGE_PASSWORD, mysql.ER_MUST_CHANGE_PASSWORD_LOGIN:
		stop.Fix = d.passwordRemedy()
		if d.Rotates && d.loggedIn.Load() {
			// During a rotation, the account and the file cannot change at the same moment.
			stop.Fix = "update source.password_file or the IAM policy; no restart is needed"
			retried = true
		}
		if number == mysqldial.AccountLocked {
			stop.Fix = d.unlockRemedy()
		}
		if expired {
			stop.Fix = "the password has expired; run on the source: ALTER USER " + d.AccountName() + " IDENTIFIED BY '<password>'"
		}
	case mysqldial.InsecureTransport:
		stop = d.Fatal(errcode.SourceTLS, "the source requires TLS", mysqldial.TLSFix(err, "source.tls"), err)
	case mysql.ER_HOST_NOT_PRIVILEGED:
		stop = d.Fatal(errcode.SourceLoginFailed, "the source has no account for user "+d.User+" from this host", "create one, or correct its host part", err)
	case mysql.ER_HOST_IS_BLOCKED:
		stop = d.Fatal(errcode.SourceHostBlocked, "the source has blocked this host after too many failed connections", "run on the source: FLUSH HOSTS (from MySQL 8.0: TRUNCATE TABLE performance_schema.host_cache)", err)
	default:
		if !paused || !refusal.OfAccount || number == 0 {
			return nil
		}
		stop.Fix = d.unlockRemedy() // some of these locks expire
		retried = true
	}
	if retried {
		return retriedError(stop)
	}
	return stop
}

func retriedError(stop *binlog.StopError) error {
	return stop.Code.Errorf("%s: %w", stop.Problem, stop.Err).WithFix(stop.Fix)
}

func (d *Diagnoser) unlockRemedy() string {
	return "check the password, and run on the source: ALTER USER " + d.AccountName() + " ACCOUNT UNLOCK"
}

func (d *Diagnoser) passwordRemedy() string {
	remedy := "check the account's user name, password and host"
	if d.NoPassword {
		remedy = "no password was given: set source.password or its variable, such as MYSQL_PWD; if the account has none, check its name and host"
	}
	if d.loggedIn.Load() {
		remedy += "; a new password needs a reload, or a restart if it is in an environment variable"
	}
	if d.DisableTLS {
		remedy += "; if it has REQUIRE SSL, do not set source.tls to false"
	}
	return remedy
}

// Outage returns one error for several addresses. It is retried even if some of errs are permanent.
func Outage(errs []error) error {
	return &outage{errcode.Quote(errors.Join(errs...)), errs}
}

type outage struct {
	*errcode.Message
	errs []error
}

// As reveals only a pause, whose end the status shows.
func (o *outage) As(target any) bool {
	_, wanted := target.(**mysqldial.Refusal)
	return wanted && errors.As(errors.Join(o.errs...), target)
}
