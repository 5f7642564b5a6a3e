package outage

import (
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

func TestFailoverWarnsOnce(t *testing.T) {
	fail := func(log *slog.Logger, message string, code errcode.Code, seconds int) {
		var r Retry
		for range seconds {
			r.Failed(log, message, code.Errorf("down"))
			time.Sleep(time.Second)
		}
		r.Succeeded()
	}
	steps := map[string]func(*slog.Logger){
		"outage":     func(log *slog.Logger) { fail(log, "lost", errcode.SourceUnreachable, 30) },
		"stall":      func(log *slog.Logger) { fail(log, "stalled", errcode.SourceReplicationStopped, 30) },
		"long-stall": func(log *slog.Logger) { fail(log, "stalled", errcode.SourceReplicationStopped, 90) },
		"hang":       func(log *slog.Logger) { WarnOfSource(log, "hangs") },
		"to-a":       func(log *slog.Logger) { Failover(log, "a", "moved") },
		"to-b":       func(log *slog.Logger) { Failover(log, "b", "moved") },
		"other-to-b": func(log *slog.Logger) { Failover(log.With("destination", "crm"), "b", "moved") },
		"hour":       func(*slog.Logger) { time.Sleep(time.Hour) },
	}
	for script, want := range map[string]string{
		"to-b to-b hour to-b": "moved",
		"to-b to-a":           "moved moved",
		"to-b other-to-b":     "moved moved",
		"outage to-b stall":   "lost",
		"outage to-b to-a":    "lost moved",
		"outage hour to-b":    "lost moved",
		"hang to-b":           "hangs",
		"to-b stall":          "moved",
		"to-b long-stall":     "moved stalled",
	} {
		t.Run(script, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var out strings.Builder
				log := Limit(slog.New(slog.NewTextHandler(&out, nil))).With("destination", "shop")
				for step := range strings.FieldsSeq(script) {
					steps[step](log)
				}
				var warnings []string
				for _, m := range regexp.MustCompile(`level=WARN msg=(\w+)`).FindAllStringSubmatch(out.String(), -1) {
					warnings = append(warnings, m[1])
				}
				if strings.Join(warnings, " ") != want || strings.Count(out.String(), "msg=moved") != strings.Count(script, "to-") {
					t.Errorf("want the warnings %q, and a line for each move:\n%s", want, &out)
				}
			})
		})
	}
}
