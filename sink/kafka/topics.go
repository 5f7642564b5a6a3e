package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/segmentio/kafka-go/protocol/createtopics"
	"github.com/segmentio/kafka-go/protocol/describeconfigs"
	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// ErrNoTopic is wrapped by the error from Partitions if a topic is missing and
// topic creation is disabled.
var ErrNoTopic = errors.New("the topic does not exist")

// newTopicAttempts is how often a missing topic is asked for again, which takes up to
// a third of a second: brokers learn of new topics one after the other.
const newTopicAttempts = 6

// resourceTopic is the kind of a topic in DescribeConfigs.
const resourceTopic = 2

// Partitions implements sink.Sink.
func (s *Sink) Partitions(ctx context.Context, name string) (int32, error) {
	t, err := s.topic(ctx, name)
	if err != nil {
		return 0, err
	}
	return t.partitions, nil
}

// topic returns a topic's metadata, fetching it if necessary.
func (s *Sink) topic(ctx context.Context, name string) (*topic, error) {
	s.mu.Lock()
	t, closed := s.topics[name], s.closed
	s.mu.Unlock()
	if closed {
		return nil, wire.ErrClosed
	}
	if t != nil {
		return t, nil
	}
	if err := checkTopicName(name); err != nil {
		return nil, err
	}
	created := false
	var tries attempts
	defer s.reportWait(&tries, nil)
	for start := time.Now(); ; {
		t, err := s.learnTopic(ctx, name, &created)
		if errors.Is(err, ErrNoTopic) && tries.n < newTopicAttempts {
			err = temporary(err)
		}
		if err == nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			if known := s.topics[name]; known != nil { // another goroutine was first
				return known, nil
			}
			s.topics[name] = t
			s.warnIfCompacted(t)
			return t, nil
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("%w (last error: %w)", context.Cause(ctx), err)
		}
		var again *temporaryError
		if !errors.As(err, &again) || errors.Is(err, wire.ErrClosed) {
			return nil, err
		}
		if time.Since(start) >= s.o.slowAfter { // a short wait for a new topic is normal
			s.reportWait(&tries, err)
			s.logRetry("open topic "+name, tries.n, err)
		}
		if end := tries.wait(ctx); end != nil {
			return nil, fmt.Errorf("%w (last error: %w)", end, err)
		}
	}
}

// checkTopicName applies the broker's rule (org.apache.kafka.common.internals.Topic),
// so that a bad template shows at once.
func checkTopicName(name string) error {
	ok := len(name) > 0 && len(name) <= 249 && name != "." && name != ".."
	for i := 0; ok && i < len(name); i++ {
		c := name[i]
		ok = c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-'
	}
	if !ok {
		return errcode.KafkaTopicName.Errorf("kafka: invalid topic name %q: Kafka allows up to 249 characters from a-z A-Z 0-9 . _ -; fix: change the sink's topic template", name)
	}
	return nil
}

// temporaryError marks an error after which asking again makes sense.
type temporaryError struct{ error }

func (e *temporaryError) Unwrap() error { return e.error }

func temporary(err error) error { return &temporaryError{err} }

func (s *Sink) learnTopic(ctx context.Context, name string, created *bool) (*topic, error) {
	res, err := wire.Ask[*metadata.Response](ctx, s.admin, &metadata.Request{TopicNames: []string{name}})
	if err != nil {
		return nil, temporary(err)
	}
	i := slices.IndexFunc(res.Topics, func(t metadata.ResponseTopic) bool { return t.Name == name })
	if i < 0 {
		return nil, temporary(topicError(name, errors.New("missing from the broker's response")))
	}
	switch m := &res.Topics[i]; {
	case m.ErrorCode == wire.CodeUnknownTopic && *created:
		return nil, temporary(topicError(name, errors.New("created, but not yet known to all brokers")))
	case m.ErrorCode == wire.CodeUnknownTopic:
		if !s.o.Topics.Create {
			return nil, errcode.KafkaTopicMissing.Errorf("kafka: %w: %s; fix: set kafka.topics.create: true, or run %s",
				ErrNoTopic, name, s.command("kafka-topics.sh", "--create --topic "+name+" --partitions N --replication-factor R"))
		}
		if err := s.createTopic(ctx, res, name, s.trackedPartitions(name)); err != nil {
			return nil, err
		}
		*created = true
		return nil, temporary(topicError(name, errors.New("was just created")))
	case m.ErrorCode != wire.CodeNoError && m.ErrorCode != wire.CodeLeaderNotAvailable:
		err := s.topicCodeError(name, m.ErrorCode)
		if wire.Retriable(m.ErrorCode) {
			return nil, temporary(err)
		}
		return nil, err
	case len(m.Partitions) == 0:
		return nil, temporary(topicError(name, errors.New("no partitions yet")))
	default:
		t := &topic{name: name, partitions: int32(len(m.Partitions)), batchBytes: s.o.BatchBytes}
		if s.o.Delivery == AtLeastOnce {
			t.confirmed = make([]mark, t.partitions)
		}
		if s.sequences != nil {
			if err := s.trackTopic(ctx, t); err != nil {
				return nil, err
			}
		}
		conf, err := s.describeTopic(ctx, name, configMaxMessage, configCleanup)
		var code *Error
		if err != nil && !errors.As(err, &code) {
			return nil, temporary(err)
		}
		t.compacted = compacts(conf)
		// Without permission to read the limit, rely on the broker to reject
		// oversized messages.
		if n, err := strconv.Atoi(conf[configMaxMessage]); err == nil && n > 0 {
			t.limit = n
			t.batchBytes = min(t.batchBytes, n)
		}
		return t, nil
	}
}

