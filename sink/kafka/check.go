package kafka

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/segmentio/kafka-go/protocol/initproducerid"
	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/internal/findings"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

const (
	operationRead        = 3        // AclOperation.READ, a bit in authorized operations
	operationWrite       = 4        // AclOperation.WRITE
	operationsUnknown    = -1 << 31 // the broker does not say
	shortRetention       = 1 * time.Hour
	configMaxMessage     = "max.message.bytes"
	configMinISR         = "min.insync.replicas"
	configRetention      = "retention.ms"
	configRetentionBytes = "retention.bytes"
	configUnclean        = "unclean.leader.election.enable"
	configCleanup        = "cleanup.policy"
)

// Check implements sink.Sink. It inspects the brokers, the ACLs and the topics, and changes nothing.
func (s *Sink) Check(ctx context.Context, topics ...string) []sink.Finding {
	topics = slices.Clone(topics)
	slices.Sort(topics)
	topics = slices.Compact(topics)
	c := &checker{Sink: s, ctx: ctx}
	if !c.reachBrokers() || !c.leaders(topics) {
		return c.result()
	}
	c.producerID()
	if s.commits != nil {
		c.transactions()
		c.affectedVersion()
		topics = append(topics, s.o.cursorTopic())
	}
	var ask []string
	for _, name := range topics {
		if err := checkTopicName(name); err != nil {
			c.addError(sink.SeverityError, "topic "+name, err, "change the sink's topic template")
			continue
		}
		ask = append(ask, name)
	}
	if ask == nil {
		ask = []string{} // none; a null list would mean all
	}
	res, err := askMetadata(ctx, s.admin, ask)
	if err != nil {
		c.addError(sink.SeverityError, c.cluster(), errcode.KafkaUnreachable.Errorf("failed to read metadata: %w", err), "")
		return c.result()
	}
	slices.SortFunc(res.Topics, func(a, b metadata.ResponseTopic) int { return strings.Compare(a.Name, b.Name) })
	for i := range res.Topics {
		if ctx.Err() != nil {
			return append(c.result(), findings.Unchecked(c.cluster(), len(res.Topics)-i, ctx.Err()))
		}
		c.topic(res, &res.Topics[i])
	}
	c.markerTopic()
	return c.result()
}

func askMetadata(ctx context.Context, t *wire.Client, topics []string) (*metadata.Response, error) {
	return wire.Ask[*metadata.Response](ctx, t, &metadata.Request{TopicNames: topics, IncludeTopicAuthorizedOperations: true})
}

// describeOnce returns a topic's settings to a caller that does not retry, so any answer is progress.
func (s *Sink) describeOnce(ctx context.Context, name string, settings ...string) (map[string]string, error) {
	configs, err := s.topicAdmin.describe(ctx, name, settings...)
	if _, refused := errors.AsType[*wire.Error](err); refused || err == nil {
		silence.Progress(ctx)
	}
	return configs, err
}

type checker struct {
	*Sink
	ctx   context.Context
	found []sink.Finding
	level int16 // of metadata.version, the highest of the brokers; 0: not known
}

func (c *checker) add(severity finding.Severity, where, what, remedy string) {
	c.found = append(c.found, sink.Finding{Severity: severity, Message: what, Location: where, Fix: remedy})
}

func (c *checker) warn(where, what, remedy string) { c.add(sink.SeverityWarning, where, what, remedy) }

// addError records err. remedy applies unless err has its own fix.
func (c *checker) addError(severity finding.Severity, where string, err error, remedy string) {
	f := finding.FromError(severity, where, err)
	f.Fix = cmp.Or(f.Fix, remedy)
	c.found = append(c.found, f)
}

func (c *checker) fail(code errcode.Code, where, what, remedy string) {
	c.addError(sink.SeverityError, where, code.New(what).WithFix(remedy), "")
}

// result returns the findings, with one for each problem that topics share.
func (c *checker) result() []sink.Finding {
	return findings.Merge(c.found, "topic", func(where string) (string, bool) { return strings.CutPrefix(where, "topic ") })
}

func (c *checker) cluster() string { return "Kafka at " + strings.Join(c.o.Brokers, ",") }

