package check

import (
	"errors"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// I9: check warns of rows that clients can write and the destination does not accept.
func TestCheckComparesSizes(t *testing.T) {
	for _, c := range []struct {
		packet string
		limit  int
		warn   bool
	}{
		{"67108864", 256 << 20, false}, {"67108864", 64 << 20, false}, {"67108864", 63 << 20, true}, {"1073741824", 0, false}, {"", 1 << 20, false},
	} {
		k := &inspection{Checker: &Checker{MaxEvent: c.limit}, sv: &source.Server{Vars: map[string]string{"max_allowed_packet": c.packet}}}
		k.sizes()
		if warned := len(k.found) == 1 && k.found[0].Severity == Warning && strings.Contains(k.found[0].Fix, "source.max_event to 64MiB"); warned != c.warn || !c.warn && len(k.found) > 0 {
			t.Errorf("packet %q, limit %d: %+v", c.packet, c.limit, k.found)
		}
	}
}

func TestCheckRejectsABinlogInInnoDB(t *testing.T) {
	k := &inspection{Checker: &Checker{Diag: new(diagnose.Diagnoser)}, sv: &source.Server{Vars: map[string]string{"binlog_storage_engine": "innodb"}}}
	k.logging()
	if f := k.found[0]; f.Severity != Error || !strings.Contains(f.Summary(), "binlog_storage_engine=innodb is not supported") {
		t.Errorf("%+v", k.found)
	}
}

// The grants cover the databases that the patterns name, one statement per line.
func TestSelectGrants(t *testing.T) {
	for _, c := range []struct {
		patterns []string
		want     string
	}{
		{[]string{"shop.*", "!shop.tmp_*"}, "GRANT SELECT ON `shop`.* TO 'u'@'HOST';"},
		{[]string{"shop.*", "a`b.c"}, "GRANT SELECT ON `a``b`.* TO 'u'@'HOST';\nGRANT SELECT ON `shop`.* TO 'u'@'HOST';"},
		{[]string{"shop_*.*"}, "GRANT SELECT ON *.* TO 'u'@'HOST';"},
	} {
		f, err := tablefilter.New(c.patterns)
		if err != nil {
			t.Fatal(err)
		}
		k := &diagnose.Diagnoser{User: "u", Tables: f}
		var stop *binlog.StopError
		if !errors.As(k.Classify(&mysql.MyError{Code: mysql.ER_DBACCESS_DENIED_ERROR}), &stop) {
			t.Fatal("no stop")
		}
		if got, want := asLines(stop.Fix), "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO 'u'@'HOST';\n"+c.want; got != want {
			t.Errorf("%q:\n%s\nwant\n%s", c.patterns, got, want)
		}
	}
}
