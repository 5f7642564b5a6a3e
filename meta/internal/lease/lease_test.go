package lease

import (
	"errors"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/meta/internal/bootclock"
)

func TestState(t *testing.T) {
	errExpired := errors.New("expired")
	ttl, losses := time.Hour, 0
	opt := Options{
		TTL:     func() time.Duration { return ttl },
		Expired: func(_, _ time.Duration) error { return errExpired },
		OnLoss:  func(error) { losses++ },
	}

	s := New(bootclock.Now()-time.Minute, opt)
	s.Renew(bootclock.Now())
	s.Renew(bootclock.Now() - time.Hour) // a late answer must not shorten the lease
	ttl = time.Minute
	if err := s.Err(); err != nil {
		t.Fatalf("renewed lease: %v", err)
	}
	if first, second := s.Ask(), s.Ask(); !first || second {
		t.Errorf("Ask returned %v, then %v", first, second)
	}
	<-s.Asked()

	ttl = 10 * time.Millisecond
	s.Watch()
	<-s.Lost()
	ttl = time.Hour
	s.Renew(bootclock.Now())
	s.End(ErrReleased)
	if err := s.Err(); !errors.Is(err, errExpired) || losses != 1 {
		t.Errorf("expired lease: %v, %d losses; want the first cause and one loss", err, losses)
	}

	s = New(bootclock.Now(), opt)
	s.End(ErrReleased)
	if err := s.Err(); !errors.Is(err, ErrReleased) || losses != 1 {
		t.Errorf("released lease: %v, %d losses; want no further loss", err, losses)
	}
}
