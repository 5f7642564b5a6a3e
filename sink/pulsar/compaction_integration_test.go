//go:build integration

package pulsar

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	pulsarclient "github.com/apache/pulsar-client-go/pulsar"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

// mirrorTopic is a mirror's topic in a namespace without retention. Deduplication is off,
// because its cursor would keep old ledgers.
type mirrorTopic struct {
	t        *testing.T
	broker   *testenv.PulsarBroker
	name     topicName
	options  Options
	sink     *Sink
	sequence int64
}

func newMirrorTopic(t *testing.T) *mirrorTopic {
	t.Parallel()
	b, ns := testenv.Pulsar(t), "public/"+testenv.Name(t)
	rest(t, b, http.MethodPut, "namespaces/"+ns, "{}")
	rest(t, b, http.MethodPost, "namespaces/"+ns+"/retention", `{"retentionTimeInMinutes": 0, "retentionSizeInMB": 0}`)
	rest(t, b, http.MethodPost, "namespaces/"+ns+"/deduplication", "false")
	m := &mirrorTopic{t: t, broker: b, name: newTopicName(ns, "t"), options: options(b, kind{producer: ProducerWire}, "mirror")}
	m.options.Topics.Compact, m.options.Mirror, m.options.RequireDeduplication = true, true, new(false)
	m.options.Owner = func() error { return nil } // lets it replace its own producer after an unload, as in the engine
	m.options.Logger = discard
	return m
}

func (m *mirrorTopic) start() {
	m.sink = open(m.t, m.options)
	_, err := m.sink.Partitions(within(m.t), m.name.full)
	must(m.t, err)
	eventually(m.t, "the topic's policy", func() bool {
		own, _ := m.sink.admin.ownThreshold(within(m.t), m.name)
		return own != nil
	})
}

func (m *mirrorTopic) setQuota(kind, quota string) {
	rest(m.t, m.broker, http.MethodPost, "namespaces/"+m.name.namespace+"/backlogQuota?backlogQuotaType="+kind, quota)
}

// tryWrite publishes the keys from first to last. A size of 0 makes tombstones.
func (m *mirrorTopic) tryWrite(first, last, size int) error {
	var msgs []sink.Message
	owner := sinktest.NewRecorder(nil)
	for key := first; key <= last; key++ {
		m.sequence++
		msgs = append(msgs, sink.Message{Topic: m.name.full, Sequence: m.sequence, Key: fmt.Append(nil, key), Owner: owner})
		if size > 0 {
			msgs[len(msgs)-1].Value = make([]byte, size)
		}
	}
	if _, err := m.sink.Publish(within(m.t), sink.NewSlab(msgs...)); err != nil {
		return err
	}
	return m.sink.Flush(within(m.t))
}

func (m *mirrorTopic) write(first, last, size int) {
	m.t.Helper()
	must(m.t, m.tryWrite(first, last, size))
}

func (m *mirrorTopic) compact() { m.broker.Compact(m.name.path()) }

func (m *mirrorTopic) uncompacted() int64 { return m.broker.Uncompacted(m.name.path()) }

// trim removes the ledgers of a compacted topic that no subscription needs.
func (m *mirrorTopic) trim() {
	m.broker.ReloadCompacted(m.name.path())
	eventually(m.t, "the trim", func() bool {
		m.broker.Admin(http.MethodPost, m.name.path()+"/trim", "")
		return strings.Contains(m.broker.Admin(http.MethodGet, m.name.path()+"/stats", ""), `"storageSize":0,`)
	})
}

// follower keeps the live keys of a topic, as a comparison or an index does.
type follower struct {
	*mirrorTopic
	sink.ScanCursor
	live map[string]bool
}

func (m *mirrorTopic) follow() *follower {
	return &follower{m, sink.ScanCursor{Topic: m.name.full}, map[string]bool{}}
}

// read returns the number of new messages. It calls midway, which may be nil, before the second.
// Like a comparison, it resumes after an error.
func (f *follower) read(midway func() error) (messages int) {
	f.t.Helper()
	visit := func(r *sink.Record) error {
		if call := midway; messages == 1 && call != nil {
			midway = nil
			if err := call(); err != nil {
				return err
			}
		}
		messages++
		f.apply(r)
		return nil
	}
	if err := f.sink.Scan(within(f.t), &f.ScanCursor, visit); err != nil {
		f.t.Logf("resuming after: %v", err)
		must(f.t, f.sink.Scan(within(f.t), &f.ScanCursor, visit))
	}
	return messages
}

