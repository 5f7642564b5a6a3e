//go:build integration

package verify

import (
	"net/http"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const compactNamespace = "pulsar-admin namespaces set-compaction-threshold --threshold 64M public/default"

func TestPulsarMirrorWithProduceAndConsume(t *testing.T) {
	testenv.FullOnly(t)
	p := newRestricted(t)
	p.exec("CREATE TABLE keyless (n INT)")
	script := p.initialize("--mirror")
	p.expectText(script, "grant-permission", "set-deduplication", compactNamespace, "whole namespace", "$DB.t")
	p.broker.RunAdminScript("ROLE=cdc\n" + script)
	if threshold := p.broker.Admin(http.MethodGet, p.topic("$DB.keyless/compactionThreshold"), ""); threshold != "0" {
		t.Errorf("the topic of a table without a key has the compaction threshold %q", threshold)
	}
	p.expectText(p.command(0, "", "check").stderr, "!pulsar-admin")
	p.exec("DROP TABLE keyless")
	o := p.command(0, "", "check")
	p.expectText(o.stdout, "!topics.compact", "!pulsar.hold", "!expire", "!not known to be compacted")
	p.expectText(o.stderr, "!pulsar-admin")

	p.addSinkKey(promptly)
	p.launch()
	p.reach("pulsar", "t", admin.TableEqual, "")
	p.exec("DELETE FROM t WHERE id=1", "UPDATE t SET id=9 WHERE id=8")
	p.child.Kill()
	p.launch()
	p.awaitCompactedCopy()
	proof := p.reach("pulsar", "t", admin.TableEqual, "")
	p.broker.Compact(p.topic("$DB.t"))
	p.broker.ReloadCompacted(p.topic("$DB.t"))
	p.expire()
	p.awaitCompactedCopy()

	p.child.Stop()
	p.command(0, "", "run --once") // it inspects every topic
	p.launch()
	if now := p.reach("pulsar", "t", admin.TableEqual, ""); now.Since != proof.Since || now.Reason != "" {
		t.Errorf("compaction has changed %+v to %+v", proof, now)
	}
	p.expect(0, "--strict", nil)
}

// I17: a table is equal only while a compacted reader gets its rows, also if the role cannot read policies.
func TestUncompactedPulsarMirrorEndsEqual(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for name, change := range map[string]func(*restricted){"admin_url": func(*restricted) {}, "no admin_url": (*restricted).removeAdminURL} {
		t.Run(name, func(t *testing.T) {
			p := newRestricted(t)
			p.allow()
			p.initialize("--mirror")
			p.addSinkKey(promptly)
			change(p)
			p.expectText(p.command(0, "", "check").stderr, compactNamespace, "!grant-permission", "!set-deduplication", "!topics create")
			p.launch()
			p.reach("pulsar", "t", admin.TableEqual, "may lose rows")
			p.awaitStatus(compactNamespace)
			p.expire()
			state := p.reach("pulsar", "t", admin.TableCannotConverge, "7 rows have no message")
			p.awaitStatus(p.db+".t", compactNamespace)
			p.broker.RunAdminScript(state.Fix)
			p.reach("pulsar", "t", admin.TableEqual, "")
			p.awaitCompactedCopy()
			p.expectText(p.command(0, "", "check").stderr, "!pulsar-admin")
		})
	}
}

func TestPulsarWithoutAutoCreation(t *testing.T) {
	testenv.FullOnly(t)
	p := newRestricted(t, "allowAutoTopicCreation=false")
	p.initialize("--mirror")
	p.addSinkKey(promptly)
	p.addSinkKey("transactions: {topic: " + p.topic("transactions") + "}")
	p.edit("batching:", "topics: {partitions: 2}\n          batching:")
	p.broker.RunAdminScript(p.command(1, "", "check").stderr)
	p.expectText(p.command(0, "", "check").stderr, "!pulsar-admin")

	// The namespace is compacted by now, so a new topic gets the subscription when it is first loaded.
	p.edit(p.topic("transactions"), p.topic("later"))
	p.addSinkKey("ddl_topic: " + p.topic("loaded"))
	p.broker.Admin(http.MethodPut, p.topic("loaded"), "")
	p.exec("CREATE TABLE added LIKE t")
	o := p.command(1, "", "check")
	p.expectText(o.stdout, "PULSAR_TOPIC_MISSING")
	p.expectText(o.stderr, "$DB.added", "!$DB.t", "!pulsar-admin namespaces")
	p.broker.RunAdminScript(o.stderr)
	p.expectText(p.command(0, "", "check").stderr, "!pulsar-admin")

	p.launch()
	p.exec("INSERT INTO added (id) VALUES (1)")
	p.reach("pulsar", "t", admin.TableEqual, "")
	p.reach("pulsar", "added", admin.TableEqual, "")
	p.expect(0, "--strict", nil)
	for _, topic := range []string{"transactions", "later", "loaded"} {
		p.expectText(p.broker.Admin(http.MethodGet, p.topic(topic+"/subscriptions"), ""), "!__compaction")
	}
}

func TestPulsarSinkKeepsPreparedTopicsAlive(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for name, hold := range map[string]string{"hold": "true", "no hold": "false"} {
		t.Run(name, func(t *testing.T) {
			p := newRestricted(t, "allowAutoTopicCreation=false", "brokerDeleteInactiveTopicsMaxInactiveDurationSeconds=3600", "brokerDeleteInactiveTopicsFrequencySeconds=1")
			p.exec("CREATE TABLE unused LIKE t")
			p.allow()
			p.initialize("--snapshot")
			p.edit("batching:", "hold: "+hold+"\n          batching:")
			o := p.command(1, "", "check")
			p.expectText(o.stdout, "binlogmq-deduplication-test does not exist", "binlogmq-marker-", "2 topics: "+p.topic("$DB.t"))
			for line := range strings.Lines(o.stderr) { // without the policies that would protect them
				if topic, ok := strings.CutPrefix(strings.TrimSpace(line), "pulsar-admin topics create "); ok {
					p.broker.Admin(http.MethodPut, topic, "")
				}
			}
			p.launch()
			p.await("the subscription", func() bool { return p.broker.Admin(http.MethodGet, p.topic("$DB.unused/subscriptions"), "") != "[]" })
			p.awaitCompactedCopy()
			if name == "no hold" {
				p.await("an empty backlog", func() bool {
					return strings.Contains(p.broker.Admin(http.MethodGet, p.topic("$DB.t/stats"), ""), `"msgBacklog":0`)
				})
			}
			p.child.Stop()

			p.broker.Admin(http.MethodPost, "namespaces/public/default/inactiveTopicPolicies",
				`{"deleteWhileInactive": true, "maxInactiveDurationSeconds": 1, "inactiveTopicDeleteMode": "delete_when_no_subscriptions"}`)
			p.broker.Admin(http.MethodPut, p.topic("control"), "")
			process.Eventually(t, "the deletion of an inactive topic", patience, func() bool {
				return !strings.Contains(p.broker.Admin(http.MethodGet, "persistent/public/default", ""), "/control")
			})
			p.expectText(p.command(0, "", "check").stderr, "!pulsar-admin")
			p.exec("INSERT INTO unused (id) VALUES (1)", "INSERT INTO t (id) VALUES (9)")
			p.expectText(p.command(0, "", "run --once").stderr, "published_rows=2", "!PULSAR_TOPIC_MISSING")
		})
	}
}
