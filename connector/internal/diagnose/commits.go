package diagnose

import (
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// CheckCommitEvidence fails if the destination must wait for commits that the server cannot show.
func (d *Diagnoser) CheckCommitEvidence(sv *source.Server) error {
	problem, remedy := sv.MissingEvidence()
	if problem == "" || sv.WaitForCommit != source.WaitAlways {
		return nil
	}
	return d.Fatal(errcode.SourceCommitsHidden, "source.wait_for_commit is always, but "+problem, remedy+"; or set wait_for_commit: auto", nil)
}
