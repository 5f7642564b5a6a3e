package pulsar

import (
	"context"
	"net/http"

	"github.com/binlogmq/binlogmq/internal/errcode"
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
	if s.opt.Topics.Compact {
		if own, err := s.admin.ownThreshold(ctx, n); err == nil && own == nil {
			return true, nil
		}
	}
	return s.admin.compacts(ctx, n)
}

// enableCompaction implements Topics.Compact. It also runs for existing topics, because
// a crash may have followed their creation.
func (s *Sink) enableCompaction(ctx context.Context, n topicName) error {
	if !s.opt.Topics.Compact {
		return nil
	}
	own, err := s.admin.ownThreshold(ctx, n)
	if err == nil && own == nil {
		err = s.admin.do(ctx, http.MethodPost, n.path()+"/compactionThreshold", compactionThreshold, nil)
	}
	if isDenied(err) || isStatus(err, http.StatusMethodNotAllowed) {
		s.opt.Logger.Warn("pulsar: cannot enable compaction", "topic", n.full, "error", errcode.Line(err),
			"hint", "it needs topic policies and a tenant admin role; or run pulsar-admin namespaces set-compaction-threshold")
		return nil
	}
	return err
}
