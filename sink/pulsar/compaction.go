package pulsar

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
)

// compactionThreshold is the bytes of new messages after which Topics.Compact compacts a partition.
const compactionThreshold = 64 << 20

// ownThreshold returns the topic's own compaction policy, or nil.
func (a *admin) ownThreshold(ctx context.Context, n topicName) (threshold *int64, err error) {
	if err = a.do(ctx, http.MethodGet, n.path()+"/compactionThreshold", nil, &threshold); isStatus(err, http.StatusNotFound) {
		err = nil
	}
	return threshold, err
}

// compacts reports whether a topic is compacted automatically, or will be once the sink uses it.
func (s *Sink) compacts(ctx context.Context, n topicName) (bool, error) {
	if needed, err := s.needsThreshold(ctx, n); err == nil && needed {
		return true, nil
	}
	return s.admin.compacts(ctx, n)
}

// needsThreshold reports whether Topics.Compact applies to a topic. That includes existing
// topics, because a crash may have followed their creation.
func (s *Sink) needsThreshold(ctx context.Context, n topicName) (bool, error) {
	if !s.opt.Topics.Compact {
		return false, nil
	}
	if own, err := s.admin.ownThreshold(ctx, n); err != nil || own != nil {
		return false, err
	}
	if !s.opt.Topics.Mirror {
		return true, nil
	}
	_, filled, err := s.content(ctx, n)
	return !filled, err
}

// enableCompaction implements Topics.Compact.
func (s *Sink) enableCompaction(ctx context.Context, n topicName) error {
	needed, err := s.needsThreshold(ctx, n)
	if err == nil && needed {
		err = s.admin.do(ctx, http.MethodPost, n.path()+"/compactionThreshold", compactionThreshold, nil)
	}
	if isDenied(err) || isStatus(err, http.StatusMethodNotAllowed) {
		logonce.Warn(s.opt.Logger, "pulsar: cannot enable compaction", "topic", n.full, "error", errcode.Line(err),
			"hint", fmt.Sprintf("it needs topic policies and a tenant admin role; or run pulsar-admin namespaces set-compaction-threshold --threshold %dM %s", compactionThreshold>>20, n.namespace))
		return nil
	}
	return err
}

// CompactCommand returns the command after which a topic keeps the last message of
// each key. It is "" if the topic does so already or does not exist, or if its policies
// cannot be read, as without AdminURL. It makes one attempt and creates nothing.
func (s *Sink) CompactCommand(ctx context.Context, topic string) (command string, err error) {
	name, err := parseTopic(topic)
	if err != nil || s.admin == nil {
		return "", err
	}
	if needed, err := s.needsThreshold(ctx, name); err == nil && needed && s.opt.Topics.Mirror {
		return "", nil // it is empty, and its first message enables compaction
	}
	command, err = s.admin.compactCommand(ctx, name)
	if isDenied(err) || isStatus(err, http.StatusNotFound) {
		return "", nil
	}
	return command, err
}

func (a *admin) compactCommand(ctx context.Context, n topicName) (string, error) {
	if exists, _, err := a.lookup(ctx, n); !exists {
		return "", err
	}
	if compacts, err := a.compacts(ctx, n); compacts || err != nil {
		return "", err
	}
	group, target := "topicPolicies", n.full
	r, err := a.retention(ctx, n)
	if isStatus(err, http.StatusMethodNotAllowed) { // topic policies are disabled
		group, target = "namespaces", n.namespace
		err = a.do(ctx, http.MethodGet, "namespaces/"+n.namespace+"/retention", nil, &r)
	}
	if err != nil || r.Minutes < 0 && r.MB < 0 {
		return "", err
	}
	return fmt.Sprintf("pulsar-admin %s set-compaction-threshold --threshold %dM %s", group, compactionThreshold>>20, shellQuote(target)), nil
}

func shellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
