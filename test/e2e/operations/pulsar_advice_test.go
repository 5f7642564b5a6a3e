//go:build integration

package operations

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestCheckNamesPulsarPolicies(t *testing.T) {
	t.Parallel()
	db, broker := testenv.MySQL(t, "mysql"), testenv.Pulsar(t)
	namespace := "public/" + testenv.Name(t)
	path := "namespaces/" + namespace
	broker.Admin(http.MethodPut, path, `{"deduplicationEnabled": true, "is_allow_auto_update_schema": false, "encryption_required": true,
		"inactive_topic_policies": {"inactiveTopicDeleteMode": "delete_when_subscriptions_caught_up", "maxInactiveDurationSeconds": 3600, "deleteWhileInactive": true}}`)
	s := newSetup(t, db)
	s.tables, s.start = db.Database()+".t", "snapshot"
	s.sink = fmt.Sprintf("pulsar: {url: %q, admin_url: %q, schema: string}\n        topic: %s/{table}\n        mirror: false", broker.URL, broker.AdminURL, namespace)
	db.Exec("CREATE TABLE " + s.tables + " (id INT PRIMARY KEY)")
	db.Exec("INSERT INTO " + s.tables + " VALUES (1)")
	run := func(args ...string) *process.Cmd { return process.Command(t, append(args, "-c", s.file(t))...) }

	holds(t, "check", run("check").Expect(1), "set-encryption-required --disable")
	broker.Admin(http.MethodPost, path+"/encryptionRequired", "false")

	allow := "set-is-allow-auto-update-schema --enable " + namespace
	holds(t, "check", run("check").Expect(1), "SINK_SCHEMA_REJECTED", allow, "remove-inactive-topic-policies "+namespace)
	holds(t, "run", run("run", "--once").Expect(1), "fix: run pulsar-admin namespaces "+allow)
	broker.Admin(http.MethodPost, path+"/isAllowAutoUpdateSchema", "true")
	run("check").Expect(0)
	run("run", "--once").Expect(0)
}