// reachBrokers connects to every configured address. If none answers, a running process
// also tries those that it has learned, so that it can still reload.
func (c *checker) reachBrokers() (any bool) {
	type fault struct {
		addr string
		err  error
	}
	var faults []fault
	for i, addr := range slices.Concat(c.o.Brokers, c.brokers.Learned()) {
		if any && i >= len(c.o.Brokers) {
			break
		}
		conn, err := c.dial.Dial(c.ctx, addr)
		if err == nil {
			_, err = conn.Version(wire.ProduceKey, c.o.minProduceVersion(), wire.MaxProduceVersion)
			if err == nil && c.ready != nil {
				_, err = conn.Version(wire.FetchKey, wire.FetchVersion, wire.FetchVersion)
			}
			if err == nil {
				ctx, cancel := context.WithTimeout(c.ctx, c.o.RequestTimeout.Value())
				if level, e := conn.MetadataLevel(ctx); e == nil {
					c.level = max(c.level, level)
				}
				cancel()
			}
			conn.Close()
		}
		silence.Progress(c.ctx)
		if err != nil {
			faults = append(faults, fault{addr, err})
			continue
		}
		any = true
	}
	severity := sink.SeverityWarning
	if !any {
		severity = sink.SeverityError
	}
	for _, f := range faults {
		c.addError(severity, "broker "+f.addr, f.err, "start the broker, or correct kafka.brokers or kafka.tls")
	}
	return any
}

func (c *checker) producerID() {
	var err error
	var tries attempts
	for tries.n < 10 { // a fresh broker asks for patience
		var res *initproducerid.Response
		res, err = wire.Ask[*initproducerid.Response](c.ctx, c.admin, &initproducerid.Request{TransactionTimeoutMs: 60_000, ProducerID: -1, ProducerEpoch: -1})
		if err == nil && res.ErrorCode != wire.CodeNoError {
			err = &wire.Error{Code: res.ErrorCode}
			if !wire.Retriable(res.ErrorCode) {
				break
			}
		}
		if err == nil || tries.wait(c.ctx) != nil {
			break
		}
	}
	var code *wire.Error
	switch {
	case errors.As(err, &code) && code.Code == wire.CodeClusterNotAuth:
		c.addError(sink.SeverityError, c.cluster(), errcode.KafkaAccessDenied.Errorf("failed to get a producer ID: %w", err),
			c.commands.grantProducerID())
	case err != nil:
		c.addError(sink.SeverityError, c.cluster(), errcode.KafkaUnreachable.Errorf("failed to get a producer ID: %w", err), "")
	}
}

func (c *checker) topic(res *metadata.Response, t *metadata.ResponseTopic) {
	where := "topic " + t.Name
	switch t.ErrorCode {
	case wire.CodeNoError, wire.CodeLeaderNotAvailable:
	case wire.CodeUnknownTopic:
		c.missing(res, t.Name)
		return
	case wire.CodeTopicNotAuthorized:
		c.fail(errcode.KafkaAccessDenied, where, "no DESCRIBE permission", c.commands.grant(t.Name, "Write"))
		return
	default:
		c.add(sink.SeverityError, where, (&wire.Error{Code: t.ErrorCode}).Error(), "")
		return
	}
	if forbids(t, operationWrite) {
		c.fail(errcode.KafkaAccessDenied, where, "no WRITE permission", c.commands.grant(t.Name, "Write"))
	}
	if c.sequences != nil && forbids(t, operationRead) {
		c.warn(where, "no READ permission: crash recovery assumes that this sink is the only writer, and can lose changes or stop if it is not",
			c.commands.grant(t.Name, "Read"))
	}
	replicas, leaderless, behind := 0, 0, 0
	for _, p := range t.Partitions {
		if replicas == 0 || len(p.ReplicaNodes) < replicas {
			replicas = len(p.ReplicaNodes)
		}
		if p.LeaderID < 0 {
			leaderless++
		} else if len(p.IsrNodes) < len(p.ReplicaNodes) {
			behind++
		}
	}
	if leaderless > 0 {
		c.fail(errcode.KafkaReplicasUnavailable, where, fmt.Sprintf("%d of %d partitions have no leader", leaderless, len(t.Partitions)), "start the brokers that hold them")
	}
	if behind > 0 {
		c.warn(where, fmt.Sprintf("%d of %d partitions have replicas that are not in sync", behind, len(t.Partitions)), "start the missing brokers")
	}
	if want, key := c.o.Topics.PartitionsOf(t.Name); len(t.Partitions) < int(want) && !c.topicAdmin.isInternal(t.Name) {
		c.warn(where, fmt.Sprintf("the topic keeps its partition count of %d, although %s is %d", len(t.Partitions), key, want),
			"the setting applies only to new topics; publish to a new one, because adding partitions moves keys")
	}
	var addReplicas []string
	if replicas > 0 && replicas < safeReplicas {
		addReplicas = []string{c.replicate(res, t)}
	}
	c.settings(res, t.Name, replicas, addReplicas)
}

// unreplicated warns of too few replicas. With a single broker, nothing can be done about that.
func (c *checker) unreplicated(res *metadata.Response, where, what, remedy string) {
	c.warn(where, what, remedy)
	if len(res.Brokers) == 1 {
		c.found[len(c.found)-1].Brief = "one broker, so replication factor 1: a disk failure loses messages"
	}
}

