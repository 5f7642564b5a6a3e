//go:build bench

package bench

import (
	"context"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
)

// stages names the parts of the pipeline by a function on their stacks. A serial
// stage has one goroutine, so the largest one limits what more cores can gain.
var stages = []struct{ name, focus, ignore string }{
	{"serial_reader", `connector\.\(\*reader\)\.follow`, ""},
	{"serial_publisher", `bridge\.\(\*session\)\.send$`, ""},
	{"serial_sender", `kafka\.\(\*pipe\)\.sendNext`, ""},
	{"serial_receipts", `kafka\.\(\*pipe\)\.read`, ""},
	{"encoding", `bridge\.\(\*chunkEncoder\)\.encode`, `bridge\.\(\*session\)\.send$`},
	{"collector", `runtime\.gcBgMarkWorker`, ""},
}

var profileShare = regexp.MustCompile(`accounting for \S+, ([0-9.]+)% of`)

// profile saves CPU profiles and prints each stage's share of them.
func (s scenarios) profile(t *testing.T) {
	const pprof = "pprof: true"
	for name, job := range map[string]rig.Job{
		"backlog": s.job(s.mixed(), rig.Binlogmq{Admin: pprof}),
		"zstd":    s.job(s.mixed(), rig.Binlogmq{Admin: pprof, Kafka: "compression: zstd"}),
		"single":  s.job(rig.Load(t, rig.WithGTIDs, rig.Single, rig.Rows/2), rig.Binlogmq{Admin: pprof}),
	} {
		t.Run(name, func(t *testing.T) {
			job.Alongside = func(_ context.Context, j *rig.Job) error {
				profile, err := j.Get("/debug/pprof/profile?seconds=4")
				if err != nil {
					return err
				}
				return rig.Save(name+".prof", profile)
			}
			job.Drain(t)
			for _, stage := range stages {
				top := rig.Output(t, "go", "tool", "pprof", "-top", "-symbolize=none", "-nodefraction=0",
					"-focus="+stage.focus, "-ignore="+stage.ignore, filepath.Join(rig.Out, name+".prof"))
				match := profileShare.FindStringSubmatch(top)
				if match == nil {
					t.Fatalf("unexpected output of pprof:\n%s", top)
				}
				rig.Figure("profile_"+name+"_"+stage.name, must(strconv.ParseFloat(match[1], 64)), "%")
			}
		})
	}
}
