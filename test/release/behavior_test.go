//go:build integration

package release

import (
	"slices"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/internal/testenv"
	"github.com/binlogmq/binlogmq/test/process"
)

// part is an independent part of the scenario.
type part struct {
	name    string
	since   string // the first release that can run it
	run     func(*trial)
	resumes bool // it starts with trial.earlier, and resumes that state with trial.binary
}

// releases returns the commits to compare with. State from each release must resume, in both tiers.
func (p part) releases(t *testing.T) []string {
	if p.resumes {
		return releasesSince(t, p.since)
	}
	return comparedSince(t, p.since)
}

// trial is one run of a part.
type trial struct {
	*workspace
	binary, earlier string
	commit          string // of the binary; empty for the current one
	seen            observations
}

// since reports whether the binary has the features of a release.
func (tr *trial) since(commit string) bool {
	return tr.commit == "" || slices.Contains(releasesSince(tr.t, commit), tr.commit)
}

// TestBehavior compares what each release and the current binary do with the same input.
func TestBehavior(t *testing.T) {
	// A private server, because other tests write events that stop old releases.
	db := testenv.NewMySQL(t, "mysql")
	sample := writeSample(newWorkspace(t, db))
	parts := []part{
		{name: "messages", since: release01, run: sample.observeMessages},
		{name: "tail", since: release02, run: sample.observeTail},
		{name: "filters", since: release02, run: observeFilters},
		{name: "resumed-filters", since: release02, run: observeResumedFilters, resumes: true},
		{name: "repair", since: release02, run: observeRepair},
		{name: "auto-repair", since: release03, run: observeAutoRepair},
		{name: "commands", since: release01, run: observeCommands},
		{name: "files", since: release02, run: observeFiles},
	}
	listed := loadDifferences(t, parts)
	for _, p := range parts {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			released, current := p.observe(t, db)
			if t.Failed() {
				return
			}
			for _, commit := range p.releases(t) {
				requireListed(t, commit, compare(released[commit], current[commit]), listed[p.name])
			}
		})
	}
}

// observe runs all trials concurrently. It returns the observations to compare, by release.
func (p part) observe(t *testing.T, db *testenv.Server) (released, current map[string]observations) {
	var trials sync.WaitGroup
	defer trials.Wait()
	start := func(name string, tr trial) observations {
		tr.seen = observations{}
		trials.Go(func() {
			t.Run(name, func(t *testing.T) {
				tr.workspace = newWorkspace(t, db)
				p.run(&tr)
			})
		})
		return tr.seen
	}
	released, current = map[string]observations{}, map[string]observations{}
	var seen observations
	for _, commit := range p.releases(t) {
		binary := checkout(t, commit).binary
		if p.resumes {
			seen = start("current-after-"+commit, trial{binary: process.Binary(t), earlier: binary})
		} else if seen == nil {
			seen = start("current", trial{binary: process.Binary(t)})
		}
		current[commit] = seen
		released[commit] = start(commit, trial{binary: binary, earlier: binary, commit: commit})
	}
	return released, current
}
