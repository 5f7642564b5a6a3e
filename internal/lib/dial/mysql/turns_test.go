package mysql

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// controlled is a server with connection_control. Each failure delays the next login a second
// longer, and a delayed login keeps its connection even if the client has left.
type controlled struct {
	turns
	lock       sync.Mutex
	answer     error
	failures   int
	held, most int // connections
}

func (c *controlled) try(ctx context.Context, afterGreeting time.Duration) (*client.Conn, error) {
	c.lock.Lock()
	answer, delay := c.answer, time.Duration(c.failures)*time.Second
	c.held++
	c.most = max(c.most, c.held)
	c.lock.Unlock()
	answered := make(chan struct{})
	time.AfterFunc(delay, func() {
		defer close(answered)
		c.lock.Lock()
		defer c.lock.Unlock()
		c.held--
		c.failures++
		if answer == nil {
			c.failures = 0
		}
	})
	if afterGreeting > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.Background(), afterGreeting)
		defer cancel()
	}
	select {
	case <-ctx.Done():
		return nil, failedLogin{os.ErrDeadlineExceeded}
	case <-answered:
	}
	if answer != nil {
		return nil, failedLogin{answer}
	}
	return nil, nil
}

func (c *controlled) dial(try attempt, yields bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := c.login(ctx, account{"a", "alice"}, Dialer{Timeout: timeout, Yields: yields}, try)
	return err
}

func TestFailedLoginsTakeTurns(t *testing.T) {
	const offlineMode = 3032
	for _, code := range []uint16{offlineMode, mysql.ER_USER_LIMIT_REACHED, mysql.ER_TOO_MANY_USER_CONNECTIONS} {
		bubble.Test(t, func(t *testing.T) {
			c := &controlled{queues: map[account]*queue{}, answer: mysql.NewError(code, "not now")}
			_ = c.dial(c.try, false)
			var callers sync.WaitGroup
			for range 10 {
				callers.Go(func() {
					for end := time.Now().Add(time.Hour); time.Now().Before(end); time.Sleep(time.Second) {
						if err := c.dial(c.try, false); ServerCode(err) != code {
							t.Errorf("error %d is reported as %v", code, err)
						}
					}
				})
			}
			callers.Wait()
			c.lock.Lock()
			if c.most != 1 {
				t.Errorf("the server held %d logins at once", c.most)
			}
			c.answer = nil
			twoDelays := 2 * time.Duration(c.failures+1) * time.Second
			c.lock.Unlock()
			for began := time.Now(); c.dial(c.try, false) != nil; {
				if time.Since(began) > twoDelays+timeout {
					t.Fatal("no login succeeds after the cause is gone")
				}
			}
		})
	}
}

func TestYieldingLoginsGoLast(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := &controlled{queues: map[account]*queue{}}
		var order []string
		as := func(name string) attempt {
			return func(context.Context, time.Duration) (*client.Conn, error) {
				order = append(order, name)
				time.Sleep(time.Second)
				return nil, failedLogin{mysql.NewError(mysql.ER_USER_LIMIT_REACHED, "")}
			}
		}
		_ = c.dial(as("first"), false)
		var callers sync.WaitGroup
		for _, name := range []string{"snapshot", "snapshot", "stream"} {
			callers.Go(func() { _ = c.dial(as(name), name == "snapshot") })
			synctest.Wait()
		}
		callers.Wait()
		if !slices.Equal(order, []string{"first", "snapshot", "stream", "snapshot"}) {
			t.Error(order)
		}
	})
}

func TestMalformedGreetingIsAFailedConnection(t *testing.T) {
	whole := greetingOf("8.0.36")
	for size := range len(whole) {
		address, _ := answerWith(t, 0, whole[:size])
		if _, err := (Dialer{User: "u", DisableTLS: true}).Dial(t.Context(), address); err == nil || errors.As(err, new(*Refusal)) {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}
