package diagnose

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// TestUnreachableRemedies: errors that are retried forever name a fix, and TLS errors do not blame the network.
func TestUnreachableRemedies(t *testing.T) {
	d := &Diagnoser{}
	for _, x := range []struct {
		err  error
		want string
	}{
		{&net.OpError{Op: "dial", Err: errors.New("connection refused")}, "check address, port"},
		{&net.DNSError{Err: "no such host"}, "check address, port"},
		{fmt.Errorf("writeAuthHandshake: %w", &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}), "check source.tls (ca, server_name"},
		{&net.OpError{Op: "remote error", Err: tls.AlertError(116)}, "check source.tls (ca, server_name"},
		{errors.New("the MySQL Server does not support TLS required by the client"), "check source.tls (ca, server_name"},
	} {
		var stop *binlog.StopError
		if err := d.Classify(x.err); errors.As(err, &stop) || errcode.Of(err) == "" || !strings.Contains(err.Error(), "fix: "+x.want) || !errors.Is(err, x.err) {
			t.Errorf("%v: %v, want %q", x.err, err, x.want)
		}
	}
}

// TestInsideAnEvent: the source's error for a wrong offset is not explained by packet sizes alone.
func TestInsideAnEvent(t *testing.T) {
	err := new(Diagnoser).Classify(&binlog.ServerError{Code: 1236, Message: "log event entry exceeded max_allowed_packet; Increase max_allowed_packet on source; the first event 'binlog.000001' at 5"})
	var stop *binlog.StopError
	if !errors.As(err, &stop) || !strings.Contains(stop.Fix, "offset where a transaction ends") {
		t.Error(err)
	}
}

func TestJudge(t *testing.T) {
	d := &Diagnoser{}
	stops := func(err error) string {
		if stop, ok := errors.AsType[*binlog.StopError](d.Classify(err)); ok {
			if stop.Fix == "" {
				t.Errorf("no remedy: %v", stop)
			}
			return string(stop.Code)
		}
		return ""
	}
	dump := func(code uint16, text string) error {
		return fmt.Errorf("x: %w", &binlog.ServerError{Code: code, Message: text})
	}
	for _, x := range []struct {
		err  error
		want string // "": retried
	}{
		{&net.OpError{Op: "dial", Err: errors.New("connection refused")}, ""},
		{context.DeadlineExceeded, ""},
		{binlog.ErrStreamEnd, ""},
		{mysql.NewDefaultError(mysql.ER_CON_COUNT_ERROR), ""},
		{mysql.NewDefaultError(mysql.ER_SERVER_SHUTDOWN), ""},
		{fmt.Errorf("connecting: %w", mysql.NewError(mysql.ER_ACCESS_DENIED_ERROR, "Access denied")), "SOURCE_LOGIN_FAILED"},
		{mysql.NewError(mysql.ER_HOST_NOT_PRIVILEGED, "Host"), "SOURCE_LOGIN_FAILED"},
		{mysql.NewError(mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR, "you need REPLICATION SLAVE"), "SOURCE_PRIVILEGE_MISSING"},
		{dump(1236, "Could not find first log file name in binary log index file"), "SOURCE_BINLOG_PURGED"},
		{dump(1236, "Cannot replicate because the source purged required binary logs."), "SOURCE_BINLOG_PURGED"},
		{dump(1236, "Error: connecting slave requested to start from GTID 0-1-9, which is not in the master's binlog"), "SOURCE_POSITION_LOST"},
		{dump(1236, "Client requested source to start replication from position > file size"), "SOURCE_DUMP_FAILED"},
		{dump(1236, "Binary log is not open"), "SOURCE_BINLOG_DISABLED"},
		{dump(1236, "A replica with the same server_uuid/server_id as this replica has connected to the source"), ""},
		{dump(4052, "A slave with the same server_id is already connected"), ""},
		{d.Fatal("X", "x", "y", nil), "X"},
	} {
		if got := stops(x.err); (got == "") != (x.want == "") || !strings.Contains(got, x.want) {
			t.Errorf("%v: %q, want %q", x.err, got, x.want)
		}
	}
	if d.Classify(nil) != nil {
		t.Error("nil is judged an error")
	}
}
