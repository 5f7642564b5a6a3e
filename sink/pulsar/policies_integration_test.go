//go:build integration

package pulsar

import (
	"errors"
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

func topicExists(t testing.TB, b *testenv.PulsarBroker, name topicName) bool {
	t.Helper()
	return strings.Contains(ask(t, http.MethodGet, b.AdminURL+"/admin/v2/persistent/"+name.namespace, ""), name.full)
}

func wantMarker(t testing.TB, s *Sink, want string) {
	t.Helper()
	if got, err := s.ReadMarker(within(t)); err != nil || got != want {
		t.Fatalf("the marker is %q, %v; want %q", got, err, want)
	}
}

func checkErrors(t testing.TB, s *Sink) (text string) {
	for _, f := range s.Check(within(t)) {
		if f.Severity == sink.SeverityError {
			text += f.Summary() + "\n"
		}
	}
	return text
}

// shippedPolicies runs quiet tables with retention 0 and deletion of inactive
// topics, as Pulsar ships.
func shippedPolicies(t *testing.T, b *testenv.PulsarBroker, k kind) {
	ns := "public/" + testenv.Name(t)
	rest(t, b, http.MethodPut, "namespaces/"+ns, `{
		"retention_policies": {"retentionTimeInMinutes": 0, "retentionSizeInMB": 0},
		"inactive_topic_policies": {"inactiveTopicDeleteMode": "delete_when_no_subscriptions", "maxInactiveDurationSeconds": 3, "deleteWhileInactive": true}}`)
	o := options(b, k, "quiet")
	o.AdminURL, o.MarkerNamespace = "", ns
	topic := func(name string) string { return newTopicName(ns, name).full }

	first := open(t, o)
	store := restore(t, first, nil, false)
	must(t, first.WriteMarker(within(t), "old"))
	must(t, first.WriteMarker(within(t), "current"))
	send(t, first, topic("idle"), 1, 100)
	eventually(t, "the idle mark", func() bool { return isSavedIdle(store.saved(), topic("idle")) })
	crashedIdle := store.saved()
	must(t, first.Close(within(t)))
	unload(t, b, o.markerTopic().full) // closes its ledger, which allows trimming

	cases := map[string]struct {
		state   []byte
		drained bool
		age     time.Duration // of the next change
		want    error
	}{
		"idle":      {crashedIdle, false, time.Hour, nil},
		"drained":   {leave(t, o, topic("drained")), true, time.Hour, nil},
		"new-row":   {leave(t, o, topic("new-row")), false, 0, nil},
		"in-flight": {leave(t, o, topic("in-flight")), false, time.Hour, ErrLostMessages},
	}
	for name, c := range cases {
		eventually(t, "the deletion of "+name, func() bool { return !topicExists(t, b, newTopicName(ns, name)) })
		s := open(t, o)
		restore(t, s, c.state, c.drained)
		if err := publishAt(t, s, topic(name), 101, time.Now().Add(-c.age)); !errors.Is(err, c.want) {
			t.Fatalf("%s: got %v, want %v", name, err, c.want)
		}
		if c.want == nil {
			sinktest.CheckExact(t, name, read(t, testClient(t, b), topic(name)), []int64{101})
		}
	}
	rest(t, b, http.MethodPost, o.markerTopic().path()+"/trim", "")
	wantMarker(t, open(t, o), "current")
}

// A broker's higher sequence ID from another state is no evidence for a message.
func TestForeignSequences(t *testing.T) {
	each(t, func(t *testing.T, k kind) {
		b, ns := retained(t)
		topic, o := newTopicName(ns, "t").full, options(b, k, "twin")
		twin := open(t, o)
		send(t, twin, topic, 1<<32, 1<<32+5)
		must(t, twin.Close(within(t)))
		if err := stops(t, resume(t, o, newTracker().append(nil, false)), topic, 1, 10); errcode.Of(err) != errcode.PulsarSequenceConflict {
			t.Errorf("got %v", err)
		}
	})
}

const (
	autoCreateOff         = `{"allowAutoTopicCreation": false}`
	autoCreatePlain       = `{"allowAutoTopicCreation": true, "topicType": "non-partitioned"}`
	autoCreatePartitioned = `{"allowAutoTopicCreation": true, "topicType": "partitioned", "defaultNumPartitions": 2}`
)

func TestMarker(t *testing.T) {
	for name, c := range map[string]struct {
		policy, body string
		admin        bool
		want         error
	}{
		"default":             {"autoTopicCreation", autoCreatePlain, false, nil},
		"partitioned":         {"autoTopicCreation", autoCreatePartitioned, false, nil},
		"created by admin":    {"autoTopicCreation", autoCreateOff, true, nil},
		"no topic":            {"autoTopicCreation", autoCreateOff, false, sink.ErrMarkerUnavailable},
		"no new subscription": {"autoSubscriptionCreation", `{"allowAutoSubscriptionCreation": false}`, false, sink.ErrMarkerUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			b, ns := retained(t)
			rest(t, b, http.MethodPost, "namespaces/"+ns+"/"+c.policy, c.body)
			o := options(b, kinds[0], "marker")
			o.CheckTopics = []string{ns + "/{table}"}
			if !c.admin {
				o.AdminURL = ""
			}
			reader, writer := open(t, o), open(t, o)
			wantMarker(t, reader, "")
			must(t, reader.current.backend.ping(within(t), reader.opt.markerTopic().full))
			if topicExists(t, b, reader.opt.markerTopic()) {
				t.Error("reading created the topic")
			}
			for _, value := range []string{"a", "b", "c"} {
				if err := writer.WriteMarker(within(t), value); !errors.Is(err, c.want) {
					t.Fatalf("got %v, want %v", err, c.want)
				} else if err != nil {
					return
				}
				wantMarker(t, reader, value)
				wantMarker(t, reader, value)
			}
			o.Sink = "other"
			wantMarker(t, open(t, o), "")
		})
	}
}

