package connector

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
)

// knownServer returns the server of the last login, for choosing a remedy.
func (c *Connector) knownServer() *server { return cmp.Or(c.lastServer.Load(), &server{}) }

// settingsLocation names the place where variables are set permanently.
func (sv *server) settingsLocation() string {
	if sv.provider != nil {
		return sv.provider.settings
	}
	return "the server's option file"
}

// setVariable describes how to change a dynamic global variable permanently.
func (sv *server) setVariable(name, value string) string {
	setting := name + "=" + value
	switch {
	case sv.provider != nil:
		return "set " + setting + " in " + sv.provider.settings
	case sv.mariaDB:
		return "SET GLOBAL " + setting + "; and put " + setting + " under [mariadb] in its option file"
	case strings.HasPrefix(sv.version, "5."):
		return "SET GLOBAL " + setting + "; and put " + setting + " under [mysqld] in its option file"
	}
	return "SET PERSIST " + setting
}

// enableBinlog describes how to switch the binlog on.
func (sv *server) enableBinlog() string {
	if sv.provider != nil {
		return sv.provider.enableBinlog
	}
	return "set log_bin=binlog and a unique server_id in the server's option file and restart it"
}

// retentionRemedy describes how to keep binlogs for a week.
func (sv *server) retentionRemedy() string {
	days, seconds := sv.vars["expire_logs_days"], sv.vars["binlog_expire_logs_seconds"]
	switch {
	case sv.provider != nil:
		return sv.provider.retention
	case days != "" && (seconds == "" || !sv.mariaDB && days != "0"):
		// MySQL 8.0 rejects the newer variable while the older one is set.
		return sv.setVariable("expire_logs_days", "7")
	}
	return sv.setVariable("binlog_expire_logs_seconds", "604800")
}

// purgeRemedy is RetentionRemedy, unless its seven days would be no increase.
func (sv *server) purgeRemedy() string {
	const day = 24 * 60 * 60
	// A variable that this version lacks counts as 0.
	name := "binlog_expire_logs_seconds"
	seconds, _ := strconv.ParseFloat(sv.vars[name], 64)
	days, _ := strconv.ParseFloat(sv.vars["expire_logs_days"], 64)
	if sv.vars[name] == "" || seconds == 0 && days > 0 {
		name, seconds = "expire_logs_days", days*day
	}
	if sv.provider != nil || sv.vars[name] == "" || seconds > 0 && seconds < 7*day {
		return sv.retentionRemedy()
	}
	return "look for jobs that run PURGE BINARY LOGS, and review " + name + " (now " + sv.vars[name] + ")"
}

// switchGTIDsOn returns the statements that raise gtid_mode from mode to ON.
// MySQL accepts only one step at a time.
func switchGTIDsOn(version, mode string) string {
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
		steps += "\n" + set + " gtid_mode=" + m + ";"
	}
	return steps + keep
}

// setStatement matches advice to change a variable on a self-managed server.
var setStatement = regexp.MustCompile(`(?:run on the source: |run )?SET (?:GLOBAL|PERSIST) (\w+) ?= ?(\w+)(?:; and put \S+ under \S+ in its option file)?`)

// adaptRemedy rewrites the advice in err for a managed service. The decoder and
// the schema history create their errors without knowing where the source runs.
func (c *Connector) adaptRemedy(err error) error {
	var stop *StopError
	if sv := c.knownServer(); sv.provider != nil && errors.As(err, &stop) {
		stop.Remedy = setStatement.ReplaceAllString(stop.Remedy, sv.setVariable("${1}", "${2}"))
	}
	return err
}

// asLines puts each SQL statement of a remedy on its own line, ready to paste.
func asLines(remedy string) string {
	isSQL := func(text string) bool {
		verb, _, _ := strings.Cut(text, " ")
		return verb == "SET" || verb == "GRANT" || verb == "CALL"
	}
	text := strings.TrimPrefix(remedy, "run on the source: ")
	if !isSQL(text) {
		return remedy
	}
	lines := strings.Split(strings.ReplaceAll(text, "; ", "\n"), "\n")
	for i, line := range lines {
		if isSQL(line) {
			lines[i] = strings.TrimSuffix(line, ";") + ";"
		}
	}
	return strings.Join(lines, "\n")
}
