package pulsar

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// The names of topic policies in the admin API, and in pulsarsetup.KeylessProperty.
const (
	thresholdPolicy = "compactionThreshold"
	retentionPolicy = "retention"
)

var unlimited = retention{Minutes: -1, MB: -1}

// keepKeylessRows protects the rows of a table without a key, or reports that it cannot. A
// topic that is neither compacted nor meant to be is left to pulsar.hold.
func (s *Sink) keepKeylessRows(ctx context.Context, t *keylessTopic) (exists bool, err error) {
	compacted, exists, err := s.showsCompaction(ctx, t.name)
	concerned := compacted || s.opt.wantsCompaction()
	if err != nil || !exists || !concerned {
		return exists, err
	}
	if s.admin == nil {
		if compacted {
			return true, s.reportUnkept(ctx, t, "the topic is compacted")
		}
		logonce.Warn(s.opt.Logger, "pulsar: cannot see whether the topic of a table without a key keeps its messages", "topic", t.name.full,
			"hint", "set admin_url, and run binlogmq check")
		return true, nil
	}
	changed, err := s.admin.changedPolicies(ctx, t.name)
	if err == nil {
		err = s.exempt(ctx, t, changed)
	}
	switch {
	case isStatus(err, http.StatusNotFound):
		return false, nil
	case isUnanswered(err) && !compacted: // nothing discards its rows meanwhile
		return true, s.postpone(t.name, err)
	case !isPolicyRefused(err):
		return true, err
	case changed != "": // an administrator has run the commands
		return true, nil
	}
	return true, s.reportUnkept(ctx, t, "the sink may not set the topic's policies")
}

// isPolicyRefused reports that the role is no administrator, or that topic policies are disabled.
func isPolicyRefused(err error) bool {
	return isDenied(err) || isStatus(err, http.StatusMethodNotAllowed)
}

func (s *Sink) reportUnkept(ctx context.Context, t *keylessTopic, reason string) error {
	logonce.Warn(s.opt.Logger, "pulsar: topic may lose the rows of a table without a key", "topic", t.name.full, "reason", reason,
		"hint", "have an administrator run: "+strings.Join(pulsarsetup.KeepAllMessages(t.name.full), " && "))
	return s.recordUnkept(ctx, t, reason)
}

func (s *Sink) recordUnkept(ctx context.Context, t *keylessTopic, reason string) error {
	if s.opt.OnUnkept == nil {
		return nil
	}
	return s.opt.OnUnkept(ctx, t.published, reason)
}

// exempt gives a topic an unlimited retention, and then turns its compaction off. It keeps the
// policies that an operator has given the topic. changed has those that were changed before.
func (s *Sink) exempt(ctx context.Context, t *keylessTopic, changed string) error {
	a, n := s.admin, t.name
	threshold, err := a.ownThreshold(ctx, n)
	if err != nil {
		return err
	}
	if isOperatorsThreshold(threshold) {
		return s.reportUnkept(ctx, t, "the topic has a compaction threshold of its own")
	}
	kept, err := ownPolicy[retention](ctx, a, n, retentionPolicy)
	if err != nil {
		return err
	}
	setsThreshold := threshold == nil || *threshold > 0
	if kept == nil {
		changed = addPolicy(changed, retentionPolicy)
	}
	if setsThreshold {
		changed = addPolicy(changed, thresholdPolicy)
	}
	if kept == nil || setsThreshold { // first, so that a crash cannot hide a change
		err = a.do(ctx, http.MethodPut, n.path()+"/properties", map[string]string{pulsarsetup.KeylessProperty: changed}, nil)
	}
	if err == nil && kept == nil {
		err = setPolicy(ctx, a, n, retentionPolicy, &unlimited)
	}
	if err != nil {
		return err
	}
	untouched, complete, err := s.uncompactedPartitions(ctx, n)
	if err == nil && setsThreshold && !complete && !t.hadKeys {
		err = s.recordUnkept(ctx, t, "the topic has been compacted")
	}
	if err == nil && setsThreshold {
		err = setPolicy(ctx, a, n, thresholdPolicy, new(int64(0)))
	}
	if err != nil {
		return err
	}
	// The subscription would count against backlog quotas for good. It must stay where it has a compacted view.
	for _, where := range untouched {
		err := a.do(ctx, http.MethodDelete, partitionPath(where)+"/subscription/"+compactionSubscription, nil, nil)
		if err != nil && !isStatus(err, http.StatusNotFound) {
			return err
		}
	}
	return nil
}

func isOperatorsThreshold(own *int64) bool {
	return own != nil && *own > 0 && *own != compactionThreshold
}