func (f *follower) apply(r *sink.Record) {
	delete(f.live, string(r.Key))
	if len(r.Value) > 0 {
		f.live[string(r.Key)] = true
	}
}

func (f *follower) expect(keys int, overtaken bool) {
	f.t.Helper()
	if f.Overtaken != overtaken || !overtaken && len(f.live) != keys {
		f.t.Fatalf("%d live keys, want %d; cursor %+v", len(f.live), keys, f.ScanCursor)
	}
}

func TestCompactionDuringAScan(t *testing.T) {
	testenv.FullOnly(t)
	for _, reader := range []string{"admin", "no admin", "uninterrupted"} {
		t.Run(reader, func(t *testing.T) {
			// An interruption discards what the broker has sent ahead. Without one, the topic must be longer than that.
			keys, interruption := 10, errors.New("interrupted")
			if reader == "uninterrupted" {
				keys, interruption = 1300, nil
			}
			m := newMirrorTopic(t)
			m.start()
			m.write(1, keys, 10)
			m.compact()
			m.trim()
			m.write(2, 2, 0)
			m.write(keys-4, keys, 0)
			m.write(1, 1, 0)
			if reader == "no admin" {
				m.options.AdminURL, m.options.Topics.Compact = "", false
				m.sink = open(t, m.options)
			}
			f := m.follow()
			f.read(func() error { m.compact(); return interruption })
			f.expect(keys-7, false)
		})
	}
}

// The broker sends nothing more, although the scan has not reached the end that it was told.
func TestCompactionRemovesTheEndOfAScan(t *testing.T) {
	const keys, kept = 1500, 1200 // more than the broker sends ahead
	m := newMirrorTopic(t)
	m.options.Hold = &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 1 << 30}
	m.start()
	m.write(1, keys, 10)
	m.compact()
	f := m.follow()
	visit := func(r *sink.Record) error {
		if len(f.live) == 0 {
			m.write(kept+1, keys, 0)
			m.compact()
		}
		f.apply(r)
		return nil
	}
	err := m.sink.Scan(within(t), &f.ScanCursor, visit)
	// The broker drops a reader that does not answer its pings, as during a slow compaction above.
	if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.EOF) {
		t.Logf("resuming after: %v", err)
		err = m.sink.Scan(within(t), &f.ScanCursor, visit)
	}
	must(t, err)
	f.expect(kept, false)
}

func TestCompactionBetweenScans(t *testing.T) {
	m := newMirrorTopic(t)
	m.options.Hold = &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 1 << 30}
	m.start()
	m.write(1, 10, 10)
	f := m.follow()
	f.read(nil)
	for deleted := 1; deleted <= 2; deleted++ { // the second compaction removes the last entry that was read
		m.write(deleted, deleted, 0)
		m.compact()
		m.broker.ReloadCompacted(m.name.path())
		if messages := f.read(nil); messages != 1 {
			t.Errorf("%d new messages", messages)
		}
		f.expect(10-deleted, false)
	}
	if messages := m.follow().read(nil); messages != 8 {
		t.Errorf("a new cursor got %d messages instead of the compacted view", messages)
	}
	history := m.follow()
	history.History = true
	if messages := history.read(nil); messages != 12 {
		t.Errorf("a cursor with History got %d of the held messages", messages)
	}
}

func TestScanNoticesTrimmedTombstones(t *testing.T) {
	m := newMirrorTopic(t)
	m.start()
	m.write(1, 10, 10)
	f := m.follow()
	f.read(nil)
	m.compact()
	m.trim()
	f.read(nil)
	m.write(11, 11, 10)
	f.read(nil)
	f.expect(11, false) // only entries that it had read were removed

	m.write(1, 1, 0)
	m.compact()
	m.trim()
	f.read(nil)
	f.expect(10, true)
	f = m.follow()
	f.read(nil)
	f.read(nil)
	f.expect(10, false)
}

func TestTopicCompactedToNothingIsNotEmptied(t *testing.T) {
	m := newMirrorTopic(t)
	m.start()
	m.write(1, 3, 10)
	m.write(1, 3, 0)
	for _, step := range []func(){m.compact, m.trim} {
		step()
		if empty, err := m.sink.Ownership().EmptyTopics(within(t), []string{m.name.full}); len(empty) > 0 || err != nil {
			t.Errorf("empty topics %v: %v", empty, err)
		}
	}
}

