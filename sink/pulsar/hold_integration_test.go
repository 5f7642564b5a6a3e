//go:build integration

package pulsar

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// heldEntries returns the backlog of the hold subscription, or -1 if there is none.
func heldEntries(t testing.TB, b *testenv.PulsarBroker, topic topicName) int {
	var stats struct {
		Subscriptions map[string]struct{ MsgBacklog int }
	}
	must(t, json.Unmarshal([]byte(b.Admin(http.MethodGet, topic.path()+"/stats?getPreciseBacklog=true", "")), &stats))
	if s, ok := stats.Subscriptions[wire.HoldSubscription]; ok {
		return s.MsgBacklog
	}
	return -1
}

func TestHold(t *testing.T) {
	t.Parallel()
	b, ns := retained(t)
	policies := func() string { return b.Admin(http.MethodGet, "namespaces/"+ns, "") }
	before := policies()
	start := func(name string, hold *config.PulsarHold, state []byte) (*Sink, topicName) {
		o := options(b, kinds[0], name)
		o.AdminURL, o.Hold = "", hold
		return resume(t, o, state), newTopicName(ns, name)
	}

	t.Run("across restarts, until the setting is removed", func(t *testing.T) {
		var state []byte
		for i, want := range []int{10, 20, -1} {
			hold := &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 1 << 30}
			if want < 0 {
				hold = nil
			}
			s, topic := start("kept", hold, state)
			send(t, s, topic.full, int64(10*i+1), int64(10*i+10))
			if got := heldEntries(t, b, topic); got != want {
				t.Errorf("run %d holds %d messages, want %d", i, got, want)
			}
			state = s.AppendState(nil)
			must(t, s.Close(within(t)))
		}
	})
	t.Run("released by time", func(t *testing.T) {
		s, topic := start("time", &config.PulsarHold{Time: config.Duration(time.Second), Bytes: 1 << 30}, nil)
		send(t, s, topic.full, 1, 10)
		eventually(t, "the release", func() bool { return heldEntries(t, b, topic) == 0 })
	})
	t.Run("released by size, oldest first", func(t *testing.T) {
		s, topic := start("size", &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 20_000}, nil)
		sent, held := 0, 0
		eventually(t, "a release", func() bool {
			send(t, s, topic.full, int64(sent+1), int64(sent+4))
			sent, held = sent+4, heldEntries(t, b, topic)
			return held < sent
		})
		if held <= 0 {
			t.Errorf("%d of %d messages are held", held, sent)
		}
	})
	t.Run("released after a restart without new messages", func(t *testing.T) {
		s, topic := start("quiet", &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 1 << 30}, nil)
		send(t, s, topic.full, 1, 10)
		state := s.AppendState(nil)
		must(t, s.Close(within(t)))
		start("quiet", &config.PulsarHold{Time: config.Duration(time.Second), Bytes: 1 << 30}, state)
		eventually(t, "the release", func() bool { return heldEntries(t, b, topic) == 0 })
	})
	if after := policies(); after != before {
		t.Errorf("the policies changed from %s to %s", before, after)
	}
}

// A later run knows the snapshot only from the saved state.
func TestHoldKeepsASnapshotAcrossRestarts(t *testing.T) {
	t.Parallel()
	b, ns := retained(t)
	topic, released := newTopicName(ns, "t"), 0
	o := options(b, kinds[0], "snapshot")
	o.Hold = &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 1 << 10}
	o.OnReleased = func(context.Context, string, string) error { released++; return nil }
	release := func(s *Sink, quotaFull bool) {
		p := s.holds.partition(topic.full)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.blocked.Store(quotaFull)
		must(t, s.holds.release(within(t), topic.full, p, time.Now()))
	}
	s := resume(t, o, nil)
	rows := sinktest.Messages(sinktest.NewRecorder(nil), topic.full, 0, 1, 100)
	for i := range rows {
		rows[i].Snapshot = true
	}
	_, err := s.Publish(within(t), sink.NewSlab(rows...))
	must(t, err)
	must(t, s.Flush(within(t)))
	release(s, false)
	state := s.AppendState(nil)
	must(t, s.Close(within(t)))

	s = resume(t, o, state)
	release(s, false)
	if held := heldEntries(t, b, topic); held != len(rows) || released > 0 {
		t.Fatalf("%d messages are held, after %d reports", held, released)
	}
	release(s, true)
	eventually(t, "the release", func() bool { return heldEntries(t, b, topic) == 0 })
	if version := s.AppendState(nil)[0]; released != 1 || version != holdVersion {
		t.Errorf("a full quota gave %d reports, and left a state of version %d", released, version)
	}
}

