package source

import (
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
)

// SettingsLocation names the place where variables are set permanently.
func (sv *Server) SettingsLocation() string {
	if sv.Provider != nil {
		return sv.Provider.settings
	}
	return "the server's option file"
}

// SetVariable describes how to change a dynamic global variable permanently.
func (sv *Server) SetVariable(name, value string) string {
	setting := name + "=" + value
	switch {
	case sv.Provider != nil:
		return "set " + setting + " in " + sv.Provider.settings
	case sv.MariaDB:
		return "SET GLOBAL " + setting + "; and put " + setting + " under [mariadb] in its option file"
	case strings.HasPrefix(sv.Version, "5."):
		return "SET GLOBAL " + setting + "; and put " + setting + " under [mysqld] in its option file"
	}
	return "SET PERSIST " + setting
}

// EnableBinlog describes how to switch the binlog on.
func (sv *Server) EnableBinlog() string {
	if sv.Provider != nil {
		return sv.Provider.enableBinlog
	}
	return "set log_bin=binlog and a unique server_id in the server's option file and restart it"
}

// RetentionRemedy describes how to keep binlogs for a week.
func (sv *Server) RetentionRemedy() string {
	days, seconds := sv.Vars["expire_logs_days"], sv.Vars["binlog_expire_logs_seconds"]
	switch {
	case sv.Provider != nil:
		return sv.Provider.Retention
	case days != "" && (seconds == "" || !sv.MariaDB && days != "0"):
		// MySQL 8.0 rejects the newer variable while the older one is set.
		return sv.SetVariable("expire_logs_days", "7")
	}
	return sv.SetVariable("binlog_expire_logs_seconds", "604800")
}

// PurgeRemedy is RetentionRemedy, unless its seven days would be no increase.
func (sv *Server) PurgeRemedy() string {
	const day = 24 * 60 * 60
	// A variable that this version lacks counts as 0.
	name := "binlog_expire_logs_seconds"
	seconds, _ := strconv.ParseFloat(sv.Vars[name], 64)
	days, _ := strconv.ParseFloat(sv.Vars["expire_logs_days"], 64)
	if sv.Vars[name] == "" || seconds == 0 && days > 0 {
		name, seconds = "expire_logs_days", days*day
	}
	if sv.Provider != nil || sv.Vars[name] == "" || seconds > 0 && seconds < 7*day {
		return sv.RetentionRemedy()
	}
	return "look for jobs that run PURGE BINARY LOGS, and review " + name + " (now " + sv.Vars[name] + ")"
}

// SwitchGTIDsOn returns the statements that raise gtid_mode from mode to ON.
// MySQL accepts only one step at a time.
func SwitchGTIDsOn(version, mode string) string {
	set, keep := "SET PERSIST", ""
	switch v := ddl.ParseVersion(version); {
	case v < 50706: // the variables are read-only
		return "put gtid_mode=ON, enforce_gtid_consistency=ON and log_slave_updates under [mysqld] in its option file, and restart it"
	case v < 80000:
		set, keep = "SET GLOBAL", "\nand put gtid_mode=ON and enforce_gtid_consistency=ON under [mysqld] in its option file"
	}
	steps := set + " enforce_gtid_consistency=ON;"
	for _, m := range []string{"OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"} {
		if mode == "ON_PERMISSIVE" && m == "OFF_PERMISSIVE" || mode == m {
			continue
		}
		if m == "ON" {
			steps += "\n-- If binlogmq has run before, let all its sinks catch up now"
		}
		steps += "\n" + set + " gtid_mode=" + m + ";"
	}
	return steps + keep
}

// ReplicaUpdatesRemedy describes how to log replicated changes.
func (sv *Server) ReplicaUpdatesRemedy() string {
	return "set " + sv.ReplicaUpdatesVariable() + "=ON in " + sv.SettingsLocation() + " and restart the server, or read from its primary"
}
