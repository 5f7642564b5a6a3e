package check

import (
	"context"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/commit"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
)

// commits says when transactions are published, and what a failover can lose without binlogmq noticing.
func (k *inspection) commits(ctx context.Context) {
	const canLose = "a failover can lose transactions that were already published"
	if err := k.Diag.CheckCommitEvidence(k.sv); err != nil {
		k.failed(err)
		return
	}
	_, enabled := k.sv.SemiSync("enabled")
	point, _ := k.sv.SemiSync("wait_point")
	problem, remedy := k.sv.MissingEvidence()
	switch {
	case enabled != "ON":
		k.ok("the server does not wait for semi-synchronous replicas, so with asynchronous replication %s", canLose)
	case !k.sv.CommitsAfterReplicas():
		k.ok("the server commits before it waits for a semi-synchronous replica (%s is not AFTER_SYNC), so %s", point, canLose)
	case k.sv.AwaitsCommits():
		k.semiSync(ctx, canLose)
	case k.sv.WaitForCommit == source.WaitAuto:
		k.warn(remedy, "%s: transactions are published before they have committed, so %s", problem, canLose)
	default:
		k.ok("source.wait_for_commit is never: transactions are published before they have committed, so %s", canLose)
	}
}

func (k *inspection) semiSync(ctx context.Context, canLose string) {
	p, err := commit.Sample(ctx, k.s.Rows, k.sv.Commits())
	if err != nil {
		return // the next check reports a lost connection
	}
	if reason := k.unacknowledged(ctx); reason != "" {
		k.ok("%s, so %s", reason, canLose)
		return
	}
	if !p.SemiSync {
		k.ok("the server has fallen back to asynchronous replication, so until a replica catches up %s", canLose)
		return
	}
	name, value := k.sv.SemiSync("timeout")
	milliseconds, _ := strconv.ParseFloat(value, 64)
	const year = 365 * 24 * time.Hour // the largest values overflow a Duration
	timeout := time.Duration(min(milliseconds*float64(time.Millisecond), float64(year)))
	killed := ""
	if k.sv.MariaDB {
		killed = ", or a waiting session is killed"
	}
	k.ok("transactions are published after a semi-synchronous replica has acknowledged them; a failover loses none, "+
		"unless the server has waited %v for a replica (%s), or restarts as the primary%s", timeout, name, killed)
}

// unacknowledged returns why the destination may publish transactions that no replica has
// acknowledged, although this server commits after its replicas. It returns "" if there is no reason.
func (k *inspection) unacknowledged(ctx context.Context) string {
	replication, err := k.s.Replication(ctx, k.sv)
	if err != nil {
		return "the server's role is unknown"
	}
	if position.IsReplica(k.sv, replication.For(k.captured(k.sv))) {
		return "the server is a replica, which can apply transactions that its primary has not committed"
	}
	for _, setting := range []string{"wait_no_replica", "wait_no_slave"} {
		name, value := k.sv.SemiSync(setting)
		if value == "OFF" {
			return "the server does not wait while no semi-synchronous replica is connected (" + name + " is OFF)"
		}
	}
	if len(k.Servers.Addresses) == 1 {
		return ""
	}
	s, read, err := k.Servers.Connect(ctx)
	if err != nil {
		return "it is unknown which server the pipeline reads"
	}
	defer s.Close()
	if !read.Is(k.sv) {
		return "the pipeline reads " + s.Address + " instead of this primary"
	}
	return ""
}