// levelCapsMinISR is the metadata.version of Kafka 3.7. Since then, brokers lower
// min.insync.replicas to the number of replicas (KAFKA-15583).
const levelCapsMinISR = 19

// replicate returns the command that gives each of a topic's partitions enough replicas, its leader being the first of them.
func (c *checker) replicate(res *metadata.Response, t *metadata.ResponseTopic) string {
	type replicas struct {
		Topic     string  `json:"topic"`
		Partition int32   `json:"partition"`
		Replicas  []int32 `json:"replicas"`
	}
	plan := struct {
		Version    int        `json:"version"`
		Partitions []replicas `json:"partitions"`
	}{Version: 1}
	var brokers []int32
	for _, b := range res.Brokers {
		brokers = append(brokers, b.NodeID)
	}
	slices.Sort(brokers)
	for _, p := range t.Partitions {
		on := slices.Clone(p.ReplicaNodes)
		for i := range brokers { // each partition begins with another broker
			if b := brokers[(int(p.PartitionIndex)+i)%len(brokers)]; len(on) < safeReplicas {
				on = lists.AppendNew(on, b)
			}
		}
		plan.Partitions = append(plan.Partitions, replicas{t.Name, p.PartitionIndex, on})
	}
	if len(brokers) < safeReplicas {
		return fmt.Sprintf("the cluster has %d of the %d brokers required: add the others; binlogmq check then shows how to add replicas", len(brokers), safeReplicas)
	}
	text, _ := json.Marshal(plan) // of these types it cannot fail
	return "echo '" + string(text) + "' > replicas.json\n" + c.commands.line("kafka-reassign-partitions.sh", "--execute --reassignment-json-file replicas.json")
}

func (c *checker) missing(res *metadata.Response, name string) {
	where := "topic " + name
	if !*c.o.Topics.Create {
		c.fail(errcode.KafkaTopicMissing, where, "the topic does not exist, and the sink is not configured to create topics",
			c.create(res, name)+", or set kafka.topics.create: true")
		return
	}
	r, err := c.topicAdmin.request(c.ctx, res, name, 0, true)
	if err == nil {
		silence.Progress(c.ctx)
	}
	switch {
	case err != nil:
		c.addError(sink.SeverityWarning, where, fmt.Errorf("failed to check whether the topic can be created: %w", err), "")
	case r.ErrorCode == wire.CodeNoError:
		c.plannedTopic(res, where, r)
		if r.shortLag != "" {
			c.warn(where, r.shortLag+": "+shortLagRisk, shortLagFix)
		}
	case r.ErrorCode == wire.CodeInvalidTopic: // by hand it cannot be made either
		c.fail(errcode.KafkaTopicName, where, (&wire.Error{Code: r.ErrorCode, Message: r.ErrorMessage}).Error(), collisionRemedy)
	case r.ErrorCode != wire.CodeTopicExists:
		c.add(sink.SeverityError, where, c.topicAdmin.createError(name, r).Error(), c.create(res, name))
	}
}

// markerTopic warns if the marker topic is missing and cannot be created. The check of
// the sink's identity covers an existing one.
func (c *checker) markerTopic() {
	res, err := askMetadata(c.ctx, c.admin, []string{markerTopic})
	if err != nil || len(res.Topics) != 1 || res.Topics[0].ErrorCode != wire.CodeUnknownTopic {
		return
	}
	r, err := c.topicAdmin.request(c.ctx, res, markerTopic, 0, true)
	if err == nil && r.ErrorCode != wire.CodeNoError && r.ErrorCode != wire.CodeTopicExists {
		c.warn("topic "+markerTopic, "lost state will go unnoticed, because the topic cannot be created: "+(&wire.Error{Code: r.ErrorCode, Message: r.ErrorMessage}).Error(),
			c.create(res, markerTopic))
	}
}

// create returns the command that makes a topic by hand, as safe as the brokers allow.
func (c *checker) create(res *metadata.Response, name string) string {
	args := "--create --topic " + name + c.o.partitionsFlag(name)
	if c.topicAdmin.isInternal(name) {
		args = "--create --topic " + name + " --partitions 1 --config " + configCleanup + "=compact"
	}
	if len(res.Brokers) < safeReplicas {
		return c.commands.line("kafka-topics.sh", args+fmt.Sprintf(" --replication-factor %d", max(len(res.Brokers), 1)))
	}
	return c.commands.line("kafka-topics.sh", args+fmt.Sprintf(" --replication-factor %d --config %s=2", safeReplicas, configMinISR))
}

