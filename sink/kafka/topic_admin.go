package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/segmentio/kafka-go/protocol/createtopics"
	"github.com/segmentio/kafka-go/protocol/describeconfigs"
	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// collisionRemedy applies to a name that collides with an existing topic.
const collisionRemedy = "choose another name, for a table with a route {table: DATABASE.TABLE, topic: NAME}, because Kafka treats . and _ as equal"

// serverlessRemedy applies to INVALID_REQUEST for a compacted topic.
const serverlessRemedy = "MSK Serverless allows only 120 partitions of compacted topics; there, lower kafka.topics.partitions or raise the quota"

// topicAdmin describes and creates topics, and explains their errors. It is safe
// for concurrent use.
type topicAdmin struct {
	o        *Options
	conns    *wire.Pool
	admin    *wire.Client
	commands commands

	mu      sync.Mutex
	keepAll map[string]bool     // see Sink.KeepAllMessages
	keyless map[string][]string // tables, by topic; see Sink.SetKeyless
}

// codeError explains a topic's error code in a metadata response.
func (ta *topicAdmin) codeError(name string, code int16) error {
	err := topicError(name, &wire.Error{Code: code})
	if code == wire.CodeTopicNotAuthorized {
		return errcode.KafkaAccessDenied.Errorf("%w", err).WithFix(ta.commands.grant(name, "Write"))
	}
	return err
}

func (ta *topicAdmin) deletedError(name string) error {
	return errcode.KafkaTopicDeleted.Errorf("%w: it was deleted while in use", topicError(name, &wire.Error{Code: wire.CodeUnknownTopic})).
		WithFix(ta.deletedRemedy(name))
}

func (ta *topicAdmin) deletedRemedy(name string) string {
	switch {
	case ta.o.isCursorTopic(name):
		return "restart binlogmq, which then reports whether commits were lost"
	case ta.o.Topics.Recreate:
		return "wait for the sink to create it again"
	}
	return "set kafka.topics.recreate: true, or exclude its tables from the sink"
}

// explainPartitionError gives a code and a fix to an error of a partition in use.
func (ta *topicAdmin) explainPartitionError(topic string, err error) error {
	_, fromBroker := errors.AsType[*wire.Error](err)
	switch {
	case errcode.Of(err) != "":
		return errcode.Of(err).Wrap(err) // moves the code to the front
	case hasCode(err, wire.CodeUnknownTopic):
		return errcode.KafkaTopicDeleted.Errorf("%w: the topic was deleted, unless the partition is moving", err).WithFixf("if this persists, %s", ta.deletedRemedy(topic))
	case hasCode(err, wire.CodeTopicNotAuthorized):
		return errcode.KafkaAccessDenied.Errorf("%w", err).WithFix(ta.commands.grant(topic, "Write"))
	case fromBroker || errors.Is(err, wire.ErrLogMoves):
		return errcode.KafkaProduceRejected.Errorf("%w", err)
	}
	return errcode.KafkaUnreachable.Errorf("%w", err).WithFix("if this persists, check the broker and the network")
}

// describe returns the topic's settings of these names, or all of them.
func (ta *topicAdmin) describe(ctx context.Context, name string, settings ...string) (map[string]string, error) {
	all, err := ta.describeAll(ctx, []string{name}, settings)
	return all[name].configs, cmp.Or(err, all[name].err)
}

// description has a topic's settings, or the broker's reason for withholding them.
type description struct {
	configs map[string]string
	err     error
}

// describeAll is describe for many topics, in one request.
func (ta *topicAdmin) describeAll(ctx context.Context, names, settings []string) (map[string]description, error) {
	if len(names) == 0 {
		return nil, nil
	}
	request := new(describeconfigs.Request)
	for _, name := range names {
		request.Resources = append(request.Resources, describeconfigs.RequestResource{ResourceType: wire.ResourceTopic, ResourceName: name, ConfigNames: settings})
	}
	res, err := wire.Ask[*describeconfigs.Response](ctx, ta.admin, request)
	if err != nil {
		return nil, err
	}
	all := map[string]description{}
	for _, r := range res.Resources {
		d := description{configs: map[string]string{}}
		for _, e := range r.ConfigEntries {
			d.configs[e.ConfigName] = e.ConfigValue
		}
		if r.ErrorCode != wire.CodeNoError {
			d = description{err: topicError(r.ResourceName, fmt.Errorf("describe configs: %w", &wire.Error{Code: r.ErrorCode, Message: r.ErrorMessage}))}
		}
		all[r.ResourceName] = d
	}
	return all, nil
}

// creation is the controller's answer to a request for a topic.
type creation struct {
	*createtopics.ResponseTopic
	asked    replication
	shortLag string // why a mirror's topic gets less than mirrorLag, or ""
}

// plannedConfigs returns the settings that the controller gives a new topic.
func plannedConfigs(r *createtopics.ResponseTopic) map[string]string {
	configs := map[string]string{}
	for _, e := range r.Configs {
		configs[e.Name] = e.Value
	}
	return configs
}

