package pulsar

import (
	"context"
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	// A replicator acknowledges even the messages that it need not send only once its producer
	// has connected, and the sink's Exclusive producer (I8: one writer) refuses that.
	remoteBacklog    = "the sink refuses replicators, so a cluster that replicates back builds an endless replication backlog"
	remoteBacklogFix = "replicate the sink's topics one way only; see docs/guide/pulsar.md#geo-replication"

	replicationFix = "let the sink read the topic's statistics at admin_url, or replicate one way; see docs/guide/pulsar.md#geo-replication"
)

// hasInboundReplicator reports whether another cluster's replicator is a producer of the partition.
func (s *partitionStats) hasInboundReplicator() bool {
	for _, cluster := range s.Replication {
		if cluster.InboundConnection != "" {
			return true
		}
	}
	return false
}

// onlyReplicators reports whether all producers of a partition are known to be replicators.
// They stay connected without sending anything, which would lock the sink out for good.
func (s *Sink) onlyReplicators(ctx context.Context, partition string) bool {
	stats, err := s.admin.stats(ctx, partition)
	if err != nil || len(stats.Publishers) > 0 || !stats.hasInboundReplicator() {
		return false
	}
	logonce.Warn(s.opt.Logger, "pulsar: fencing the replicators of other clusters", "namespace", namespaceOf(partition),
		"hint", remoteBacklog+"; "+remoteBacklogFix)
	return true
}

// checkProducers reads statistics, because a producer of its own would disturb a running sink.
// Another producer is no error: it may stop before the sink starts.
func (c *checker) checkProducers(ctx context.Context, name topicName, partitions int) {
	var others []string
	for _, where := range name.partitions(int32(partitions)) {
		stats, err := c.admin.stats(ctx, where)
		if isDenied(err) || unlessWithheld(err) != nil {
			c.warn(name.full, "could not check for other producers and replicators, which block the sink: "+errcode.Line(err), replicationFix)
			return
		}
		c.checkReplication(name.namespace, stats)
		for _, p := range stats.Publishers {
			if p.ProducerName != c.opt.producerName() {
				others = lists.AppendNew(others, p.ProducerName)
			}
		}
	}
	if len(others) > 0 {
		problem := fmt.Sprintf("another producer blocks the sink while it is connected: %q", strings.Join(others, ", "))
		c.warnOf(name.full, errcode.PulsarFenced.New(problem).WithFix("stop that producer, or publish to another topic"))
	}
}

// checkReplication warns once per namespace. It cannot rule out two-way replication,
// because a refused replicator leaves no trace in this cluster's statistics.
func (c *checker) checkReplication(namespace string, stats partitionStats) {
	warning := sink.Finding{Severity: sink.SeverityWarning, Location: namespace, Message: "geo-replication is on: " + remoteBacklog, Fix: remoteBacklogFix}
	if len(stats.Replication) > 0 {
		c.findings = lists.AppendNew(c.findings, warning)
	}
}
