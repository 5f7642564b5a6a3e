//go:build integration

package verify

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestPulsarMirrorOutlastsAClearedBacklog(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for name, compacted := range map[string]bool{"never compacted": false, "compacted before": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			broker := testenv.Pulsar(t)
			p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, v INT)", "INSERT INTO t SELECT n, 0 FROM "+numbers(200))
			namespace := "public/" + p.db
			topic := "persistent://" + namespace + "/t"
			broker.Admin(http.MethodPut, "namespaces/"+namespace, "{}")
			broker.Admin(http.MethodPost, "namespaces/"+namespace+"/deduplication", "true")
			p.configure("snapshot", fmt.Sprintf(`{name: p, topic: %q, codec: flat, pulsar: {url: %q, admin_url: %q}, %s}`,
				topic, broker.URL, broker.AdminURL, unauditedMirror))
			publish := func(statements ...string) {
				p.exec(statements...)
				p.command(0, "", "run --once")
			}
			verify := func(code int, want string) { p.expectText(p.command(code, "", "verify --strict").stdout, want) }
			publish()
			if compacted {
				broker.Compact(topic)
			}
			publish("DELETE FROM t WHERE id = 1", "UPDATE t SET v = 1 WHERE id = 2")

			broker.Admin(http.MethodPost, "namespaces/"+namespace+"/clearBacklog", "")
			verify(1, "199 missing")
			publish("UPDATE t SET v = 1 WHERE id = 3")
			broker.Compact(topic)
			if !compacted {
				verify(0, "199 equal")
			}
			publish() // an earlier view has brought row 1 back
			verify(0, "199 equal")
		})
	}
}
