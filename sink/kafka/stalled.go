package kafka

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// A leader keeps a batch above its high watermark until all in-sync replicas have it. Without a
// quorum of controllers, the in-sync set cannot shrink, so that can last for hours.
//
// For example, a run sends messages 100 to 103 while the followers are frozen, and is killed. The
// next run reads only below the high watermark, counts 100 messages, and sends 100 to 109 as one
// batch. The leader expects 104, and answers "out of order".
//
// Neither count is safe yet. The four messages are stored if the followers return, and lost if one
// of them is elected. So whatever depends on the count waits, without a deadline. A lane keeps
// searching and resending, and the other readers first call awaitReplicas.

// noteStall finds out whether replication explains the lane's disagreement with its broker.
// watermark is that of the current search. It makes no request unless there is a disagreement.
func (l *lane) noteStall(ctx context.Context, c *wire.Conn, watermark int64) error {
	l.ses.mu.Lock()
	// On a partition with other producers, some batch is nearly always unreplicated, but the watermark moves.
	suspected := !l.seq.since.IsZero() && watermark == l.seq.watermark
	l.seq.watermark = watermark
	l.ses.mu.Unlock()

	stalled := false
	if suspected {
		logEnds, err := c.LogEnds(ctx, []wire.PartitionID{l.id()})
		if err != nil {
			return err
		}
		stalled = logEnds[0] > watermark
	}
	l.ses.mu.Lock()
	defer l.ses.mu.Unlock()
	if l.seq.stalled || stalled { // disagreeAfter counts from the end of the stall
		l.seq.since = time.Now()
	}
	l.seq.stalled = stalled
	return nil
}

// awaitReplicas is wire.Conn.AwaitReplicas for the partitions that leaders returned.
func (la *logAccess) awaitReplicas(ctx context.Context, byLeader map[string][]wire.PartitionID) error {
	for addr, all := range byLeader {
		for ids := range slices.Chunk(all, searchAtOnce) {
			if err := la.conns.With(ctx, addr, func(c *wire.Conn) error { return c.AwaitReplicas(ctx, ids) }); err != nil {
				return err
			}
		}
	}
	return nil
}