// A process builds its sink again after each failure or reload.
func TestMarkersShareOneProducerName(t *testing.T) {
	b, ns := retained(t)
	o := options(b, kinds[1], "marker")
	o.MarkerNamespace = ns
	reader := open(t, o)
	for range 2 {
		writer := open(t, o)
		for _, value := range []string{"a", "b"} {
			must(t, writer.WriteMarker(within(t), value))
			wantMarker(t, reader, value)
		}
	}
	names := map[string]int{}
	_, err := reader.marker.client.Scan(within(t), o.markerTopic().full, wire.From{}, func(e *wire.Stored) error {
		names[string(e.Producer)]++
		return nil
	})
	if err != nil || len(names) != 1 {
		t.Errorf("markers by producer name: %v, %v", names, err)
	}
}

func TestMarkerNamespaceMissing(t *testing.T) {
	for _, ns := range []string{"public/missing", "missing/missing"} {
		o := options(testenv.Pulsar(t), kinds[1], "marker")
		o.MarkerNamespace = ns
		s := open(t, o)
		wantMarker(t, s, "")
		must(t, s.current.backend.ping(within(t), o.markerTopic().full))
		if err := s.WriteMarker(within(t), "a"); !errors.Is(err, sink.ErrMarkerUnavailable) {
			t.Errorf("%s: got %v", ns, err)
		}
	}
}

func TestAutoCreationPolicies(t *testing.T) { each(t, autoCreationPolicies) }

func autoCreationPolicies(t *testing.T, k kind) {
	for name, c := range map[string]struct {
		policy           string
		admin            bool
		configured, want int32
	}{
		"off":                   {autoCreateOff, true, 1, 1},
		"off, 3 partitions":     {autoCreateOff, true, 3, 3},
		"partitioned":           {autoCreatePartitioned, true, 4, 4},
		"partitioned, no admin": {autoCreatePartitioned, false, 1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			b, ns := retained(t)
			rest(t, b, http.MethodPost, "namespaces/"+ns+"/autoTopicCreation", c.policy)
			topic, o := newTopicName(ns, "t"), options(b, k, "create")
			o.Topics.Partitions, o.CheckTopics = c.configured, []string{topic.full}
			if !c.admin {
				o.AdminURL = ""
			}
			s := open(t, o)
			if found := checkErrors(t, s); found != "" {
				t.Fatal(found)
			}
			if n, err := s.Partitions(within(t), topic.full); err != nil || n != c.want {
				t.Fatalf("got %d partitions, %v; want %d", n, err, c.want)
			}
			send(t, s, topic.full, 1, 10)
			if c.policy != autoCreateOff {
				return
			}
			// The broker deletes inactive partitions one by one.
			first := topic
			if c.want > 1 {
				first = newTopicName(ns, "t-partition-0")
			}
			session := s.current
			must(t, s.Reset(within(t)))
			<-session.gone
			rest(t, b, http.MethodDelete, first.path()+"?force=true", "")
			send(t, s, topic.full, 11, 20)
			sinktest.CheckExact(t, name, read(t, testClient(t, b), first.full), sequences(11, 10))
		})
	}
}

