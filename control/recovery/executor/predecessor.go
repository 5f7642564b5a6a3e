package executor

import (
	"context"
	"os"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// askPredecessor answers [recovery.Preceded]. patience is how long a lease may take to expire.
func (x *Executor) askPredecessor(ctx context.Context, facts *recovery.Facts, patience time.Duration) error {
	defer stuck.Wait(ctx).End()
	question, settings := recovery.Question{Kind: recovery.Preceded}, x.Settings()
	decided, err := state.LoadFirstStart(ctx, x.Store, x.Config.Name)
	if err == nil && decided == nil {
		facts.Predecessor, err = x.findPredecessor(ctx, facts, patience)
	}
	if err != nil {
		return err
	}
	facts.Answers[question] = nil
	if facts.Predecessor != nil {
		facts.Answers[question] = facts.Predecessor.Err()
	} else if decided == nil {
		facts.Answers[question] = requireEmptyFiles(settings)
	}
	return nil
}

// findPredecessor returns the one that ran last, or nil.
func (x *Executor) findPredecessor(ctx context.Context, facts *recovery.Facts, patience time.Duration) (last *recovery.Predecessor, err error) {
	settings, end := x.Settings(), *facts.End
	savedAt := func(p *recovery.Predecessor) time.Time { return p.Heirs[0].From.Record.SavedAt }
	err = x.VisitNeighbors(ctx, settings.Global, func(n *state.Neighbor) error {
		sameTarget := func(sink *config.Sink, s *state.Subscription) bool {
			return x.sameTarget(ctx, sink, s, n.Files[s.Name()])
		}
		if recovery.FindPredecessor(n, settings, end, sameTarget) == nil {
			return nil
		}
		if live, err := staysLeased(ctx, n, patience); live || err != nil {
			return err
		}
		if err := n.Load(ctx); err != nil {
			return err
		}
		found := recovery.FindPredecessor(n, settings, end, sameTarget)
		if found != nil && (last == nil || savedAt(found).After(savedAt(last))) {
			last = found
		}
		return nil
	})
	return last, err
}

// staysLeased waits, because the lease of a process that has just crashed still looks live.
func staysLeased(ctx context.Context, n *state.Neighbor, patience time.Duration) (bool, error) {
	for deadline := time.Now().Add(patience); ; {
		leased, err := n.Leased(ctx)
		if !leased || err != nil || !time.Now().Before(deadline) {
			return leased, err
		}
		if err := retry.Sleep(ctx, 500*time.Millisecond); err != nil {
			return false, err
		}
	}
}

// leaseExpiry returns a time within which the store ends the lease of a dead process.
func leaseExpiry(cfg *config.Config) time.Duration {
	switch m := cfg.Meta; {
	case m.MySQL != nil:
		return m.MySQL.LeaseTimeout.Value() + time.Second
	case m.ZooKeeper != nil:
		return m.ZooKeeper.SessionTimeout.Value() * 3 / 2 // a tick is at most half of it
	}
	return 0
}

// sameTarget reports whether s belongs to the file or cluster of a sink. path is that of s, if it is known.
// A broker that does not answer may be the same.
func (x *Executor) sameTarget(ctx context.Context, sink *config.Sink, s *state.Subscription, path string) bool {
	switch {
	case sink.File != nil && path == "":
		return hasLines(sink)
	case sink.File != nil:
		return path == state.OutputPath(sink)
	case s.State == nil || s.State.Claim.Cluster == "":
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, optionalTimeout)
	defer cancel()
	out, err := factory.NewSink(sink, factory.SinkEnv{Deployment: x.Settings().Global.Deployment, Destination: x.Config.Name, Logger: x.Log, Drivers: x.Drivers})
	if err != nil {
		return true
	}
	defer func() { _ = out.Close(context.WithoutCancel(ctx)) }() // it has published nothing
	broker := factory.Ownership(out)
	if broker == nil {
		return true
	}
	cluster, err := broker.Cluster(ctx)
	return err != nil || cluster.ID == s.State.Claim.Cluster
}

// requireEmptyFiles takes a file with lines as a sign of lost state, because a file has no identity marker.
func requireEmptyFiles(settings *recovery.Settings) error {
	for i := range settings.Sinks {
		if s := &settings.Sinks[i]; s.File != nil && hasLines(s) {
			return errcode.SinkStateLost.Errorf("the file %s of sink %s is not empty, but no position is saved in %s; starting here could skip changes",
				state.OutputPath(s), s.Name, factory.StateLocation(settings.Global)).
				WithFix("restore the state, or correct meta if it has moved; for a new pipeline, move the file away")
		}
	}
	return nil
}

// hasLines is false for standard output under any name, which may be redirected to a log.
func hasLines(s *config.Sink) bool {
	info, err := os.Stat(s.File.Path)
	if err != nil || s.File.Path == "-" {
		return false
	}
	stdout, _ := os.Stdout.Stat()
	return info.Mode().IsRegular() && info.Size() > 0 && !os.SameFile(info, stdout)
}
