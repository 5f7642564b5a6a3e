package pulsar

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// A topic got its policies before its first message, and each later run only checks them. So while
// no admin service answers, a topic in use keeps flowing, and that check is postponed. A new topic
// waits, because its partitions and its compaction cannot be corrected once it has messages.

const postponedRetry = 5 * time.Second

// flowsDespite reports whether err is an outage of the admin service, and the topic is in use.
func (s *Sink) flowsDespite(err error, name topicName) bool {
	if !isUnanswered(err) {
		return false
	}
	_, used := s.used.Load(name.full)
	return used
}

// postpone returns err, or nil if the check of a topic's policies that failed with it can wait.
func (s *Sink) postpone(name topicName, err error) error {
	if !s.flowsDespite(err, name) {
		return err
	}
	s.postponed.Store(name, true)
	logonce.Warn(s.opt.Logger, "pulsar: no admin service answers; new topics wait, and the others continue", "code", errcode.PulsarAdminFailed,
		"hint", "list several brokers in admin_url")
	return nil
}

// checkPostponed repeats the postponed checks until ctx ends.
func (s *Sink) checkPostponed(ctx context.Context) {
	for retry.Sleep(ctx, postponedRetry) == nil {
		for key := range s.postponed.Range {
			name := key.(topicName)
			s.postponed.Delete(name) // first, because settle may postpone it again
			err := s.enableCompaction(ctx, name)
			if t := s.keyless.find(name); err == nil && t != nil {
				err = s.settle(ctx, t, true)
			}
			if err != nil {
				s.postponed.Store(name, true)
				s.opt.Logger.Debug("pulsar: cannot check the topic's policies; retrying", "topic", name.full, "error", err)
			}
			if isUnanswered(err) {
				break
			}
		}
	}
}
