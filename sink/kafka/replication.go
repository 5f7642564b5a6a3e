package kafka

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/segmentio/kafka-go/protocol/createtopics"
	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// safeReplicas is the replication factor with which one broker may end without loss or a stop.
const safeReplicas = 3

// replication is what a request for a topic says about its replicas.
type replication struct {
	factor    int16 // -1: the broker's default
	twoInSync bool  // min.insync.replicas=2
}

// apply returns t with this replication and these settings.
func (r replication) apply(t createtopics.RequestTopic, configs map[string]string) createtopics.RequestTopic {
	t.ReplicationFactor = r.factor
	t.Configs = nil
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		t.Configs = append(t.Configs, createtopics.RequestConfig{Name: key, Value: configs[key]})
	}
	if r.twoInSync {
		t.Configs = append(t.Configs, createtopics.RequestConfig{Name: configMinISR, Value: "2"})
	}
	return t
}

// chooseReplication returns the safest replication that the controller accepts in a dry run.
// configs has the settings that the topic cannot do without. If a dry run fails for
// a reason other than its settings, failed is that answer.
func (ta *topicAdmin) chooseReplication(ctx context.Context, meta *metadata.Response, t createtopics.RequestTopic,
	configs map[string]string) (_ replication, failed *createtopics.ResponseTopic, _ error) {
	configured := replication{factor: t.ReplicationFactor}
	wantsFewer := configured.factor > 0 && configured.factor < safeReplicas
	if wantsFewer {
		return configured, nil, nil
	}
	planned, err := ta.askController(ctx, meta, configured.apply(t, configs), true)
	if err != nil {
		return configured, nil, err
	}
	if planned.ErrorCode != wire.CodeNoError && !refusesSettings(planned.ErrorCode) {
		return configured, planned, nil
	}
	brokers := sync.OnceValues(func() (int, error) { return ta.countBrokers(ctx) })
	for _, safer := range saferReplications(configured.factor, configs, planned) {
		r, err := ta.askController(ctx, meta, safer.apply(t, configs), true)
		switch {
		case err != nil:
			return configured, nil, err
		case r.ErrorCode == wire.CodeNoError:
			return safer, nil, nil
		case refusesSettings(r.ErrorCode):
			continue
		case r.ErrorCode != wire.CodeInvalidReplicas:
			return configured, r, nil
		}
		// The topic would keep a lower factor for good, so it waits if the brokers are only down.
		n, err := brokers()
		if err == nil && n >= int(safer.factor) {
			// It does not wrap the broker's error, which callers take for a permanent one.
			err = errcode.KafkaReplicasUnavailable.Errorf("kafka: topic %s cannot get all its replicas yet (%v)", t.Name, &wire.Error{Code: r.ErrorCode, Message: r.ErrorMessage}).
				WithFix("start the missing brokers, or set kafka.topics.replication_factor")
		}
		if err != nil {
			return configured, nil, err
		}
	}
	return configured, nil, nil
}

// countBrokers returns how many brokers the cluster is known to have. Metadata lists only the
// running ones, but the marker topic's replicas also name others.
func (ta *topicAdmin) countBrokers(ctx context.Context) (int, error) {
	meta, err := fetchMetadata(ctx, ta.admin, markerTopic)
	if err != nil {
		return 0, err
	}
	ids := map[int32]bool{}
	for _, b := range meta.Brokers {
		ids[b.NodeID] = true
	}
	for _, t := range meta.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.ReplicaNodes {
				ids[id] = true
			}
		}
	}
	return len(ids), nil
}

// saferReplications returns what to try instead of the configured replication, the best first.
// planned is the answer to a dry run. Without DescribeConfigs, it hides the broker's defaults,
// which then count as one replica.
//
// Three replicas come first however many brokers are running, because a KRaft controller
// also counts those that are down. With ZooKeeper, or during a broker's shutdown, it refuses.
func saferReplications(factor int16, configs map[string]string, planned *createtopics.ResponseTopic) (safer []replication) {
	replicas := factor
	if planned.ErrorCode == wire.CodeNoError {
		replicas = max(factor, planned.ReplicationFactor)
	}
	needsMinISR := configs[configMinISR] == "" && number(plannedConfigs(planned), configMinISR, 1) < 2
	switch {
	case replicas >= safeReplicas && needsMinISR:
		safer = append(safer, replication{factor: factor, twoInSync: true})
	case replicas <= 1:
		if needsMinISR {
			safer = append(safer, replication{factor: safeReplicas, twoInSync: true})
		}
		safer = append(safer, replication{factor: safeReplicas}, replication{factor: 2})
	}
	return safer
}