// Neither topic shows the confirmed messages, but only one has lost rows.
func TestOnlyADeletedTopicIsReportedAsRecreated(t *testing.T) {
	m := newMirrorTopic(t)
	var reports atomic.Int32
	m.options.RequireDeduplication, m.options.OnRecreated = new(true), func(string) { reports.Add(1) }
	deduplication := "namespaces/" + m.name.namespace + "/deduplication"
	rest(t, m.broker, http.MethodPost, deduplication, "true")
	m.start()
	writeAfter := func(outage func()) {
		t.Helper()
		state := m.sink.AppendState(nil)
		must(t, m.sink.Close(within(t)))
		outage()
		m.sink = resume(t, m.options, state)
		m.write(1, 1, 10)
	}
	m.write(1, 3, 10)
	writeAfter(func() {
		rest(t, m.broker, http.MethodPost, deduplication, "false") // the broker forgets the producer, as after six idle hours
		m.compact()
		m.trim()
		rest(t, m.broker, http.MethodPost, deduplication, "true")
	})
	if reports.Load() != 0 {
		t.Error("a compacted topic was reported")
	}
	writeAfter(func() { m.broker.Admin(http.MethodDelete, m.name.path()+"?force=true", "") })
	if reports.Load() == 0 {
		t.Error("a deleted topic was not reported")
	}
}

func TestCompactionBacklogStaysBelowASizeQuota(t *testing.T) {
	const quota = 400_000
	m := newMirrorTopic(t)
	m.setQuota("destination_storage", fmt.Sprintf(`{"limitSize": %d, "policy": "consumer_backlog_eviction"}`, quota))
	m.start()
	for range 3 {
		m.write(1, 250, 2000)
		if bytes := m.uncompacted(); bytes >= quota {
			t.Fatalf("the backlog has %d bytes", bytes)
		}
	}
}

func TestCompactionBacklogStaysBelowAnAgeQuota(t *testing.T) {
	testenv.FullOnly(t) // a variant of TestCompactionBacklogStaysBelowASizeQuota
	m := newMirrorTopic(t)
	m.start()
	m.write(1, 5, 10)
	state := m.sink.AppendState(nil)
	must(t, m.sink.Close(within(t)))
	m.setQuota("message_age", `{"limitTime": 4, "policy": "producer_exception"}`)
	unload(t, m.broker, m.name.full) // only a closed ledger has an age
	client := testClient(t, m.broker)
	eventually(t, "a full quota", func() bool {
		producer, err := client.CreateProducer(pulsarclient.ProducerOptions{Topic: m.name.full})
		if err == nil {
			producer.Close()
		}
		return err != nil && isQuotaFull(err.Error())
	})
	m.sink = resume(t, m.options, state)
	eventually(t, "a compaction after the start", func() bool { return m.uncompacted() == 0 })
	_, err := m.sink.Partitions(within(t), m.name.full)
	must(t, err)
	m.write(1, 5, 10)
	eventually(t, "a compaction of new messages", func() bool { return m.uncompacted() == 0 })
}

func TestQuotaCompactsNoTopicThatKeepsAllMessages(t *testing.T) {
	m := newMirrorTopic(t)
	m.setQuota("destination_storage", `{"limitSize": 100000, "policy": "consumer_backlog_eviction"}`)
	rest(t, m.broker, http.MethodPut, "namespaces/"+m.name.namespace+"/compactionThreshold", "67108864")
	m.sink = open(t, m.options)
	m.sink.KeepAllMessages(m.name.full)
	_, err := m.sink.Partitions(within(t), m.name.full)
	must(t, err)
	m.write(1, 100, 2000) // a compacted topic would have to be compacted before this returns
	if status := m.broker.Admin(http.MethodGet, m.name.path()+"/compaction", ""); !strings.Contains(status, "NOT_RUN") {
		t.Error(status)
	}
}

// forbid makes the admin API deny the sink's requests for the paths with a suffix.
func (m *mirrorTopic) forbid(suffix string) {
	target, err := url.Parse(m.broker.AdminURL)
	must(m.t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, suffix) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	m.t.Cleanup(server.Close)
	m.options.AdminURL = server.URL
}