func TestSchemaEnforced(t *testing.T) {
	b, ns := retained(t)
	topic, o := newTopicName(ns, "t"), options(b, kinds[1], "schema")
	o.CheckTopics = []string{topic.full}
	rest(t, b, http.MethodPost, "namespaces/"+ns+"/schemaValidationEnforced", "true")
	rest(t, b, http.MethodPut, topic.path(), "")
	s := open(t, o)
	if found := checkErrors(t, s); found != "" {
		t.Fatal(found)
	}
	rest(t, b, http.MethodPost, "schemas/"+ns+"/t/schema", `{"type": "STRING", "schema": "", "properties": {}}`)
	if found := checkErrors(t, s); !strings.Contains(found, errcode.PulsarSchemaEnforced.Tag()) {
		t.Errorf("got %q", found)
	}
	_, err := s.Publish(within(t), sink.NewSlab(sinktest.Messages(sinktest.NewRecorder(nil), topic.full, 0, 1, 1)...))
	must(t, err)
	awaitCode(t, s, errcode.PulsarSchemaEnforced)
}

// backlogQuota fills the quota under an open producer.
func backlogQuota(t *testing.T, b *testenv.PulsarBroker, k kind) {
	ns := "public/" + testenv.Name(t)
	keep(t, b, ns, true)
	topic, o := newTopicName(ns, "t"), options(b, k, "quota")
	o.Watchdog = config.Duration(time.Hour) // the cause must show without a new session
	rest(t, b, http.MethodPost, "namespaces/"+ns+"/backlogQuota", `{"limitSize": 1000, "policy": "producer_request_hold"}`)
	rest(t, b, http.MethodPut, topic.path(), "")
	rest(t, b, http.MethodPut, topic.path()+"/subscription/slow", "")
	s, r := open(t, o), sinktest.NewRecorder(nil)
	sent := 0
	eventually(t, "the quota error", func() bool {
		sent++
		msgs := sinktest.Messages(r, topic.full, 0, int64(sent), 1)
		msgs[0].Key = []byte("row-key")
		_, err := s.Publish(within(t), sink.NewSlab(msgs...))
		must(t, err)
		return errcode.Of(s.Status().Err) == errcode.PulsarBacklogQuota
	})
	if text := fmt.Sprint(s.Status().Err); strings.Contains(text, "row-key") {
		t.Errorf("the error shows a key: %s", text)
	}
	rest(t, b, http.MethodDelete, topic.path()+"/subscription/slow", "")
	must(t, s.Flush(within(t)))
	sinktest.CheckExact(t, k.name, read(t, testClient(t, b), topic.full), sequences(1, sent))
}

func TestMissingNamespaceIsNamed(t *testing.T) {
	each(t, func(t *testing.T, k kind) {
		o := options(testenv.Pulsar(t), k, "no-namespace")
		for _, o.AdminURL = range []string{o.AdminURL, ""} {
			for _, ns := range []string{"pubilc/default", "public/absent"} {
				o.CheckTopics = []string{newTopicName(ns, "t").full}
				s := open(t, o)
				_, err := s.Partitions(within(t), o.CheckTopics[0])
				for _, text := range []string{fmt.Sprint(err), fmt.Sprint(s.Check(within(t)))} {
					if !strings.Contains(text, namespaceFix(ns)) || strings.Contains(text, "allowAutoTopicCreation") {
						t.Errorf("admin_url %q: %s", o.AdminURL, text)
					}
				}
			}
		}
	})
}
