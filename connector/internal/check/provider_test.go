package check

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
)

func TestManagedServices(t *testing.T) {
	for _, tc := range []struct {
		addr, variable, value string
		want                  *source.Provider
	}{
		{"proxy:3306", "basedir", "/rdsdbbin/mysql-8.0.35.R2/", source.AmazonRDS},
		{"db.x.eu-west-1.rds.amazonaws.com:3306", "aurora_version", "3.05.2", source.AmazonAurora},
		{"db.mysql.database.azure.com:3306", "version", "8.0.21", source.AzureMySQL},
		{"proxy:3306", "version", "8.0.31-google", source.CloudSQL},
		{"proxy:3306", "rds_release_date", "20230630", source.AliyunRDS},
		{"azure.example:3306", "version", "8.0.33", nil},
	} {
		sv := &source.Server{Vars: map[string]string{tc.variable: tc.value, "log_bin": "OFF", "binlog_row_metadata": "MINIMAL", "sync_binlog": "0"}}
		if sv.Provider = source.DetectProvider(tc.addr, sv.Vars); sv.Provider != tc.want {
			t.Fatalf("%+v: detected %+v", tc, sv.Provider)
		}
		if tc.want == nil {
			continue
		}
		k := &inspection{Checker: &Checker{Diag: &diagnose.Diagnoser{}}, sv: sv}
		k.Diag.LearnServer(sv)
		k.logging()
		k.metadata()
		k.durability()
		k.gtids()
		k.failed(k.Diag.Purged("purged", nil))
		k.failed(&binlog.StopError{Fix: schema.FullMetadata(false, "8.0.33")})
		k.failed(&binlog.StopError{Fix: schema.FullMetadata(true, "10.11.0")})
		if tc.want.Retention != source.RDSRetentionRemedy { // that needs a server
			k.retention(t.Context())
		}
		for _, f := range k.found {
			if f.Severity == OK || strings.Contains(f.Fix, "SET ") || strings.Contains(f.Fix, "option file") {
				t.Errorf("%s: %+v", tc.want.Name, f)
			}
		}
	}
}