func TestDeniedCompactionNamesItsCommand(t *testing.T) {
	testenv.FullOnly(t)
	m := newMirrorTopic(t)
	m.setQuota("destination_storage", `{"limitSize": 100000, "policy": "consumer_backlog_eviction"}`)
	m.forbid("/compaction")
	var log lockedbuf.Buffer
	m.options.Logger = slog.New(slog.NewTextHandler(&log, nil))
	m.start()
	written := make(chan error, 1)
	go func() { written <- m.tryWrite(1, 45, 2000) }()
	shows(t, m.sink, errcode.PulsarBacklogQuota.Tag(), "__compaction", "pulsar-admin topics compact "+m.name.full)
	m.broker.Admin(http.MethodPut, m.name.path()+"/compaction", "")
	must(t, <-written)
	if !strings.Contains(log.String(), "cannot start the compaction") {
		t.Errorf("no warning in:\n%s", log.String())
	}
}

func TestCheckWarnsOfARoleThatMayNotCompact(t *testing.T) {
	m := newMirrorTopic(t)
	warns := func() bool {
		found := fmt.Sprint(open(t, m.options).Check(within(t), m.name.full))
		return strings.Contains(found, "__compaction") && strings.Contains(found, "pulsar-admin topics compact "+m.name.full)
	}
	if warns() {
		t.Error("a tenant admin gets the warning")
	}
	if m.forbid("/namespaces/" + m.name.namespace); !warns() {
		t.Error("another role gets no warning")
	}
}

func TestFullQuotaWithoutAdminNamesCompaction(t *testing.T) {
	m := newMirrorTopic(t)
	rest(t, m.broker, http.MethodPut, "namespaces/"+m.name.namespace+"/compactionThreshold", "67108864")
	m.setQuota("destination_storage", `{"limitSize": 2000, "policy": "producer_exception"}`)
	m.options.AdminURL, m.options.Topics.Compact = "", false
	m.sink = open(t, m.options)
	command := "pulsar-admin topics compact " + m.name.full
	if found := fmt.Sprint(m.sink.Check(within(t), m.name.full)); !strings.Contains(found, "__compaction") || !strings.Contains(found, command) {
		t.Errorf("findings: %s", found)
	}
	m.write(1, 5, 2000)
	must(t, m.sink.Reset(within(t))) // the broker applies the quota to a new producer at once
	written := make(chan error, 1)
	go func() { written <- m.tryWrite(1, 1, 10) }()
	shows(t, m.sink, errcode.PulsarBacklogQuota.Tag(), "__compaction", command)
	m.broker.Admin(http.MethodPut, m.name.path()+"/compaction", "")
	must(t, <-written)
}

func TestCheckWarnsOfEvictionByAge(t *testing.T) {
	m := newMirrorTopic(t)
	m.sink = open(t, m.options)
	events := newTopicName(m.name.namespace, "events").full
	m.sink.KeepAllMessages(events)
	for policy, warns := range map[string]bool{"producer_request_hold": false, "consumer_backlog_eviction": true} {
		m.setQuota("message_age", `{"limitTime": 3600, "policy": "`+policy+`"}`)
		found := fmt.Sprint(m.sink.Check(within(t), m.name.full, events))
		if strings.Contains(found, "pulsar-admin topics compact "+m.name.full) != warns || strings.Contains(found, events) {
			t.Errorf("%s: %s", policy, found)
		}
	}
}

func TestCheckWarnsOfKeySharedBatches(t *testing.T) {
	m := newMirrorTopic(t)
	consumer, err := testClient(t, m.broker).Subscribe(pulsarclient.ConsumerOptions{Topic: m.name.full, SubscriptionName: "workers", Type: pulsarclient.KeyShared})
	must(t, err)
	defer consumer.Close()
	for _, m.options.Batching = range []bool{true, false} {
		found := fmt.Sprint(open(t, m.options).Check(within(t), m.name.full))
		if strings.Contains(found, `"workers" is Key_Shared`) != m.options.Batching {
			t.Errorf("batching %t: %s", m.options.Batching, found)
		}
	}
}

func TestCheckWarnsOfAMessageTTL(t *testing.T) {
	m := newMirrorTopic(t)
	m.sink = open(t, m.options)
	for _, seconds := range []int{3600, 0} {
		must(t, m.sink.admin.do(within(t), http.MethodPost, "namespaces/"+m.name.namespace+"/messageTTL", seconds, nil))
		found := fmt.Sprint(m.sink.Check(within(t), m.name.full))
		if strings.Contains(found, "set-message-ttl") != (seconds > 0) {
			t.Errorf("with a TTL of %d seconds: %s", seconds, found)
		}
	}
}
