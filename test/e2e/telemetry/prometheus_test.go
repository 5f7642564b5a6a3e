//go:build integration

package telemetry

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const monitoring = "../../../deploy/monitoring/"

func read(t *testing.T, name string) string {
	data, err := os.ReadFile(monitoring + name)
	must(t, err)
	return string(data)
}

func TestAlertRules(t *testing.T) {
	testenv.Promtool(t, "check", "rules", monitoring+"alerts.yaml")
	testenv.Promtool(t, "test", "rules", monitoring+"alerts_test.yaml", monitoring+"alerts_cluster_test.yaml")
}

func TestGrafanaQueriesAreValid(t *testing.T) {
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	must(t, json.Unmarshal([]byte(read(t, "grafana.json")), &dashboard))
	var rules []string
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			rules = append(rules, fmt.Sprintf("{record: q%d, expr: %q}", len(rules), strings.ReplaceAll(target.Expr, "$__rate_interval", "1m")))
		}
	}
	if len(rules) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	file := filepath.Join(t.TempDir(), "rules.yaml")
	must(t, os.WriteFile(file, []byte("groups: [{name: grafana, rules: ["+strings.Join(rules, ",")+"]}]"), 0o600))
	testenv.Promtool(t, "check", "rules", file)
}

func TestAlertsAndGrafanaUseServedMetrics(t *testing.T) {
	p := publish(t)
	for _, m := range regexp.MustCompile(`((?:binlogmq|process)_\w+)[^\w(]`).FindAllStringSubmatch(read(t, "alerts.yaml")+read(t, "grafana.json"), -1) {
		switch m[1] {
		case "binlogmq_source_replica_delay_seconds":
			continue // only a replica has it; see TestStalledReplica
		case "binlogmq_sink_unrepaired_seconds", "binlogmq_sink_deletes_waiting":
			continue // they need auto_repair; see TestAuditsAndTheDeleteLimit
		case "binlogmq_sink_tables", "binlogmq_sink_table_state", "binlogmq_sink_absent_rows", "binlogmq_sink_other_producer_keys":
			continue // likewise; see TestTableStateMetrics
		case "binlogmq_sink_keyless_tables":
			continue // likewise; see TestHousekeepingNeedsNobody
		case "binlogmq_sink_held_back_tables":
			continue // it needs such a table; see TestGuessesAreVisibleAndAnsweredOnce
		}
		p.Await("the metric "+m[1], patience, func(*admin.Report) bool {
			p.Get("/api/status") // measures the binlog retention now, not after a minute
			_, served := p.Metrics()[m[1]]
			return served
		})
	}
	page := p.Get("/metrics")
	for _, want := range []string{
		`binlogmq_sink_table_rows_total{.*op="insert".*table="users"} 3\n`,
		`binlogmq_sink_table_rows_total{.*op="update".*table="users"} 1\n`,
		`binlogmq_sink_latency_seconds_bucket{.*le="1800"} 4\n`,
	} {
		if !regexp.MustCompile(want).MatchString(page) {
			t.Errorf("no %s in:\n%s", want, page)
		}
	}
	p.Stop()
}
