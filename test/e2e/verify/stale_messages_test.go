//go:build integration

package verify

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

func TestHiddenValuesLeaveBeforeImages(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(99), b VARCHAR(20) CHARSET utf8mb4, c VARBINARY(20))",
		"INSERT INTO t VALUES (1, 'private', 'x', 'x'), (2, NULL, 'private', 'x'), (3, NULL, 'x', 'private'), (4, SHA2('token', 256), 'x', 'x')",
		`INSERT INTO t VALUES (5, NULL, 'é"', X'FF01')`)
	codecs := testenv.ByTier([]string{"canal-json"}, []string{"canal-json", "canal-protobuf", "maxwell", "debezium"})
	sinks := func(rules string) []string {
		all := []string{p.kafka("plain", "sequenced", "codec: maxwell"+rules)}
		for _, codec := range codecs {
			all = append(all, p.kafka(codec, "sequenced", "codec: "+codec+", mirror: true, "+promptly+rules))
		}
		return all
	}
	p.start("snapshot", sinks("")...)
	p.exec("UPDATE t SET a = NULL, b = 'x', c = 'x'")
	p.catchUp(1 + len(codecs))
	p.restartWith(sinks(", columns: [{table: $DB.t, hash: [a], truncate: {b: 2, c: 2}, hash_secret: pepper}]")...)
	for _, codec := range codecs {
		p.reach(codec, "t", admin.TableEqual, "")
		repaired := 0
		consume.Kafka(t, testenv.Kafka(t).Bootstrap, p.db+"."+codec+".t", true, func(m workload.Message) {
			if m.Headers["repair"] != "" {
				repaired++
			}
		})
		if repaired != 4 {
			t.Errorf("%s: %d rows were published again, want 4", codec, repaired)
		}
	}
	p.expect(1, "", findings{"plain/t": "values=3"}) // the command takes the token for a hash
}

func TestMessagesOfADeletedSchemaAreStale(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t", "u")...)
	registry := testenv.SchemaRegistry(t).URL
	sink := p.kafka("k", "sequenced", fmt.Sprintf("codec: avro, avro: {registry: {url: %q}}, mirror: true, %s", registry, promptly))
	p.start("snapshot", sink)
	p.reach("k", "t", admin.TableEqual, "")
	p.reach("k", "u", admin.TableEqual, "")
	p.child.Stop()
	for _, subject := range []string{"t-value", "u-key"} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, registry+"/subjects/"+p.db+".k."+subject, nil)
		if err != nil {
			t.Fatal(err)
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}
	p.start("latest", sink)
	p.expect(1, "--tables $DB.t", findings{"t": "format=3"})
	p.exec("ALTER TABLE t MODIFY v VARCHAR(9) NOT NULL", "ALTER TABLE u ADD note INT")
	p.catchUp(1)
	p.reach("k", "t", admin.TableEqual, "")

	t.Log("nothing says which row an undecodable key had")
	p.runPrinted(p.reach("k", "u", admin.TableNeedsApproval, "3 keys"))
	p.reach("k", "u", admin.TableEqual, "")
	p.expect(0, "--strict", nil)
}
