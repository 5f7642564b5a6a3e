//go:build integration

package verify

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// followLossRecord requires the record of lost messages, and runs its command.
func (p *pipeline) followLossRecord(sink string) {
	p.t.Helper()
	const flags = "--repair --delete-extra --strict"
	record := p.awaitDrift(sink, "t messages_lost").Drift[0]
	p.expectText(record.Fix, "binlogmq verify", flags)
	p.expectText(record.Detail, "sink rewind", "duplicates")
	p.run(0, "", "--sink "+sink+" --tables $DB.t "+flags+" --yes")
	p.awaitDrift(sink)
	p.expect(0, "--strict --sink "+sink, nil)
}

// I17: a start notices the loss although the table has no further change, and one command repairs it.
// A new topic stands in for a truncated one, which needs a broker of its own.
func TestChangeLogThatLostMessages(t *testing.T) {
	t.Parallel()
	broker := testenv.Kafka(t)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), eightRows...)
	sink := p.kafka("s", "sequenced", "codec: flat")
	p.start("snapshot", sink)
	p.child.Stop()
	topic := p.expand("$DB.s.t")
	if _, err := broker.Admin().DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	broker.CreateTopic(topic, 2)
	p.start("snapshot", sink)
	p.followLossRecord("s")
}

// createFragileTopics puts topics on the brokers 1 and 2, either of which may lead alone, and with what it has.
func createFragileTopics(t *testing.T, broker *testenv.KafkaCluster, cleanupByTopic map[string]string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Bootstrap...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	request := kmsg.NewPtrCreateTopicsRequest()
	for topic, cleanup := range cleanupByTopic {
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}},
			Configs: []kmsg.CreateTopicsRequestTopicConfig{
				{Name: "cleanup.policy", Value: new(cleanup)},
				{Name: "min.insync.replicas", Value: new("1")},
				{Name: "unclean.leader.election.enable", Value: new("true")},
			},
		})
	}
	response, err := request.RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	for _, topic := range response.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			t.Fatalf("%s: %v", topic.Topic, err)
		}
	}
}

// I17: after an unclean election, no sink of any mode is healthy and silent, and mirrors need nobody.
func TestUncleanElection(t *testing.T) {
	testenv.FullOnly(t)
	for _, table := range []string{"quiet", "written"} {
		t.Run(table, func(t *testing.T) {
			t.Parallel()
			broker := testenv.NewKafka(t, 3)
			p := newPipeline(t, testenv.MySQL(t, "mysql"), eightRows...)
			var sinks []string
			cleanup := map[string]string{}
			add := func(name, delivery, policy, settings string) {
				sinks = append(sinks, fmt.Sprintf(`{name: %[1]s, topic: "%[1]s.{table}", kafka: {brokers: %[2]q, delivery: %[3]s}, %[4]s}`, name, broker.Bootstrap[2], delivery, settings))
				cleanup[name+".t"] = policy
			}
			add("s", "sequenced", "delete", "codec: flat")
			add("x", "transactional", "delete", "codec: flat")
			add("a", "at_least_once", "delete", "codec: flat")
			add("sm", "sequenced", "compact", eagerMirror)
			add("xm", "transactional", "compact", eagerMirror)
			createFragileTopics(t, broker, cleanup)
			p.start("snapshot", sinks...)

			broker.Kill(2)
			p.exec("UPDATE t SET v=7", "DELETE FROM t WHERE id=3")
			p.catchUp(len(sinks))
			broker.Kill(1)
			broker.Restart(2)
			p.child.Await("the unclean election", patience, func(*admin.Report) bool {
				topics, err := broker.Admin().ListTopics(t.Context())
				for topic := range cleanup {
					if err != nil || topics[topic].Partitions[0].Leader != 2 {
						return false
					}
				}
				return true
			})
			broker.Restart(1)
			if table == "written" {
				p.exec("UPDATE t SET v=8 WHERE id=1")
				p.catchUp(len(sinks))
			}

			p.awaitDrift("a", "t messages_lost")
			p.followLossRecord("s")
			p.followLossRecord("x")
			for _, mirror := range []string{"sm", "xm"} {
				logged := regexp.MustCompile(`\bsink\W+` + mirror + `\b.*messages_lost`)
				p.child.Await("the record of sink "+mirror, patience, func(*admin.Report) bool { return logged.MatchString(p.child.Log()) })
				p.awaitDrift(mirror)
				p.expect(0, "--strict --sink "+mirror, nil)
			}
		})
	}
}