func addPolicy(list, policy string) string {
	if strings.Contains(list, policy) {
		return list
	}
	return strings.TrimPrefix(list+"+"+policy, "+")
}

// uncompactedPartitions returns the partitions without a compacted view, and whether that is all of them.
func (s *Sink) uncompactedPartitions(ctx context.Context, n topicName) (names []string, all bool, _ error) {
	count, err := s.marker.client.ExistingPartitions(ctx, n.full)
	if err != nil {
		return nil, false, err
	}
	for _, where := range n.partitions(int32(count)) {
		compacted, err := s.wasCompacted(ctx, where)
		if err != nil {
			return nil, false, err
		}
		if !compacted {
			names = append(names, where)
		}
	}
	return names, len(names) == max(count, 1), nil
}

// resumeCompaction undoes what exempt or an administrator's commands have done, if anything.
func (s *Sink) resumeCompaction(ctx context.Context, n topicName) error {
	if s.admin == nil || s.threshold(n) == 0 {
		return nil
	}
	changed, err := s.admin.changedPolicies(ctx, n)
	if changed == "" {
		return unlessWithheld(err)
	}
	err = s.undoExemption(ctx, n, changed)
	if isPolicyRefused(err) {
		logonce.Warn(s.opt.Logger, "pulsar: topic keeps all messages, although its tables now have keys", "topic", n.full,
			"hint", "have an administrator run: "+strings.Join(pulsarsetup.ResumeCompaction(n.full), " && "))
		return nil
	}
	return err
}

func (s *Sink) undoExemption(ctx context.Context, n topicName, changed string) error {
	a := s.admin
	own, err := a.ownThreshold(ctx, n)
	if err == nil && own != nil && *own == 0 && strings.Contains(changed, thresholdPolicy) {
		var threshold *int64 // the namespace's
		if s.opt.Topics.Compact {
			threshold = new(int64(compactionThreshold))
		}
		err = setPolicy(ctx, a, n, thresholdPolicy, threshold)
	}
	if err != nil {
		return err
	}
	// The retention is all that keeps the rows until the broker has created its subscription.
	if compacts, err := a.compacts(ctx, n); !compacts {
		return err
	}
	shown, _, err := s.showsCompaction(ctx, n)
	if err == nil && !shown {
		err = fmt.Errorf("topic %s has no subscription %s yet", n.full, compactionSubscription)
	}
	if err == nil && strings.Contains(changed, retentionPolicy) {
		err = setPolicy[retention](ctx, a, n, retentionPolicy, nil)
	}
	if err != nil {
		return err
	}
	s.opt.Logger.Info("pulsar: topic is compacted again, because its tables have keys", "topic", n.full)
	return a.do(ctx, http.MethodDelete, n.path()+"/properties?key="+pulsarsetup.KeylessProperty, nil, nil)
}

// changedPolicies returns the value of pulsarsetup.KeylessProperty. It needs no admin role.
func (a *admin) changedPolicies(ctx context.Context, n topicName) (string, error) {
	var properties map[string]string
	err := a.get(ctx, n.path()+"/properties", &properties)
	return properties[pulsarsetup.KeylessProperty], err
}

// isExempted reports whether a topic is known to have the policies for a table without a key.
func (s *Sink) isExempted(ctx context.Context, n topicName) bool {
	if s.admin == nil {
		return false
	}
	changed, _ := s.admin.changedPolicies(ctx, n)
	return changed != ""
}

// ownPolicy returns a policy of the topic itself, or nil.
func ownPolicy[T any](ctx context.Context, a *admin, n topicName, policy string) (value *T, err error) {
	err = a.get(ctx, n.path()+"/"+policy, &value)
	if isStatus(err, http.StatusNotFound) {
		return nil, nil
	}
	return value, err
}

// setPolicy sets a topic's policy, or removes it if want is nil. It waits until the broker shows the
// change, because a broker bases the next change on what it shows, and would otherwise undo this one.
func setPolicy[T any](ctx context.Context, a *admin, n topicName, policy string, want *T) error {
	ctx, cancel := context.WithTimeout(ctx, a.http.Timeout)
	defer cancel()
	method, body := http.MethodDelete, any(nil)
	if want != nil {
		method, body = http.MethodPost, want
	}
	if err := a.do(ctx, method, n.path()+"/"+policy, body, nil); err != nil {
		return err
	}
	wait := retry.Backoff{Min: 10 * time.Millisecond, Max: time.Second}
	for {
		got, err := ownPolicy[T](ctx, a, n, policy)
		if err != nil || reflect.DeepEqual(got, want) {
			return err
		}
		if err := wait.Wait(ctx); err != nil {
			return fmt.Errorf("the broker has not applied the policy %s of topic %s: %w", policy, n.full, err)
		}
	}
}
