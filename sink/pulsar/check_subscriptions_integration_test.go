//go:build integration

package pulsar

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

func TestCheckPrintsTheSubscriptionsThatOnlyAnAdministratorCanCreate(t *testing.T) {
	t.Parallel()
	b, ns := retained(t)
	rest(t, b, http.MethodPost, "namespaces/"+ns+"/autoSubscriptionCreation", `{"allowAutoSubscriptionCreation": false}`)
	prepared, existing, missing := newTopicName(ns, "prepared"), newTopicName(ns, "existing"), newTopicName(ns, "missing")
	create := func(topic topicName) { rest(t, b, http.MethodPut, topic.path(), "{}") }
	subscribe := func(topic topicName) {
		rest(t, b, http.MethodPut, topic.path()+"/subscription/"+wire.HoldSubscription, "")
	}
	create(prepared)
	subscribe(prepared)
	create(existing)

	o := options(b, kinds[0], "prepared-holds")
	o.Hold = &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 1 << 30}
	o.CheckTopics = []string{prepared.full, existing.full, missing.full}
	s := open(t, o)
	var commands []string
	for _, f := range s.Check(within(t)) {
		if f.Severity == sink.SeverityError {
			commands = append(commands, f.Fix)
		}
	}
	want := "pulsar-admin topics create-subscription -s binlogmq-hold " + existing.full +
		"\npulsar-admin topics create " + missing.full +
		"\npulsar-admin topics create-subscription -s binlogmq-hold " + missing.full
	if got := strings.Join(commands, "\n"); got != want {
		t.Fatalf("got\n%s\nwant\n%s", got, want)
	}

	subscribe(existing)
	create(missing)
	subscribe(missing)
	if text := checkErrors(t, s); text != "" {
		t.Errorf("after the commands: %s", text)
	}
	send(t, s, missing.full, 1, 10)
	if held := heldEntries(t, b, missing); held != 10 {
		t.Errorf("%d messages are held", held)
	}
}