// request asks the controller to create a topic as configured, or only to validate
// that. A nonzero partitions overrides the configured count.
func (ta *topicAdmin) request(ctx context.Context, meta *metadata.Response, name string, partitions int32, validateOnly bool) (r creation, err error) {
	configured := ta.configured(name)
	t := createtopics.RequestTopic{
		Name: name, NumPartitions: cmp.Or(partitions, configured.Partitions, -1), ReplicationFactor: cmp.Or(configured.ReplicationFactor, -1),
	}
	var candidates []map[string]string
	var capped bool
	if ta.isInternal(name) {
		t.NumPartitions, candidates = 1, internalTopicConfigs(ta.configs(name))
	} else if candidates, capped = ta.lagCandidates(ctx, meta, t); capped {
		r.shortLag = configMaxLag + " keeps " + configMinLag + " below a day"
	}
	r.asked, r.ResponseTopic, err = ta.chooseReplication(ctx, meta, t, candidates[len(candidates)-1])
	if err != nil || r.ResponseTopic != nil {
		return r, err
	}
	for i, configs := range candidates {
		t = r.asked.apply(t, configs)
		if r.ResponseTopic, err = ta.askController(ctx, meta, t, validateOnly); err != nil || !refusesSettings(r.ErrorCode) {
			break
		}
		if i+1 < len(candidates) && candidates[i+1][configMinLag] != configs[configMinLag] {
			r.shortLag = "the broker refuses " + configMinLag + " (" + (&wire.Error{Code: r.ErrorCode, Message: r.ErrorMessage}).Error() + ")"
		}
	}
	askedForLag := slices.ContainsFunc(t.Configs, func(c createtopics.RequestConfig) bool { return c.Name == configMinLag })
	if err == nil && ta.o.Mirror && askedForLag && len(r.Configs) > 0 && plannedConfigs(r.ResponseTopic)[configMinLag] == "" {
		r.shortLag = lagUnsupported
	}
	return r, err
}

// refusesSettings reports whether a topic with fewer settings may be accepted.
func refusesSettings(code int16) bool {
	return code == wire.CodeInvalidConfig || code == wire.CodePolicyViolation || code == wire.CodeInvalidRequest
}

func (ta *topicAdmin) isInternal(name string) bool {
	return ta.o.isCursorTopic(name) || name == markerTopic
}

// configured returns what the file sets for a topic. Groups do not apply to the internal
// topics, because a pattern such as * is not meant for them.
func (ta *topicAdmin) configured(name string) config.KafkaTopics {
	if ta.isInternal(name) {
		return ta.o.Topics
	}
	return ta.o.Topics.For(name)
}

// askController sends a request for one topic to the controller that meta names.
// Brokers with ZooKeeper require that; KRaft brokers name one of themselves and forward.
func (ta *topicAdmin) askController(ctx context.Context, meta *metadata.Response, t createtopics.RequestTopic, validateOnly bool) (r *createtopics.ResponseTopic, err error) {
	i := slices.IndexFunc(meta.Brokers, func(b metadata.ResponseBroker) bool { return b.NodeID == meta.ControllerID })
	if i < 0 {
		return nil, errors.New("kafka: the cluster has no active controller")
	}
	addr := wire.BrokerAddr(meta.Brokers[i])
	err = ta.conns.With(ctx, addr, func(c *wire.Conn) error {
		res, err := c.RoundTrip(ctx, &createtopics.Request{
			Topics: []createtopics.RequestTopic{t}, TimeoutMs: int32(ta.o.RequestTimeout.Value().Milliseconds()), ValidateOnly: validateOnly,
		})
		if err != nil {
			return errcode.KafkaUnreachable.Wrap(fmt.Errorf("kafka: broker %s: %w", addr, err))
		}
		topics := res.(*createtopics.Response).Topics
		if len(topics) != 1 {
			return topicError(t.Name, errors.New("create: missing from the broker's response"))
		}
		r = &topics[0]
		return nil
	})
	return r, err
}

// create creates a topic. previous is its partition count if it existed before.
func (ta *topicAdmin) create(ctx context.Context, meta *metadata.Response, name string, previous int32) error {
	r, err := ta.request(ctx, meta, name, previous, false)
	if err != nil {
		return temporary(err)
	}
	if r.ErrorCode == wire.CodeNoError && r.shortLag != "" {
		ta.o.Logger.Warn("kafka: topic keeps deletes for less than a day", "topic", name, "reason", r.shortLag, "hint", shortLagRisk)
	}
	switch {
	case r.ErrorCode == wire.CodeNoError && previous > 0:
		ta.o.Logger.Warn("kafka: recreated a deleted topic", "topic", name, "partitions", previous, "hint", recreatedHint)
		ta.o.reportRecreated(name)
		return nil
	case r.ErrorCode == wire.CodeNoError:
		ta.o.Logger.Info("kafka: topic created", "topic", name, "partitions", r.NumPartitions, "replication_factor", r.ReplicationFactor)
		return nil
	case r.ErrorCode == wire.CodeTopicExists:
		return nil
	}
	err = ta.createError(name, r)
	if wire.Retriable(r.ErrorCode) || r.ErrorCode == wire.CodeNotController {
		return temporary(err)
	}
	return err
}

func (ta *topicAdmin) createError(name string, r creation) error {
	refused := &wire.Error{Code: r.ErrorCode, Message: r.ErrorMessage}
	err := topicError(name, fmt.Errorf("create: %w", refused))
	switch r.ErrorCode {
	case wire.CodeTopicNotAuthorized, wire.CodeClusterNotAuth:
		err = errcode.KafkaAccessDenied.Errorf("%w", err).WithFixf("%s, or create the topic yourself", ta.commands.grant(name, "Create"))
	case wire.CodeInvalidPartitions, wire.CodeInvalidReplicas, wire.CodeInvalidConfig, wire.CodePolicyViolation:
		err = errcode.Errorf("%w", err).WithFix("change the kafka.topics settings")
	case wire.CodeInvalidRequest:
		if ta.isInternal(name) || compacts(ta.configs(name)) {
			err = errcode.Errorf("%w", err).WithFix(serverlessRemedy)
		}
	case wire.CodeInvalidTopic: // the name was validated, so it collides, and no retry can help
		return stopError(errcode.KafkaTopicName, wire.PartitionID{}, fmt.Errorf("cannot create %s: %w", name, refused), collisionRemedy)
	}
	return errcode.KafkaTopicCreate.Wrap(err)
}
