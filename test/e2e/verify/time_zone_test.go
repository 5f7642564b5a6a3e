//go:build integration

package verify

import (
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestTimeZoneAdviceCanBeFollowed(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.NewMySQL(t, "mysql", "--default-time-zone=-03:30"),
		"CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NULL)", "INSERT INTO t VALUES (1, '2026-05-01 03:00:00')")
	dir := t.TempDir()
	advice := regexp.MustCompile("`(time_zone:\\s+[^`]+)`")
	source := "mysql://" + p.mysql.ReplUser + ":" + p.mysql.ReplPassword + "@" + p.mysql.Addr + "/" + p.db
	if out := p.command(0, "", "init --admin off --source "+source+" --file "+dir+"/unused").stdout; strings.Contains(out, "time_zone") {
		t.Errorf("the file of init lacks the key:\n%s", out)
	}
	p.configure("snapshot", fileSink(dir, "local", "codec: maxwell"))
	out := p.command(1, "", "check").stdout
	lines := advice.FindAllStringSubmatch(out, -1)
	if len(lines) != 2 || !strings.Contains(out, "SINK_TIME_ZONE_REQUIRED") {
		t.Fatalf("check does not offer two lines:\n%s", out)
	}
	p.expectText(p.command(1, "", "run --once").stderr, "SINK_TIME_ZONE_REQUIRED")

	p.configure("snapshot", fileSink(dir, "local", lines[0][1]), fileSink(dir, "utc", lines[1][1]), fileSink(dir, "zoned", "codec: debezium"))
	if out := p.command(0, "", "check").stdout; strings.Contains(out, "time_zone") {
		t.Errorf("check still warns:\n%s", out)
	}
	p.command(0, "", "run --once")
	p.expectText(published(t, dir, "local"), "2026-05-01 03:00:00")
	p.expectText(published(t, dir, "utc"), "2026-05-01 06:30:00")
}
