//go:build integration

package verify

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// expectNoAlert evaluates the shipped rules as if the current metrics had lasted for two hours.
func (p *pipeline) expectNoAlert() {
	p.t.Helper()
	var series strings.Builder
	for _, m := range regexp.MustCompile(`(?m)^(binlogmq_\w+)(?:\{(.*)\})? (\S+)$`).FindAllStringSubmatch(p.child.Get("/metrics"), -1) {
		values := m[3] + "x120"
		if m[1] == "binlogmq_sink_unrepaired_seconds" && m[3] != "0" {
			values = "0+60x120"
		}
		fmt.Fprintf(&series, "      - {series: %q, values: %q}\n", m[1]+`{job="binlogmq",instance="a",`+m[2]+"}", values)
	}
	p.expectText(series.String(), `state=\"kept\"`)
	file := filepath.Join(p.t.TempDir(), "test.yaml")
	text := fmt.Sprintf(`rule_files: [%q]
tests:
  - interval: 1m
    promql_expr_test: [{expr: ALERTS, eval_time: 1m, exp_samples: []}, {expr: ALERTS, eval_time: 2h, exp_samples: []}]
    input_series:
      - {series: 'up{job="binlogmq",instance="a"}', values: 1x120}
%s`, filepath.Join(testenv.Root(), "deploy/monitoring/alerts.yaml"), &series)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	testenv.Promtool(p.t, "test", "rules", file)
}

// I12: ordinary operation needs no operator.
func TestHousekeepingNeedsNobody(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	source, broker, address := testenv.NewMySQL(t, "mysql"), testenv.NewKafka(t, 1), process.FreeAddress(t)
	p := newPipeline(t, source, eightRows...)
	for _, table := range []string{"dropped", "old"} {
		p.exec("CREATE TABLE "+table+" LIKE t", "INSERT INTO "+table+" SELECT * FROM t")
	}
	p.command(0, "", fmt.Sprintf("init mysql://%s:%s@%s/$DB --mirror --kafka %s --admin %s", source.ReplUser, source.ReplPassword, source.Addr, broker.Bootstrap[0], address))
	text, err := os.ReadFile(p.file)
	if err == nil {
		text = regexp.MustCompile(`(?m)^( +)mirror: true`).ReplaceAll(text, []byte("${1}auto_repair: {on_drop: keep, delay: 1s}\n$0"))
		err = os.WriteFile(p.file, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	p.child = process.StartFile(t, p.file, address, process.Options{})
	p.reach("kafka", "t", admin.TableEqual, "")

	p.exec("DROP TABLE dropped", "RENAME TABLE old TO renamed",
		"CREATE TABLE t_bak AS SELECT * FROM t", "CREATE TABLE t_bak2 LIKE t", "INSERT INTO t_bak2 SELECT * FROM t")
	p.reach("kafka", "t_bak2", admin.TableEqual, "")
	p.exec("DROP TABLE t_bak, t_bak2", "CREATE TABLE t_bak AS SELECT * FROM t")
	// These are the statements of pt-online-schema-change.
	p.exec("CREATE TABLE _t_new LIKE t", "ALTER TABLE _t_new ADD note INT NOT NULL DEFAULT 7", "INSERT INTO _t_new SELECT *, 7 FROM t",
		"RENAME TABLE t TO _t_old, _t_new TO t", "DROP TABLE _t_old")

	broker.Stop(1)
	p.exec("UPDATE t SET v = 1")
	broker.Restart(1)
	p.catchUp(1)
	source.Stop()
	source.Restart()
	p.exec("UPDATE t SET v = 2")
	p.catchUp(1)

	for table, state := range map[string]string{"t": admin.TableEqual, "renamed": admin.TableEqual, "t_bak": admin.TableCannotConverge,
		"dropped": admin.TableKept, "old": admin.TableKept, "t_bak2": admin.TableKept} {
		p.reach("kafka", table, state, "")
	}
	p.expectNoAlert()
	p.expect(0, "--strict --tables $DB.t,$DB.renamed", nil)
	warnings := regexp.MustCompile(`level=(WARN|ERROR).*`).FindAllString(p.child.Log(), -1)
	t.Log(strings.Join(warnings, "\n"))
	if len(warnings) > 10 {
		t.Errorf("the log has %d warnings, want at most 10", len(warnings))
	}
}
