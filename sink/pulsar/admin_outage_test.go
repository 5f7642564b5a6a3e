package pulsar

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

func TestAdminAsksTheNextAddress(t *testing.T) {
	serve := func(status int, requests *atomic.Int32) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(status)
		}))
		t.Cleanup(server.Close)
		return strings.TrimPrefix(server.URL, "http://")
	}
	var starting, answering, spare atomic.Int32
	a := newAdmin(&Options{AdminURL: strings.Join([]string{
		strings.Replace(deadBroker(t), "pulsar", "http", 1),
		serve(http.StatusServiceUnavailable, &starting), serve(http.StatusForbidden, &answering), serve(http.StatusOK, &spare),
	}, ",")})
	defer a.close()
	for range 3 {
		if _, err := a.policies(limit(t), defaultNamespace); !isDenied(err) {
			t.Errorf("got %v, want the first answer", err)
		}
	}
	if starting.Load() != 1 || answering.Load() != 3 || spare.Load() != 0 {
		t.Errorf("the servers got %d, %d and %d requests, want 1, 3 and 0", starting.Load(), answering.Load(), spare.Load())
	}
}

func TestSilentAdminIsNotAskedForAWhile(t *testing.T) {
	inVirtualTime(t, "two addresses", func(t *testing.T) {
		hosts := adminHosts{urls: []string{"a", "b"}}
		var answer error = &unansweredError{os.ErrDeadlineExceeded}
		expect := func(when string, want int) {
			asked := 0
			err := hosts.try(context.Background(), func(string) error {
				asked++
				return answer
			})
			if asked != want || err != answer {
				t.Errorf("%s: %d requests, want %d: %v", when, asked, want, err)
			}
		}
		expect("at first", 2)
		expect("during the pause", 0)
		time.Sleep(adminPause)
		answer = nil
		expect("after the pause", 1)
		expect("after an answer", 1)
	})
}

func TestTopicInUseFlowsWithoutAdmin(t *testing.T) {
	c, ctx := newCluster(), limit(t)
	r := sinktest.NewRecorder(nil)
	publish := func(s *Sink, first int64) {
		_, err := s.Publish(ctx, sink.NewSlab(sinktest.Messages(r, topic, 0, first, 3)...))
		must(t, err)
		must(t, s.Flush(ctx))
	}
	earlier := newFake(t, c, nil)
	publish(earlier, 1)
	state := earlier.AppendState(nil)
	must(t, earlier.Close(ctx))

	var up, compacted atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if !up.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else if request.Method == http.MethodPost && strings.HasSuffix(request.URL.Path, "/t/"+thresholdPolicy) {
			compacted.Store(true)
		}
	}))
	defer server.Close()
	o := earlier.opt
	o.AdminURL = server.URL
	o.Topics.Compact = true
	s := &Sink{opt: o, admin: newAdmin(&o), connect: earlier.connect}
	must(t, s.start())
	defer func() { must(t, s.Close(ctx)) }()
	_, err := s.Restore(ctx, state, sink.Same)
	must(t, err)

	if size, err := s.MessageLimit(ctx, topic); size != 0 || err != nil {
		t.Errorf("the size limit is %d, although it is unknown: %v", size, err)
	}
	publish(s, 4)
	sinktest.CheckExact(t, "without admin", c.read(topic), seqRange(1, 6))
	if _, err := s.resolve(ctx, fakeBackend{c}, topic+"-new"); errcode.Of(err) != errcode.PulsarAdminFailed {
		t.Errorf("a new topic does not wait: %v", err)
	}

	up.Store(true)
	eventually(t, "the postponed policy", compacted.Load)
}