// Held messages must not block the sink, even if it cannot read the quota.
func TestHoldYieldsToBacklogQuota(t *testing.T) {
	testenv.FullOnly(t)
	each(t, func(t *testing.T, k kind) {
		b, ns := testenv.Pulsar(t), "public/"+testenv.Name(t)
		rest(t, b, http.MethodPut, "namespaces/"+ns, "{}")
		rest(t, b, http.MethodPost, "namespaces/"+ns+"/backlogQuota", `{"limitSize": 2000, "policy": "producer_request_hold"}`)
		o, topic := options(b, k, "quota"), newTopicName(ns, "t")
		o.AdminURL, o.Hold = "", &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 1 << 30}
		s := open(t, o)
		send(t, s, topic.full, 1, 200)
		unload(t, b, topic.full) // the broker applies the quota to a new producer at once
		send(t, s, topic.full, 201, 210)
		if held := heldEntries(t, b, topic); held > 10 {
			t.Errorf("%d messages are held", held)
		}
	})
}

func TestCheckFindsCompactionConflicts(t *testing.T) {
	t.Parallel()
	b, ns := retained(t)
	o, topic := options(b, kinds[0], "compacted"), newTopicName(ns, "t").full
	o.Producer, o.Batching, o.Compression, o.CheckTopics = "wire", true, "zstd", []string{topic}
	s := open(t, o)
	findings := func() string {
		return checkErrors(t, s) + fmt.Sprint(s.CheckCompaction(within(t), map[string]string{topic: "rows without a key"}))
	}
	if text := findings(); text != "[]" {
		t.Errorf("without compaction: %s", text)
	}
	rest(t, b, http.MethodPut, "namespaces/"+ns+"/compactionThreshold", "1000")
	if text := findings(); strings.Count(text, string(errcode.PulsarCompactedTopic)) != 2 || !strings.Contains(text, "compressed batches") || !strings.Contains(text, "rows without a key") {
		t.Errorf("with compaction: %s", text)
	}
}

func TestHoldOutlastsAConsumersBacklog(t *testing.T) {
	t.Parallel()
	b, ns := retained(t)
	o, topic := options(b, kinds[0], "slow-consumer"), newTopicName(ns, "t")
	o.Hold = &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 1 << 30}
	rest(t, b, http.MethodPut, topic.path(), "{}")
	rest(t, b, http.MethodPut, topic.path()+"/subscription/consumer", "")
	s := open(t, o)
	send(t, s, topic.full, 1, 10)
	quotaFull := func(at time.Time) {
		p := s.holds.partition(topic.full)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.blocked.Store(true)
		must(t, s.holds.release(within(t), topic.full, p, at))
	}
	if quotaFull(time.Now()); heldEntries(t, b, topic) == 0 {
		t.Fatal("the messages were released, although the consumer keeps them in the backlog")
	}
	rest(t, b, http.MethodPost, topic.path()+"/subscription/consumer/skip_all", "")
	quotaFull(time.Now().Add(2 * holdRetry))
	eventually(t, "the release", func() bool { return heldEntries(t, b, topic) == 0 })
}
