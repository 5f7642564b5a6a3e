package cli

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta/file"
)

func TestStatusJSONWhileStopped(t *testing.T) {
	path, dir := settings(t)
	store, err := file.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if err := state.SaveFailures(t.Context(), store, "shop", []state.Failure{{Client: "sink-out", Code: errcode.SourceBinlogPurged, Error: "purged"}}); err != nil {
		t.Fatal(err)
	}
	code, out, errs := call(t, "", "status", "-c", path, "--json")
	var report unreachableReport
	if err := json.Unmarshal([]byte(out), &report); err != nil || code != 1 || report.Code != errcode.CLIAdminUnreachable || len(report.Failures) != 1 {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, out, errs)
	}
	if f := report.Failures[0]; f.Destination != "shop" || f.Sink != "out" || f.Code != errcode.SourceBinlogPurged || !strings.Contains(errs, f.Command) {
		t.Errorf("%+v\n%s", f, errs)
	}
}

func TestStatusPrintsEachErrorOnce(t *testing.T) {
	const failure = "the row is too large; fix: raise the limit"
	for own, want := range map[string]int{
		"[SINK_MESSAGE_TOO_LARGE] " + failure:                        1,
		"[SINK_MESSAGE_TOO_LARGE] sink out: " + failure:              1,
		"[SINK_MESSAGE_TOO_LARGE] " + failure + "; the disk is full": 2,
		"[STATE_ACCESS] the disk is full":                            2,
	} {
		var out strings.Builder
		d := &admin.Destination{Name: "shop", Error: own, Sinks: []admin.Sink{{Name: "out", Error: "[SINK_MESSAGE_TOO_LARGE] " + failure}}}
		(&app{out: &out}).printDestination(d, time.Now())
		if got := strings.Count(out.String(), "ERROR"); got != want || !strings.Contains(out.String(), "sink out: [SINK_MESSAGE_TOO_LARGE]") {
			t.Errorf("%d errors, want %d:\n%s", got, want, &out)
		}
	}
}

func TestStatusShowsARunningComparison(t *testing.T) {
	var out strings.Builder
	now := time.Now()
	c := &admin.Comparison{Tables: []string{"shop.a", "shop.b"}, Started: now.Add(-90 * time.Second), Step: "reading table shop.b", Unit: "rows", Done: 250, Total: 1000, Pass: 2, Passes: 3}
	(&app{out: &out}).printDestination(&admin.Destination{Sinks: []admin.Sink{{Name: "out", SinkNotes: &admin.SinkNotes{Comparing: c}}}}, now)
	if want := "sink out: comparing shop.a and 1 more for 1m 30s, pass 2 of about 3: reading table shop.b: 250 rows, 25%\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("got\n%s\nwant it to end with\n%s", &out, want)
	}
}

func TestStatusEstimatesTheRetentionOfASilentSource(t *testing.T) {
	var out strings.Builder
	d := &admin.Destination{Name: "shop", LastRetention: &admin.Retention{File: "binlog.000007", NeededBy: "out", SecondsLeft: 2 * 86400}}
	(&app{out: &out}).printDestination(d, time.Now())
	if !strings.Contains(out.String(), "can be purged in 2d 0h (estimated") {
		t.Errorf("got:\n%s", &out)
	}
}

func TestStatusDoesNotCallADifferingTableEqual(t *testing.T) {
	now := time.Now()
	notes := admin.SinkNotes{
		Checked: []admin.CheckedTable{{Table: "shop.a", Equal: now}, {Table: "shop.b", Equal: now, Problem: "500 extra"}, {Table: "shop.c"}},
		Drift:   []admin.Drift{{Table: "shop.b", Cause: "cascade"}},
	}
	expectText(t, tableLines(notes, now), "sink out: 1 equal when last compared\n", "shop.b: cascade", "its last comparison: 500 extra")
}

func TestStatusAndRecoverHaveOneWordForAState(t *testing.T) {
	for _, c := range []struct {
		state, phase string
		code         errcode.Code
		want         string
	}{
		{"retrying", "running", errcode.KafkaUnreachable, "retrying"},
		{"stopped", "failed", errcode.KafkaUnreachable, "retrying"},
		{"stopped", "failed", errcode.KafkaMessageTooLarge, "stopped"},
	} {
		text := c.code.Prefix("refused")
		d := admin.Destination{Name: "shop", Phase: c.phase, Error: text, Sinks: []admin.Sink{{Name: "out", State: c.state, Error: text}}}
		if pipeline, sink := destinationStateText(&d), sinkStateText(&d.Sinks[0], time.Time{}); pipeline != c.want || sink != c.want {
			t.Errorf("%+v: status calls the pipeline %s, and the sink %s", c, pipeline, sink)
		}

		var stops []admin.Stop
		if c.state == "stopped" {
			stops = append(stops, admin.Stop{Destination: "shop", Sink: "out", Code: string(c.code), Error: text})
		}
		var out strings.Builder
		r := &recoverRun{app: &app{out: &out}}
		r.output.Running = true
		r.output.Blocked = r.blockages([]admin.Destination{d}, stops, "config.yaml")
		r.printStops(stops, "")
		if !strings.Contains(out.String(), "shop/out: "+c.want+"\n") {
			t.Errorf("%+v: recover prints:\n%s", c, &out)
		}
	}
}
