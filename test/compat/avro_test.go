//go:build integration

package compat

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var (
	confluentKafka = []string{"confluent-kafka[avro]==2.16.2", "fastavro==1.16.0"}
	pulsarPython   = []string{"pulsar-client[avro]==3.13.0", "fastavro==1.16.0"}
)

// registryGateway puts TLS, basic authentication and outages in front of the real registry.
type registryGateway struct {
	*httptest.Server
	down          atomic.Bool
	registrations atomic.Int32
}

func newRegistryGateway(t *testing.T) *registryGateway {
	target, _ := url.Parse(testenv.SchemaRegistry(t).URL)
	g, proxy := new(registryGateway), httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	g.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user, password, _ := r.BasicAuth(); {
		case g.down.Load() || strings.HasPrefix(r.URL.Path, "/broken/"):
			w.WriteHeader(http.StatusServiceUnavailable)
		case user != "cdc" || password != "right":
			w.WriteHeader(http.StatusUnauthorized)
		default:
			if strings.HasSuffix(r.URL.Path, "/versions") && !strings.Contains(r.URL.Path, "/compatibility/") {
				g.registrations.Add(1)
			}
			r.Header.Del("Authorization")
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(g.Close)
	return g
}

// allowAnySchema uses Apicurio's own API, because its Confluent API cannot override a global rule with NONE.
func allowAnySchema(t *testing.T, subject string) {
	rules := strings.Replace(testenv.SchemaRegistry(t).URL, "ccompat/v6", "registry/v2/groups/default/artifacts/"+subject+"/rules", 1)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Post(rules, "application/json", strings.NewReader(`{"type":"COMPATIBILITY","config":"NONE"}`))
	if err != nil {
		t.Fatal(err)
	}
	if response.Body.Close(); response.StatusCode != http.StatusNoContent {
		t.Fatal(response.Status)
	}
}

// avroRun publishes one table to Kafka, and to a Pulsar namespace that enforces schemas.
type avroRun struct {
	t                 *testing.T
	db                *testenv.Server
	pulsar            *testenv.PulsarBroker
	gateway           *registryGateway
	name, dir, config string
}

func newAvroRun(t *testing.T) *avroRun {
	db := testenv.MySQL(t, "mysql")
	r := &avroRun{t: t, db: db, pulsar: testenv.Pulsar(t), gateway: newRegistryGateway(t), name: db.Database(), dir: t.TempDir()}
	r.pulsar.Admin("PUT", "namespaces/public/"+r.name, `{"deduplicationEnabled":true,"schema_validation_enforced":true,`+
		`"retention_policies":{"retentionTimeInMinutes":-1,"retentionSizeInMB":-1}}`)
	r.config = strings.NewReplacer("$DB", r.name, "$DIR", r.dir, "$REGISTRY", r.gateway.URL).Replace(fmt.Sprintf(`
meta: {file: {directory: $DIR/state}}
destinations:
  - name: $DB
    source: {address: %q, user: %s, password: %s}
    tables: [$DB.item]
    start: snapshot
    sinks:
      - name: kafka
        mirror: false
        kafka: {brokers: [%q], topics: {partitions: 7}}
        topic: $DB
        ddl_topic: $DB.ddl
        codec: avro
        transactions: true
        heartbeat: {interval: 1s}
        avro: {types: declared, registry: {url: ["$REGISTRY/broken", "$REGISTRY"], user: cdc, password_file: $DIR/password, tls: {ca: $DIR/ca.pem}}}
      - name: pulsar
        mirror: false
        pulsar: {url: %q, admin_url: %q, batching: true, topics: {partitions: 2}}
        topic: persistent://public/$DB/item
        codec: avro
        avro: {types: declared}
        transactions: true
        heartbeat: {interval: 1s}
      - {name: no-admin, mirror: false, pulsar: {url: %[5]q}, topic: "persistent://public/$DB/auto", avro: {types: declared}, codec: avro}
`, db.Addr, db.ReplUser, db.ReplPassword, testenv.Kafka(t).Bootstrap[0], r.pulsar.URL, r.pulsar.AdminURL))
	r.write("config.yaml", r.config)
	r.write("password", "right")
	r.write("ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: r.gateway.Certificate().Raw})))
	return r
}

func (r *avroRun) write(name, content string) {
	if err := os.WriteFile(filepath.Join(r.dir, name), []byte(content), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r *avroRun) exec(statements ...string) {
	for _, sql := range statements {
		r.db.Exec(strings.ReplaceAll(sql, "item", r.name+".item"))
	}
}

// command runs binlogmq and expects text n times in its output.
func (r *avroRun) command(args, text string, n int) []byte {
	r.t.Helper()
	out, _ := process.Command(r.t, append(strings.Fields(args), "-c", filepath.Join(r.dir, "config.yaml"))...).CombinedOutput()
	if strings.Count(string(out), text) != n {
		r.t.Errorf("%s: want %s %d times in:\n%s", args, text, n, out)
	}
	return out
}

func awaitKafkaError(p *process.Child, code errcode.Code) {
	p.Await(string(code), patience, func(report *admin.Report) bool {
		return strings.Contains(report.Destinations[0].Sinks[0].Error, code.Tag())
	})
}

// TestAvro follows a table through compatible and incompatible changes and a
// registry outage, then reads it with the brokers' Python clients.
func TestAvro(t *testing.T) {
	r := newAvroRun(t)
	r.exec("CREATE TABLE item (id INT PRIMARY KEY, `unit price` DECIMAL(8,2), code VARCHAR(9))", "INSERT INTO item VALUES (1, -1.50, NULL), (2, 2, NULL)")
	r.command("preview", `"after":{"id":1,"unit_price":-1.50,"code":null}`, 3)
	if out := r.command("check", "the schema registry is reachable", 1); strings.Contains(string(out), "[SINK_") || strings.Count(string(out), "could not check the schemas") != 1 {
		t.Errorf("check reports a problem:\n%s", out)
	}
	if r.gateway.registrations.Load() != 0 {
		t.Fatal("preview or check registered a schema")
	}
	p := process.Start(t, r.config)
	awaitSnapshot(p)
	broker := testenv.Kafka(t).Admin()
	process.Eventually(t, "a heartbeat", patience, func() (found bool) {
		ends, _ := broker.ListEndOffsets(t.Context(), "__debezium-heartbeat."+r.name) // the topic may not exist yet
		ends.Each(func(end kadm.ListedOffset) { found = found || end.Offset > 0 })
		return found
	})
	r.exec("UPDATE item SET id = 3 WHERE id = 2", "ALTER TABLE item MODIFY code VARCHAR(10)")
	p.CatchUp(r.db, patience)

	r.gateway.down.Store(true)
	r.exec("UPDATE item SET `unit price` = 4 WHERE id = 3")
	p.CatchUp(r.db, patience) // a known schema needs no registry
	r.exec("ALTER TABLE item ADD qty INT NOT NULL", "UPDATE item SET qty = 5")
	awaitKafkaError(p, errcode.SinkRegistryUnavailable)
	r.write("password", "wrong")
	r.gateway.down.Store(false)
	awaitKafkaError(p, errcode.SinkRegistryDenied)
	r.write("password", "right")
	p.CatchUp(r.db, patience)

	r.exec("ALTER TABLE item MODIFY code INT, MODIFY id BIGINT", "UPDATE item SET qty = 6")
	if p.Wait(patience) == 0 || strings.Count(p.Log(), `error="`+errcode.SinkSchemaRejected.Tag()) < 3 {
		t.Fatal("the incompatible schema did not stop every sink")
	}
	if n := strings.Count(p.Log(), "column code changed from string to int"); n < 3 {
		t.Errorf("%d of 3 rejections name the column:\n%s", n, p.Log())
	}
	r.command("check", errcode.SinkSchemaRejected.Tag(), 2) // without admin_url, it cannot know
	allowAnySchema(t, r.name+"-value")
	r.pulsar.Admin("PUT", "namespaces/public/"+r.name+"/schemaCompatibilityStrategy", `"ALWAYS_COMPATIBLE"`)
	r.command("check", errcode.SinkSchemaRejected.Tag(), 0)
	p = process.Start(t, r.config)
	p.CatchUp(r.db, patience)
	p.Stop()

	messages := python(t, confluentKafka, "avro_kafka", testenv.Kafka(t).Bootstrap[0], testenv.SchemaRegistry(t).URL,
		r.name, r.name+".ddl", r.name+".transaction", "__debezium-heartbeat."+r.name)
	expectItemHistory(t, messages)
	all := string(bytes.Join(messages, nil))
	for _, want := range []string{`.item ADD qty INT NOT NULL"`, `.item", "event_count": 2}]`, `"total_order": 2`, `{"serverName": "` + r.name} {
		if !strings.Contains(all, want) {
			t.Errorf("no message contains %s", want)
		}
	}
	var schema struct{ Value json.RawMessage }
	if err := json.Unmarshal(r.command("preview --sink pulsar --schemas --json", `"name":"Envelope"`, 1), &schema); err != nil {
		t.Fatal(err)
	}
	expectItemHistory(t, python(t, pulsarPython, "avro_pulsar", r.pulsar.URL, string(schema.Value), "public/"+r.name+"/item", strconv.Itoa(len(itemHistory))))
}

// TestAvroStableTypes widens every kind of number. Nothing may stop, and a reader with
// the first schema must see the right values.
func TestAvroStableTypes(t *testing.T) {
	testenv.FullOnly(t) // a variant of TestAvro
	r := newAvroRun(t)
	r.config = strings.NewReplacer("types: declared, ", "", "types: declared", "", "codec: avro}", "codec: avro, tables: [none.none]}").Replace(r.config)
	r.write("config.yaml", r.config)
	r.exec("CREATE TABLE item (id INT PRIMARY KEY, small TINYINT, weight FLOAT, price DECIMAL(10,2), sold DATETIME, opens TIME, seen TIMESTAMP NULL)",
		"INSERT INTO item VALUES (1, 2, 0.5, 12.34, '2024-01-01', '01:00', '2024-01-01')")
	schemas := func() []byte { return r.command("preview --sink pulsar --schemas --json", `"name":"Envelope"`, 1) }
	first := schemas()
	p := process.Start(t, r.config)
	awaitSnapshot(p)
	r.exec("ALTER TABLE item MODIFY id BIGINT UNSIGNED, MODIFY small INT UNSIGNED, MODIFY weight DOUBLE, MODIFY price DECIMAL(12,4), "+
		"MODIFY sold DATETIME(6), MODIFY opens TIME(6), MODIFY seen TIMESTAMP(6) NULL", "UPDATE item SET id = 2")
	p.CatchUp(r.db, patience)
	p.Stop()
	if now := schemas(); !bytes.Equal(now, first) {
		t.Errorf("the schema changed from\n%s\nto\n%s", first, now)
	}
	var schema struct{ Value json.RawMessage }
	if err := json.Unmarshal(first, &schema); err != nil {
		t.Fatal(err)
	}
	messages := python(t, pulsarPython, "avro_pulsar", r.pulsar.URL, string(schema.Value), "public/"+r.name+"/item", "4")
	row := regexp.MustCompile(`"small": 2, "weight": 0.5, "price": "12.34", "sold": 1704067200000000, "opens": 3600000000, "seen": 1704067200000000`)
	if all := bytes.Join(messages, []byte("\n")); len(row.FindAll(all, -1)) != 3 {
		t.Errorf("want the same row three times in\n%s", all)
	}
}

// TestAvroReportsUnitChanges makes changes that registries accept although they alter values.
func TestAvroReportsUnitChanges(t *testing.T) {
	testenv.FullOnly(t) // a variant of TestAvro
	r := newAvroRun(t)
	r.exec("CREATE TABLE item (id INT PRIMARY KEY, price DECIMAL(10,2), sold DATETIME)", "INSERT INTO item VALUES (1, 12.34, NOW())")
	p := process.Start(t, r.config)
	awaitSnapshot(p)
	p.CatchUp(r.db, patience)
	r.exec("ALTER TABLE item MODIFY price DECIMAL(12,4), MODIFY sold DATETIME(6)")
	const change = "column price changed from bytes (decimal with scale 2) to bytes (decimal with scale 4), column sold changed from long (milliseconds) to long (microseconds)"
	r.command("check", change, 3)
	r.exec("UPDATE item SET price = 1")
	p.Await("a warning of each sink", patience, func(report *admin.Report) bool {
		return report.Healthy() && !slices.ContainsFunc(report.Destinations[0].Sinks, func(s admin.Sink) bool { return !strings.Contains(fmt.Sprint(s.Notes().Warnings), change) })
	})
	p.Stop()
}

// itemHistory has each message's key, op, price, quantity and linked key.
var itemHistory = []string{
	"1 r -1.50 0 ", "1 u -1.50 5 ", "1 u -1.50 6 ",
	"2 r 2.00 0 ", `2 d  0 {"id":3}`, `2   0 {"id":3}`,
	`3 c 2.00 0 {"id":2}`, "3 u 4.00 0 ", "3 u 4.00 5 ", "3 u 4.00 6 ",
}

func expectItemHistory(t *testing.T, lines [][]byte) {
	t.Helper()
	var history []string
	partitions := map[any]int{}
	for _, line := range lines {
		var m struct {
			Partition int
			Headers   map[string]string
			Key       struct{ ID any }
			Value     struct {
				Op    string
				After struct {
					Price string `json:"unit_price"`
					Qty   int
				}
			}
		}
		if err := json.Unmarshal(line, &m); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		if _, isRow := m.Key.ID.(float64); !isRow {
			continue
		}
		if first, seen := partitions[m.Key.ID]; seen && first != m.Partition {
			t.Errorf("I4: the row moved from partition %d: %s", first, line)
		}
		partitions[m.Key.ID] = m.Partition
		history = append(history, fmt.Sprintf("%v %s %s %d %s", m.Key.ID, m.Value.Op, m.Value.After.Price, m.Value.After.Qty,
			m.Headers["__debezium.newkey"]+m.Headers["__debezium.oldkey"]))
	}
	slices.SortStableFunc(history, func(a, b string) int { return cmp.Compare(a[0], b[0]) })
	if !slices.Equal(history, itemHistory) {
		t.Errorf("got %q, want %q", history, itemHistory)
	}
}
