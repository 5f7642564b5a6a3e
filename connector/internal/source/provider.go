package source

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"
)

// Provider is a managed database service. Its accounts cannot change global
// variables or option files, and it purges binlogs by its own rules.
type Provider struct {
	Name         string
	settings     string // where server variables are changed
	enableBinlog string
	Retention    string // how to keep binlogs for a week
}

const RDSRetentionRemedy = "CALL mysql.rds_set_configuration('binlog retention hours', 168)"

var (
	AmazonRDS = &Provider{
		Name:         "Amazon RDS",
		settings:     "the DB parameter group",
		enableBinlog: "enable automated backups (a backup retention period of at least one day)",
		Retention:    RDSRetentionRemedy,
	}
	AmazonAurora = &Provider{
		Name:         "Amazon Aurora",
		settings:     "the DB cluster parameter group",
		enableBinlog: "connect to the writer endpoint; set binlog_format=ROW in the DB cluster parameter group and reboot the writer",
		Retention:    RDSRetentionRemedy,
	}
	AzureMySQL = &Provider{
		Name:         "Azure Database for MySQL",
		settings:     "the server parameters in the Azure portal",
		enableBinlog: "connect to the primary of a flexible server, where the binlog is always on",
		Retention:    "set binlog_expire_logs_seconds=604800 in the server parameters in the Azure portal",
	}
	CloudSQL = &Provider{
		Name:         "Google Cloud SQL",
		settings:     "the instance's database flags",
		enableBinlog: "enable point-in-time recovery: gcloud sql instances patch INSTANCE --enable-bin-log",
		Retention:    "run gcloud sql instances patch INSTANCE --retained-transaction-log-days=7 and set the database flag binlog_expire_logs_seconds=604800 (MySQL 5.7: expire_logs_days=7)",
	}
	AliyunRDS = &Provider{
		Name:         "Alibaba Cloud (Aliyun) RDS",
		settings:     "the instance parameters in the Alibaba Cloud console",
		enableBinlog: "connect to the primary instance; on PolarDB, set loose_polar_log_bin=ON in the console",
		Retention:    "raise the duration, storage and file limits of the local log retention policy in the Alibaba Cloud console",
	}
)

// DetectProvider recognizes a service by its server variables, which also works
// through proxies, or by its host name. It returns nil for other servers.
func DetectProvider(addr string, vars map[string]string) *Provider {
	host, _, _ := net.SplitHostPort(strings.ToLower(addr))
	inDomain := func(domains ...string) bool {
		return slices.ContainsFunc(domains, func(d string) bool { return strings.HasSuffix(strings.TrimSuffix(host, "."), "."+d) })
	}
	build := strings.ToLower(vars["version"] + " " + vars["version_comment"])
	switch {
	case vars["aurora_version"] != "", strings.Contains(build, "aurora"):
		return AmazonAurora
	case strings.Contains(vars["basedir"], "/rdsdbbin/"), inDomain("rds.amazonaws.com", "rds.amazonaws.com.cn"):
		return AmazonRDS
	case vars["aad_auth_only"] != "", strings.Contains(build, "azure"), inDomain("database.azure.com", "database.chinacloudapi.cn"):
		return AzureMySQL
	case vars["cloudsql_iam_authentication"] != "", strings.Contains(build, "google"), strings.HasPrefix(addr, "/cloudsql/"):
		return CloudSQL
	case vars["rds_release_date"] != "", inDomain("rds.aliyuncs.com"):
		return AliyunRDS
	}
	return nil
}

// RDSRetention reads the setting of RDS and Aurora. It is 0 when unset.
func (s *SQLSession) RDSRetention(ctx context.Context) (period time.Duration, readable bool) {
	r, err := s.Query(ctx, "SELECT value FROM mysql.rds_configuration WHERE name = 'binlog retention hours'")
	if err == nil && r.Rows() > 0 {
		period = time.Duration(r.Number(0, 0)) * time.Hour
	}
	return period, err == nil
}

// DetectRDS recognizes an RDS server that its address and variables do not reveal.
func (s *SQLSession) DetectRDS(ctx context.Context, sv *Server) {
	if sv.Provider == nil {
		if _, readable := s.RDSRetention(ctx); readable {
			sv.Provider = AmazonRDS
		}
	}
}
