package pulsar

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
)

// dedupTestTopic is the topic, one per namespace, that receives test messages.
const dedupTestTopic = "binlogmq-deduplication-test"

// testDeduplication reports whether the broker deduplicates in a namespace.
// Sending test messages needs no admin permissions.
func (s *Sink) testDeduplication(ctx context.Context, back backend, namespace string) (bool, error) {
	topic, err := s.internalTopic(ctx, back.partitions, newTopicName(namespace, dedupTestTopic))
	if err != nil {
		return false, err
	}
	return retryDeduplicationTest(ctx, back, topic)
}

// retryDeduplicationTest retries while another connection holds the producer name,
// such as that of `check` or of the sink's heartbeats, and while the topic is unavailable.
func retryDeduplicationTest(ctx context.Context, back backend, topic string) (bool, error) {
	defer back.keepTestTopic(ctx, topic)
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	for wait := newBackoff(); ; {
		on, err := back.deduplicates(ctx, topic)
		if err == nil || !isFenced(err.Error()) && !isNotReady(err) || wait.Wait(ctx) != nil {
			return on, err
		}
	}
}

// requireDeduplication tests a namespace once. It fails if deduplication is off,
// unless the options accept that.
func (s *Sink) requireDeduplication(ctx context.Context, back backend, namespace string) error {
	if _, known := s.deduplication(namespace); known {
		return nil
	}
	s.checking.Lock()
	defer s.checking.Unlock()
	if _, known := s.deduplication(namespace); known {
		return nil
	}
	return s.updateDeduplication(ctx, back, namespace)
}

var errNoAdmin = errors.New("admin_url is not set")

// retestDeduplication repeats the test after the broker lost a producer's state,
// which also happens when deduplication is turned off.
func (s *Sink) retestDeduplication(ctx context.Context, back backend, namespace string) error {
	s.checking.Lock()
	defer s.checking.Unlock()
	return s.updateDeduplication(ctx, back, namespace)
}

// updateDeduplication runs the test and records the result. s.checking is held.
func (s *Sink) updateDeduplication(ctx context.Context, back backend, namespace string) error {
	on, err := s.testDeduplication(ctx, back, namespace)
	switch {
	case ctx.Err() != nil:
		err = ctx.Err()
	case on:
	case !*s.opt.RequireDeduplication:
		logonce.Warn(s.opt.Logger, "pulsar: no deduplication; delivering at least once", "namespace", namespace, "error", err, "hint", pulsarsetup.Deduplicate(namespace))
		err = nil
	case err != nil:
		err = explain("cannot test deduplication on topic "+newTopicName(namespace, dedupTestTopic).full, err, back.lastError())
	default:
		err = errcode.PulsarDeduplicationOff.Errorf("deduplication is off in namespace %s", namespace).
			WithFixf("run `%s`, or accept duplicates with require_deduplication: false", pulsarsetup.Deduplicate(namespace))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		delete(s.checked, namespace)
		return err
	}
	s.checked[namespace] = on
	return nil
}

func (s *Sink) deduplication(namespace string) (on, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	on, known = s.checked[namespace]
	return on, known
}

// reliesOnDeduplication reports whether delivery to a partition is exactly once.
func (s *Sink) reliesOnDeduplication(partition string) bool {
	on, _ := s.deduplication(namespaceOf(partition))
	return on || *s.opt.RequireDeduplication
}
