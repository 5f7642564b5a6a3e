package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

var errUnstable = errors.New("a transaction on the cursor topic is still open")

// cursorTopic names the single-partition topic that holds the cursor records.
func (s *Sink) cursorTopic() string {
	return "binlogmq." + s.o.Deployment + "." + s.o.Destination + "." + s.o.Sink + ".cursor"
}

func (s *Sink) isCursorTopic(name string) bool { return s.commits != nil && name == s.cursorTopic() }

// prepareCursorTopic creates the cursor topic if needed and validates it.
func (s *Sink) prepareCursorTopic(ctx context.Context) error {
	name := s.cursorTopic()
	t, err := s.topic(ctx, name)
	if err != nil {
		return err
	}
	if t.partitions != 1 {
		return stopError(errcode.KafkaCursorTopicInvalid, wire.PartitionID{Topic: name, Partition: 0}, fmt.Errorf("the cursor topic has %d partitions instead of 1", t.partitions),
			"if no sink has used the topic, delete it and let binlogmq create it")
	}
	conf, err := s.describeTopic(ctx, name, configCleanup)
	if policy, ok := conf[configCleanup]; err == nil && ok && !strings.Contains(policy, "compact") || strings.Contains(conf[configCleanup], "delete") {
		return stopError(errcode.KafkaCursorTopicInvalid, wire.PartitionID{Topic: name, Partition: 0}, fmt.Errorf("the cursor topic has cleanup.policy=%s, so retention would delete the cursor", policy),
			s.alterCommand(name, configCleanup+"=compact"))
	}
	return nil // without DescribeConfigs, the policy cannot be checked
}

// readCursor returns the last committed cursor record. If stable is set, an open
// transaction on the topic is an error.
func (s *Sink) readCursor(ctx context.Context, stable bool) (rec cursorRecord, found bool, err error) {
	name := s.cursorTopic()
	by, missing, err := s.leaders(ctx, map[string]int32{name: 1})
	if err != nil {
		return rec, false, err
	}
	if len(missing) > 0 {
		return rec, false, topicError(name, &Error{Code: wire.CodeUnknownTopic})
	}
	for addr := range by {
		err = s.atLeader(ctx, addr, func(c *wire.Conn) error {
			l := s.openLog(ctx, c, wire.PartitionID{Topic: name, Partition: 0})
			end, lso, err := wire.StableOffset(ctx, c, wire.PartitionID{Topic: name, Partition: 0})
			switch {
			case err != nil:
				return topicError(name, err)
			case stable && lso < end:
				return fmt.Errorf("%w: last stable offset %d, high watermark %d", errUnstable, lso, end)
			}
			start, err := l.Start()
			if err == nil {
				rec, found, err = searchCursor(l, start, lso)
			}
			if errors.Is(err, wire.ErrNotReadable) {
				return stopError(errcode.KafkaAccessDenied, wire.PartitionID{Topic: name, Partition: 0}, wire.ErrNotReadable, s.grantCommand(name, "Read", "Write"))
			}
			return err
		})
	}
	return rec, found, err
}
