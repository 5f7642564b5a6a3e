package connector

import (
	"context"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// detectSilentEviction handles MySQL 5.6, which gives no reason when it evicts
// a replica. Each dump connection tries to take a user lock named after its
// identity. If another connection holds it after our stream ended, that
// connection evicted us.
func (r *reader) detectSilentEviction(ctx context.Context, s *source.Session, sv *source.Server) error {
	if sv.MariaDB || sv.Dialect().Version >= 50700 {
		return nil
	}
	locked, err := s.Query(ctx, "SELECT GET_LOCK('binlogmq-"+r.id.UUID+"', 0)")
	if err == nil && r.streamEnded && locked.Rows() > 0 && locked.Text(0, 0) == "0" {
		return r.countEviction(nil)
	}
	return err
}

// countEviction fails at the third eviction in ten minutes. A single eviction
// can be an overlapping restart.
func (r *reader) countEviction(cause error) error {
	now := time.Now()
	r.evictions = append(r.evictions, now)
	for now.Sub(r.evictions[0]) > 10*time.Minute {
		r.evictions = r.evictions[1:]
	}
	if len(r.evictions) < 3 {
		return nil
	}
	return r.c.diag.Fatal(errcode.SourceServerIDConflict,
		fmt.Sprintf("another replica uses our server ID %d or UUID %s; the source closed the stream %d times", r.id.ServerID, r.id.UUID, len(r.evictions)),
		"stop the other process, or "+dump.ServerIDRemedy, cause)
}
