package mysql

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

const timeout = 10 * time.Second

var (
	errDenied  = mysql.NewError(mysql.ER_ACCESS_DENIED_ERROR, "denied")
	errBlocked = mysql.NewError(mysql.ER_HOST_IS_BLOCKED, "blocked")
	errTLS     = errors.New("tls: failed to verify certificate")
	errDown    = &net.OpError{Op: "dial", Err: errors.New("connection refused")}
	errFull    = mysql.NewError(mysql.ER_CON_COUNT_ERROR, "too many connections")

	alice = scope{address: "a", tls: "ca", hasAccount: true, user: "alice", password: "old"}
)

// model is a gate in front of a server whose answer the test sets.
type model struct {
	loginGate
	answer   error
	delay    time.Duration // as connection_control adds it
	attempts atomic.Int64
}

func withModel(t *testing.T, answer error, test func(*testing.T, *model)) {
	bubble.Test(t, func(t *testing.T) {
		test(t, &model{pauses: map[scope]*pause{}, hosts: map[string]*host{}, answer: answer})
	})
}

func (m *model) try(timeout time.Duration) error {
	m.attempts.Add(1)
	time.Sleep(min(m.delay, timeout))
	if m.delay > timeout {
		return os.ErrDeadlineExceeded
	}
	return m.answer
}

func (m *model) dial(s scope) error {
	if err := m.pass(context.Background(), s, timeout, m.try); err != nil {
		return err
	}
	return m.record(s, m.try(timeout))
}

// insist dials once a second, and returns the number of attempts that reached the server.
func (m *model) insist(s scope, period time.Duration) int64 {
	before := m.attempts.Load()
	for end := time.Now().Add(period); time.Now().Before(end); time.Sleep(time.Second) {
		_ = m.dial(s)
	}
	return m.attempts.Load() - before
}

func TestPausesDoubleUpToTheirLongest(t *testing.T) {
	for _, c := range []struct {
		answer  error
		perHour int64
	}{
		{errDenied, 12}, {mysql.NewError(AccountLocked, ""), 12}, {mysql.NewError(mariaDBAccountLocked, ""), 12},
		{errTLS, 2}, {errBlocked, 2},
		{errDown, 3600}, {errFull, 3600}, {io.EOF, 3600}, {os.ErrDeadlineExceeded, 3600},
		{mysql.NewError(mysql.ER_USER_LIMIT_REACHED, ""), 3600}, {mysql.NewError(mysql.ER_SERVER_SHUTDOWN, ""), 3600},
	} {
		withModel(t, c.answer, func(t *testing.T, m *model) {
			if got := m.insist(alice, time.Minute); c.perHour < 3600 && got != 6 {
				t.Errorf("%v: %d attempts in the first minute", c.answer, got)
			}
			m.insist(alice, time.Hour)
			if got := m.insist(alice, time.Hour); got != c.perHour {
				t.Errorf("%v: %d attempts per hour, want %d", c.answer, got, c.perHour)
			}
		})
	}
}

func TestWhatAPauseCovers(t *testing.T) {
	changes := map[string]func(*scope){
		"address":  func(s *scope) { s.address = "b" },
		"files":    func(s *scope) { s.tls = "new ca" },
		"user":     func(s *scope) { s.user = "bob" },
		"password": func(s *scope) { s.password = "new" },
	}
	for name, change := range changes {
		for _, refusal := range []error{errDenied, errTLS} {
			withModel(t, refusal, func(t *testing.T, m *model) {
				m.insist(alice, time.Minute)
				m.answer = nil
				other := alice
				change(&other)
				covered := refusal == errTLS && (name == "user" || name == "password")
				if err := m.dial(other); (err != nil) != covered {
					t.Errorf("another %s after %q: %v", name, refusal, err)
				}
				if err := m.dial(alice); !errors.Is(err, refusal) {
					t.Errorf("another %s has ended the pause for %q: %v", name, refusal, err)
				}
			})
		}
	}
}

func TestPauseKeepsItsFirstError(t *testing.T) {
	for _, later := range []error{os.ErrDeadlineExceeded, errBlocked, errFull, errDown} {
		withModel(t, errTLS, func(t *testing.T, m *model) {
			_ = m.dial(alice)
			m.answer = later
			attempts := m.insist(alice, time.Minute)
			if free := later == errFull || later == errDown; free != (attempts > 6) {
				t.Errorf("%d attempts that end with %q", attempts, later)
			}
			refusal, ok := errors.AsType[*Refusal](m.dial(alice))
			if !ok || refusal.Err != errTLS || later != errBlocked && !refusal.Stale || !refusal.NextAttempt.After(time.Now()) {
				t.Errorf("after %q: %+v", later, refusal)
			}
		})
	}
}