// plannedTopic warns of a topic that will have too few replicas, because the cluster or the configuration allows no more.
func (c *checker) plannedTopic(res *metadata.Response, where string, r creation) {
	replicas := int(max(r.asked.factor, r.ReplicationFactor)) // -1: not known
	remedy := fmt.Sprintf("set the sink's kafka.topics.replication_factor to %d", safeReplicas)
	if len(res.Brokers) < safeReplicas {
		remedy = fmt.Sprintf("run %d brokers (now %d), and leave kafka.topics.replication_factor unset", safeReplicas, len(res.Brokers))
	}
	loneBroker := replicas < 0 && len(res.Brokers) == 1
	if replicas == 1 || loneBroker {
		c.unreplicated(res, where, "the topic will be created with replication factor 1: one disk failure loses confirmed messages", remedy)
	}
	if replicas >= safeReplicas {
		remedy = "set min.insync.replicas: 2 in the sink's kafka.topics.configs"
	}
	if c.commits != nil {
		c.underReplicated(res, where, replicas, number(plannedConfigs(r.ResponseTopic), configMinISR, 0), remedy)
	}
}

// settings looks at a topic's settings. addReplicas has the step that gives it enough replicas, if it lacks some.
func (c *checker) settings(res *metadata.Response, name string, replicas int, addReplicas []string) {
	where := "topic " + name
	conf, err := c.describeOnce(c.ctx, name)
	minISR := number(conf, configMinISR, 0) // 0: not known
	// No min.insync.replicas suits two replicas: 1 can lose messages, and 2 stops with either broker.
	// So the advice is always a third replica, and the setting changes only once the brokers for it exist.
	steps := addReplicas
	awaitsBrokers := addReplicas != nil && len(res.Brokers) < safeReplicas
	if minISR != 2 && !awaitsBrokers {
		steps = append(steps, c.commands.alter(name, configMinISR+"=2"))
	}
	remedy := strings.Join(steps, "\n")
	if replicas == 1 {
		c.unreplicated(res, where, "the replication factor is 1: one disk failure loses confirmed messages", remedy)
	}
	if c.commits != nil {
		c.underReplicated(res, where, replicas, minISR, remedy)
		c.cursorPolicy(name, conf)
	}
	if err != nil {
		c.addError(sink.SeverityWarning, where, fmt.Errorf("the topic's settings cannot be read (%w): the size limit is unknown until the broker rejects a message", err),
			c.commands.grant(name, "DescribeConfigs"))
		return
	}
	alter := func(setting string) string { return c.commands.alter(name, setting) }
	switch n := minISR; {
	case n == 0:
	case int(n) > max(replicas, 1) && c.level < levelCapsMinISR:
		c.fail(errcode.KafkaReplicasUnavailable, where, fmt.Sprintf("min.insync.replicas is %d, but there are %d replicas: Kafka before 3.7 rejects every write", n, replicas), alter(fmt.Sprintf("%s=%d", configMinISR, max(replicas-1, 1))))
	case replicas > 1 && n == 1:
		c.warn(where, "min.insync.replicas is 1: a leader failure can lose confirmed messages", remedy)
	case replicas > 1 && int(n) >= replicas:
		c.warn(where, fmt.Sprintf("min.insync.replicas is %d of %d replicas: one broker down stops the sink", n, replicas), remedy)
	}
	if conf[configUnclean] == "true" {
		c.warn(where, "unclean leader election is on: confirmed messages can be lost when a broker dies", alter(configUnclean+"=false"))
	}
	deletes := strings.Contains(conf[configCleanup], "delete") && !c.topicAdmin.mirrors(name) // MirrorCommands ends that
	if ms := number(conf, configRetention, -1); deletes && ms >= 0 && time.Duration(ms)*time.Millisecond < shortRetention {
		c.warn(where, fmt.Sprintf("messages are deleted after %v (retention.ms)", time.Duration(ms)*time.Millisecond), alter(configRetention+"=604800000"))
	}
	if n := number(conf, configRetentionBytes, -1); deletes && n >= 0 {
		c.add(sink.SeverityInfo, where, fmt.Sprintf("a partition keeps its last %d bytes only (retention.bytes)", n), "")
	}
	if strings.Contains(conf[configCleanup], "compact") && !c.o.isCursorTopic(name) {
		c.add(sink.SeverityInfo, where, "the topic is compacted: the broker rejects messages without a key", "")
	}
	c.compactionLag(name, conf)
	if n := number(conf, configMaxMessage, defaults.KafkaBatchBytes); n < defaults.KafkaBatchBytes {
		c.warn(where, fmt.Sprintf("max.message.bytes is %d, less than Kafka's default: a larger row stops the sink", n), alter(configMaxMessage+"=1048588"))
	}
}
