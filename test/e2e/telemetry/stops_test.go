//go:build integration

package telemetry

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// requireOneAlert evaluates the shipped rules as if the nodes' metrics stayed as they are for 20 minutes.
func requireOneAlert(t *testing.T, name string, nodes []*process.Child) {
	rules, err := filepath.Abs(monitoring + "alerts.yaml")
	must(t, err)
	text := fmt.Sprintf(`rule_files: [%q]
tests:
- interval: 1m
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 20m
    exp_samples: [{labels: '{alertname=%q}', value: 1}]
  input_series:
`, rules, name)
	for _, node := range nodes {
		target := fmt.Sprintf(`{job="binlogmq",instance=%q,`, node.Admin())
		for line := range strings.SplitSeq("up{} 1\n"+node.Get("/metrics"), "\n") {
			if series, value, found := strings.Cut(line, "} "); found {
				text += fmt.Sprintf("  - {series: %q, values: %s+0x20}\n", strings.Replace(series, "{", target, 1)+"}", value)
			}
		}
	}
	file := filepath.Join(t.TempDir(), "test.yaml")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	testenv.Promtool(t, "test", "rules", file)
}

func TestOneStopFiresOneAlert(t *testing.T) {
	const (
		failing = `{name: failing, file: {path: $DIR/failing}, filters: [{table: $DB.t, where: "1 / id > 0"}]}`
		working = `{name: working, file: {path: $DIR/working}}`
		config  = `
on_failure: wait
meta: {mysql: {address: "$SOURCE", user: $USER, password: "$PASSWORD", database: $STATE, node: node%d}}
destinations:
- {name: shop, source: {address: "$SOURCE", user: %s, password: "$PASSWORD"}, tables: [$DB.t], sinks: [%s]}
`
	)
	for name, c := range map[string]struct{ user, sinks, binlogFormat, alert string }{
		"reader":           {"$USER", failing + "," + working, "STATEMENT", "BinlogmqDestinationFailing"},
		"only sink":        {"$USER", failing, "ROW", "BinlogmqDestinationFailing"},
		"one of two sinks": {"$USER", failing + "," + working, "ROW", "BinlogmqSinkFailing"},
		"login":            {"misspelled", working, "", "BinlogmqDestinationFailing"},
	} {
		t.Run(name, func(t *testing.T) {
			db := testenv.MySQL(t, "mysql")
			schema := db.Database()
			db.Exec("CREATE TABLE " + schema + ".t (id INT PRIMARY KEY)")
			values := strings.NewReplacer("$DIR", t.TempDir(), "$DB", schema, "$STATE", db.Database(), "$SOURCE", db.Addr, "$USER", db.User, "$PASSWORD", db.Password)
			start := func(node int) *process.Child {
				return process.Start(t, values.Replace(fmt.Sprintf(config, node, c.user, c.sinks)))
			}
			first := start(1)
			if c.binlogFormat != "" {
				first.AwaitActive()
				db.Exec("SET binlog_format = " + c.binlogFormat)
				db.Exec("INSERT INTO " + schema + ".t VALUES (0)")
			}
			first.Await("the stop", patience, func(r *admin.Report) bool {
				return !r.Healthy() && (c.alert == "BinlogmqSinkFailing" || r.Destinations[0].Phase == "failed")
			})
			requireOneAlert(t, c.alert, []*process.Child{first})

			second := start(2)
			second.Await("the second node to stand by or fail", patience, func(r *admin.Report) bool {
				return r.Destinations[0].Phase == "failed" || c.binlogFormat != "" && r.Ready()
			})
			requireOneAlert(t, c.alert, []*process.Child{first, second})
		})
	}
}