// I11: connection_control keeps each connection for its delay, so only one may wait.
func TestDelayedLoginsTakeTurnsAndSucceed(t *testing.T) {
	withModel(t, errDenied, func(t *testing.T, m *model) {
		m.insist(alice, 10*time.Minute)
		m.delay = 20 * time.Minute
		var callers sync.WaitGroup
		before := m.attempts.Load()
		for range 5 {
			callers.Go(func() { m.insist(alice, 15*time.Minute) })
		}
		callers.Wait()
		if got := m.attempts.Load() - before; got != 1 {
			t.Errorf("%d attempts during one delay", got)
		}
		began := time.Now()
		if err := m.dial(alice); !errors.Is(err, errDenied) || time.Since(began) > 0 {
			t.Errorf("a caller has waited %v for the probe: %v", time.Since(began), err)
		}
		time.Sleep(m.delay)
		synctest.Wait() // the probe has read the old answer

		m.answer = nil
		corrected := alice
		corrected.password = "new"
		if err := m.pass(t.Context(), corrected, timeout, m.try); err != nil {
			t.Errorf("the correct password: %v", err)
		}
	})
}

func TestEverChangingPasswordsShareAPause(t *testing.T) {
	withModel(t, errDenied, func(t *testing.T, m *model) {
		for i := range 600 {
			s := alice
			s.password = fmt.Sprint("token", i)
			_ = m.dial(s)
			time.Sleep(time.Second)
		}
		if got := m.attempts.Load(); got > mostPasswords+11 {
			t.Errorf("%d attempts", got)
		}
	})
}

// answerWith runs a server that writes one packet to each connection after a delay, and counts them.
func answerWith(t *testing.T, delay time.Duration, payload []byte) (address string, connections *atomic.Int64) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	connections = new(atomic.Int64)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			connections.Add(1)
			time.AfterFunc(delay, func() {
				_, _ = conn.Write(append([]byte{byte(len(payload)), 0, 0, 0}, payload...))
				_ = conn.Close()
			})
		}
	}()
	return listener.Addr().String(), connections
}

func errorPacket(code uint16) []byte {
	return append([]byte{mysql.ERR_HEADER, byte(code), byte(code >> 8)}, "refused by the test"...)
}

func TestManyFirstHandshakesDoNotFailTogether(t *testing.T) {
	address, connections := answerWith(t, 100*time.Millisecond, errorPacket(mysql.ER_HOST_IS_BLOCKED))
	var callers sync.WaitGroup
	for i := range 200 {
		callers.Go(func() {
			d := Dialer{User: fmt.Sprint("user", i), TLS: new(tls.Config), Origin: credential.Origin{Configured: true}, Timeout: time.Minute}
			if _, err := d.Dial(t.Context(), address); ServerCode(err) != mysql.ER_HOST_IS_BLOCKED {
				t.Error(err)
			}
		})
	}
	callers.Wait()
	if got := connections.Load(); got > 2*untestedHandshakes {
		t.Errorf("%d connections", got)
	}
}

func TestGeneratedTokenDoesNotEndAPause(t *testing.T) {
	address, connections := answerWith(t, 0, errorPacket(mysql.ER_ACCESS_DENIED_ERROR))
	var tokens atomic.Int64
	d := Dialer{User: "iam", Origin: credential.Origin{Generated: true}, PasswordFunc: func(context.Context, string) (string, error) {
		return fmt.Sprint(tokens.Add(1)), nil
	}}
	bubble.Test(t, func(t *testing.T) {
		var err error
		for range 60 {
			_, err = d.Dial(t.Context(), address)
			time.Sleep(time.Second)
		}
		if connections.Load() != 6 || tokens.Load() != 6 {
			t.Errorf("%d connections with %d tokens", connections.Load(), tokens.Load())
		}
		EndPauses()
		began := time.Now()
		if Sleep(t.Context(), time.Hour, err) != nil || time.Since(began) > recheckInterval {
			t.Errorf("slept for %v after the end of the pause", time.Since(began))
		}
	})
}