// topicCodeError explains a topic's error code in a metadata response.
func (s *Sink) topicCodeError(name string, code int16) error {
	err := topicError(name, &Error{Code: code})
	if code == wire.CodeTopicNotAuthorized {
		return errcode.KafkaAccessDenied.Errorf("%w; fix: %s", err, s.grantCommand(name, "Write"))
	}
	return err
}

func (s *Sink) deletedTopicError(name string) error {
	return errcode.KafkaTopicDeleted.Errorf("%w: it was deleted while in use; fix: %s", topicError(name, &Error{Code: wire.CodeUnknownTopic}), s.deletedRemedy(name))
}

func (s *Sink) deletedRemedy(name string) string {
	switch {
	case s.isCursorTopic(name):
		return "compare the topics with the source, then " + resetRemedy
	case s.o.Topics.Recreate:
		return "wait for the sink to create it again"
	}
	return "set kafka.topics.recreate: true, or exclude its tables from the sink"
}

// explainPartitionError gives a code and a fix to an error of a partition in use.
func (s *Sink) explainPartitionError(topic string, err error) error {
	_, fromBroker := errors.AsType[*Error](err)
	switch {
	case errcode.Of(err) != "":
		return errcode.Of(err).Wrap(err) // moves the code to the front
	case wire.HasCode(err, wire.CodeUnknownTopic):
		return errcode.KafkaTopicDeleted.Errorf("%w: the topic was deleted, unless the partition is moving; fix: if this persists, %s", err, s.deletedRemedy(topic))
	case wire.HasCode(err, wire.CodeTopicNotAuthorized):
		return errcode.KafkaAccessDenied.Errorf("%w; fix: %s", err, s.grantCommand(topic, "Write"))
	case fromBroker || errors.Is(err, wire.ErrLogMoves):
		return errcode.KafkaProduceRejected.Errorf("%w; fix: if this persists, check the broker's log", err)
	}
	return errcode.KafkaUnreachable.Errorf("%w; fix: if this persists, check the broker and the network", err)
}

// trackedPartitions returns a topic's partition count in the saved state, or 0.
func (s *Sink) trackedPartitions(name string) int32 {
	if s.sequences != nil {
		if t := s.sequences.topic(name); t != nil {
			return int32(len(t.partitions))
		}
	}
	return 0
}

// trackTopic attaches the topic's sequenced state, which fixes its partition count.
func (s *Sink) trackTopic(ctx context.Context, t *topic) error {
	select {
	case <-s.ready:
	default:
		return topicError(t.name, errors.New("Restore must be called first"))
	}
	if t.state = s.sequences.topic(t.name); t.state == nil {
		partitions, err := s.initialPartitions(ctx, t.name, t.partitions)
		if err != nil {
			var stop *DeliveryError
			if errors.As(err, &stop) {
				return err
			}
			return temporary(err)
		}
		t.state = s.sequences.open(t.name, partitions)
		return nil
	}
	n := int32(len(t.state.partitions))
	switch {
	case t.partitions < n:
		return fewPartitions(t.name, n, int(t.partitions))
	case t.partitions > n:
		s.o.Logger.Warn("kafka: added partitions are not used yet",
			"topic", t.name, "partitions", t.partitions, "used", n, "hint", "restart gracefully to use them; keys will move between partitions")
		t.partitions = n
	}
	return nil
}

