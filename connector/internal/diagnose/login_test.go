package diagnose

import (
	"errors"
	"io"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/binlog"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// I12: the cause of an old refusal may be gone, so it must not stop a stream that has worked.
func TestWhichRefusalsStop(t *testing.T) {
	const mariaDBLocked = 4151
	for _, c := range []struct {
		number                 uint16
		stale, loggedIn, stops bool
	}{
		{mysqldial.AccountLocked, false, true, true},
		{mysqldial.AccountLocked, true, false, true},
		{mysqldial.AccountLocked, true, true, false},
		{mariaDBLocked, false, false, false},
	} {
		d := new(Diagnoser)
		d.loggedIn.Store(c.loggedIn)
		err := d.Classify(d.DialFailed(&mysqldial.Refusal{Err: mysql.NewError(c.number, "locked"), OfAccount: true, Stale: c.stale}))
		if errors.As(err, new(*binlog.StopError)) != c.stops || errcode.Of(err) != errcode.SourceLoginFailed {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestOutageShowsAPauseButNoStop(t *testing.T) {
	d := new(Diagnoser)
	refused := d.DialFailed(&mysqldial.Refusal{Err: mysql.NewError(mysql.ER_ACCESS_DENIED_ERROR, "denied"), OfAccount: true})
	err := d.Classify(Outage([]error{io.EOF, refused}))
	if errors.As(err, new(*binlog.StopError)) || !errors.As(err, new(*mysqldial.Refusal)) || err.Error() != "EOF; "+refused.Error() {
		t.Error(err)
	}
}
