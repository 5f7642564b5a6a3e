//go:build integration

package verify

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestConstantDatePatterns(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, day DATE)")
	sink := func(pattern string) string {
		return p.sinkNamed("k", "codec: debezium, debezium: {schemas.enable: false, unwrap: {}, time_formats: {date: "+pattern+"}}")
	}
	for pattern, want := range map[string]string{"2006-01-02": "yyyy MM dd", "yyyy" + strings.Repeat("-", 1<<20): "shorten it"} {
		p.configure("latest", sink(pattern))
		o := p.command(2, "", "check")
		p.expectText(o.stdout+o.stderr, "time_formats.date", want)
	}

	if testenv.Full() {
		p.replayPatternOf08(sink)
	}
}

// replayPatternOf08 expects an invalid pattern that 0.8 has saved to replay after a crash (I5).
func (p *pipeline) replayPatternOf08(sink func(pattern string) string) {
	t := p.t
	_, release := testenv.Release(t, "787a52b4")
	config := strings.Replace(p.configure("latest", sink("2006-01-02")), "save_interval: 20ms", "save_interval: 1m", 1)
	p.child = process.StartWith(t, config, process.Options{Binary: release})
	p.child.AwaitReady()
	p.exec("INSERT INTO t VALUES (1, '2024-02-29')")
	p.catchUp(1)
	p.child.Kill()
	p.start("latest", sink("yyyy-MM-dd"))
	p.exec("INSERT INTO t VALUES (2, '2024-02-29')")
	p.catchUp(1)
	if days := strings.Fields(p.liveValues("k.t", "day")); !slices.Equal(days, []string{"2006-01-02", "2024-02-29"}) {
		t.Errorf("the topic has the dates %q", days)
	}
}