// describeTopic returns the topic's settings of these names, or all of them.
func (s *Sink) describeTopic(ctx context.Context, name string, settings ...string) (map[string]string, error) {
	res, err := wire.Ask[*describeconfigs.Response](ctx, s.admin, &describeconfigs.Request{
		Resources: []describeconfigs.RequestResource{{ResourceType: resourceTopic, ResourceName: name, ConfigNames: settings}},
	})
	if err != nil {
		return nil, err
	}
	conf := map[string]string{}
	for _, r := range res.Resources {
		if r.ErrorCode != wire.CodeNoError {
			return nil, topicError(name, fmt.Errorf("describe configs: %w", &Error{Code: r.ErrorCode, Message: r.ErrorMessage}))
		}
		for _, e := range r.ConfigEntries {
			conf[e.ConfigName] = e.ConfigValue
		}
	}
	return conf, nil
}

// createRequest asks to create a topic as configured. A nonzero partitions
// overrides the configured count.
func (s *Sink) createRequest(name string, partitions int32, validateOnly bool) *createtopics.Request {
	t := createtopics.RequestTopic{Name: name, NumPartitions: -1, ReplicationFactor: -1}
	if n := cmp.Or(partitions, s.o.Topics.Partitions); n > 0 {
		t.NumPartitions = n
	}
	if s.o.Topics.ReplicationFactor > 0 {
		t.ReplicationFactor = s.o.Topics.ReplicationFactor
	}
	configs := s.topicConfigs(name)
	if s.isCursorTopic(name) || name == markerTopic {
		t.NumPartitions, configs = 1, internalTopicConfigs(configs)
	}
	for k, v := range configs {
		t.Configs = append(t.Configs, createtopics.RequestConfig{Name: k, Value: v})
	}
	slices.SortFunc(t.Configs, func(a, b createtopics.RequestConfig) int {
		if a.Name < b.Name {
			return -1
		}
		return 1
	})
	return &createtopics.Request{
		Topics:       []createtopics.RequestTopic{t},
		TimeoutMs:    int32(s.o.RequestTimeout.Milliseconds()),
		ValidateOnly: validateOnly,
	}
}

// askController sends a request to the controller that res names, which brokers
// before KRaft want. (KRaft brokers name one of themselves and forward.)
func (s *Sink) askController(ctx context.Context, res *metadata.Response, req *createtopics.Request) (*createtopics.Response, error) {
	i := slices.IndexFunc(res.Brokers, func(b metadata.ResponseBroker) bool { return b.NodeID == res.ControllerID })
	if i < 0 {
		return nil, errors.New("kafka: the cluster has no active controller")
	}
	ctl := wire.NewClient(s.dial, []string{wire.BrokerAddr(res.Brokers[i])}, s.o.RequestTimeout)
	defer ctl.Close()
	return wire.Ask[*createtopics.Response](ctx, ctl, req)
}

// createTopic creates a topic. previous is its partition count if it existed before.
func (s *Sink) createTopic(ctx context.Context, meta *metadata.Response, name string, previous int32) error {
	res, err := s.askController(ctx, meta, s.createRequest(name, previous, false))
	if err != nil {
		return temporary(err)
	}
	if len(res.Topics) != 1 {
		return temporary(topicError(name, errors.New("create: missing from the broker's response")))
	}
	r := &res.Topics[0]
	switch {
	case r.ErrorCode == wire.CodeNoError && previous > 0:
		s.o.Logger.Warn("kafka: recreated a deleted topic", "topic", name, "partitions", previous, "hint", recreatedHint)
		return nil
	case r.ErrorCode == wire.CodeNoError:
		s.o.Logger.Info("kafka: topic created", "topic", name, "partitions", r.NumPartitions, "replication_factor", r.ReplicationFactor)
		return nil
	case r.ErrorCode == wire.CodeTopicExists:
		return nil
	}
	err = s.createError(name, r)
	if wire.Retriable(r.ErrorCode) || r.ErrorCode == wire.CodeNotController {
		return temporary(err)
	}
	return err
}

// collisionRemedy applies to a name that collides with an existing topic.
const collisionRemedy = "change the sink's topic template or exclude one of the two tables, because Kafka treats . and _ in topic names as equal"

func (s *Sink) createError(name string, r *createtopics.ResponseTopic) error {
	err := topicError(name, fmt.Errorf("create: %w", &Error{Code: r.ErrorCode, Message: r.ErrorMessage}))
	switch r.ErrorCode {
	case wire.CodeTopicNotAuthorized, wire.CodeClusterNotAuth:
		err = errcode.KafkaAccessDenied.Errorf("%w; fix: create the topic yourself, or run %s", err, s.grantCommand(name, "Create"))
	case 37, 38, 40, 44: // partitions, replication factor, configuration, policy
		err = fmt.Errorf("%w; fix: change the kafka.topics settings", err)
	case wire.CodeInvalidTopic: // the name was validated, so it collides
		err = errcode.KafkaTopicName.Errorf("%w; fix: %s", err, collisionRemedy)
	}
	return errcode.KafkaTopicCreate.Wrap(err)
}
