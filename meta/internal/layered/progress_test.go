package layered

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

const (
	silenceLimit = 30 * time.Second
	loadTime     = 20 * time.Second
)

// slowDisk takes loadTime for each read, and then fails if err is set.
type slowDisk struct {
	*disk
	err error
}

func (d slowDisk) Load(ctx context.Context, id meta.Identity) (*meta.Record, error) {
	time.Sleep(loadTime)
	if d.err != nil {
		return nil, d.err
	}
	return d.disk.Load(ctx, id)
}

func (d slowDisk) LoadDocument(ctx context.Context, destination, name string) ([]byte, error) {
	time.Sleep(loadTime)
	if d.err != nil {
		return nil, d.err
	}
	return d.disk.LoadDocument(ctx, destination, name)
}

// One step of check loads many values, so a slow store must not use up its limit.
func TestAnswersAreProgress(t *testing.T) {
	loads := map[string]func(context.Context, *Store) error{
		"cursor": func(ctx context.Context, s *Store) error {
			_, err := s.Load(ctx, id)
			return err
		},
		"layered document": func(ctx context.Context, s *Store) error {
			_, err := s.LoadDocument(ctx, id.Destination, meta.SchemaHistory)
			return err
		},
		"small document": func(ctx context.Context, s *Store) error {
			_, err := s.LoadDocument(ctx, id.Destination, "settings")
			return err
		},
	}
	full := &disk{}
	save(t, full.open(DefaultThreshold), []byte("{}"))
	for _, name := range []string{meta.SchemaHistory, "settings"} {
		if err := full.SaveDocument(t.Context(), id.Destination, name, []byte("{}")); err != nil {
			t.Fatal(err)
		}
	}
	stores := []struct {
		name      string
		records   slowDisk
		wantLoad  error
		wantLimit error
	}{
		{"saved", slowDisk{disk: full}, nil, nil},
		{"missing", slowDisk{disk: &disk{}}, meta.ErrNotFound, nil},
		{"failing", slowDisk{disk: full, err: errBroken}, errBroken, context.DeadlineExceeded},
	}
	for kind, load := range loads {
		for _, store := range stores {
			t.Run(store.name+" "+kind, func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					s := &Store{Open: func() Records { return store.records }, Threshold: DefaultThreshold}
					ctx, cancel := silence.Limit(t.Context(), silenceLimit)
					defer cancel()
					for range 3 {
						if err := load(ctx, s); !errors.Is(err, store.wantLoad) {
							t.Fatalf("the load returned %v, want %v", err, store.wantLoad)
						}
					}
					if err := ctx.Err(); !errors.Is(err, store.wantLimit) {
						t.Errorf("after three loads, the limit has %v, want %v", err, store.wantLimit)
					}
				})
			})
		}
	}
}
