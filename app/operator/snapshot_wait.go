package operator

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	snapshotPollInterval = 250 * time.Millisecond

	// restartPatience is how long the process may be unreachable, as in a restart.
	restartPatience = time.Minute
)

// WaitSnapshot polls the running process until a request is canceled, or finished
// and acknowledged by its recipients. It passes each status to progress, if set.
func (o *Operator) WaitSnapshot(ctx context.Context, d *config.Destination, id string, progress func(*admin.Snapshot)) (admin.SnapshotResult, error) {
	var seen time.Time
	for {
		var status admin.Snapshot
		err := o.callProcess(ctx, d.Name, "/snapshot", nil, &status)
		i := slices.IndexFunc(status.Ended, func(r admin.SnapshotResult) bool { return r.ID == id })
		switch {
		case i >= 0 && (status.Ended[i].Canceled || status.Ended[i].Acknowledged):
			return status.Ended[i], nil
		case i >= 0 || slices.ContainsFunc(status.Queue, func(q admin.SnapshotOrder) bool { return q.ID == id }):
			if seen = time.Now(); progress != nil {
				progress(&status)
			}
		case time.Since(seen) < restartPatience:
		case err != nil:
			return admin.SnapshotResult{}, err
		default:
			return admin.SnapshotResult{}, errcode.CLINotFound.Errorf("pipeline %s has no snapshot %s", d.Name, id).WithFix("list them with: binlogmq snapshot status")
		}
		if err := retry.Sleep(ctx, snapshotPollInterval); err != nil {
			return admin.SnapshotResult{}, err
		}
	}
}
