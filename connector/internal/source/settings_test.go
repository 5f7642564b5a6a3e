package source

import (
	"strings"
	"testing"
)

// The steps to enable GTIDs depend on the version.
func TestSwitchGTIDsOn(t *testing.T) {
	for _, c := range []struct{ version, mode, want string }{
		{"8.4.0", "OFF", "SET PERSIST enforce_gtid_consistency=ON;\nSET PERSIST gtid_mode=OFF_PERMISSIVE;\nSET PERSIST gtid_mode=ON_PERMISSIVE;\n-- If binlogmq has run before, let all its sinks catch up now\nSET PERSIST gtid_mode=ON;"},
		{"9.7.4-2", "ON_PERMISSIVE", "SET PERSIST enforce_gtid_consistency=ON;\n-- If binlogmq has run before, let all its sinks catch up now\nSET PERSIST gtid_mode=ON;"},
		{"5.7.44-log", "ON_PERMISSIVE", "SET GLOBAL enforce_gtid_consistency=ON;\n-- If binlogmq has run before, let all its sinks catch up now\nSET GLOBAL gtid_mode=ON;\nand put gtid_mode=ON and enforce_gtid_consistency=ON under [mysqld] in its option file"},
		{"5.6.24-log", "OFF", "put gtid_mode=ON, enforce_gtid_consistency=ON and log_slave_updates under [mysqld] in its option file, and restart it"},
	} {
		if got := SwitchGTIDsOn(c.version, c.mode); got != c.want {
			t.Errorf("%s %s:\n%s\nwant\n%s", c.version, c.mode, got, c.want)
		}
	}
}

func TestPurgeRemedyNeverShortensRetention(t *testing.T) {
	for _, c := range []struct{ seconds, days, want string }{
		{"2592000", "0", "binlog_expire_logs_seconds (now 2592000)"},
		{"0", "0", "binlog_expire_logs_seconds (now 0)"},
		{"", "10", "expire_logs_days (now 10)"},
		{"3600", "", "binlog_expire_logs_seconds=604800"},
		{"0", "1", "expire_logs_days=7"},
	} {
		sv := &Server{Vars: map[string]string{"binlog_expire_logs_seconds": c.seconds, "expire_logs_days": c.days}}
		if got := sv.PurgeRemedy(); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
