//go:build integration

package verify

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// writeForeignRow writes a flat row as another application would.
func (p *pipeline) writeForeignRow(k *testenv.KafkaCluster, topic, id string) {
	p.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Bootstrap...))
	if err != nil {
		p.t.Fatal(err)
	}
	defer client.Close()
	row := []byte(`{"id":` + id + `}`)
	err = client.ProduceSync(p.t.Context(), &kgo.Record{Topic: p.db + "." + topic, Key: row, Value: row}).FirstErr()
	if err != nil {
		p.t.Fatal(err)
	}
}

// holdsIDs checks the live keys of a flat topic.
func (p *pipeline) holdsIDs(k *testenv.KafkaCluster, topic, want string) {
	p.t.Helper()
	live := map[string]string{}
	consume.Kafka(p.t, k.Bootstrap, p.db+"."+topic, true, func(m workload.Message) {
		delete(live, string(m.Key))
		var row struct{ ID json.Number }
		if json.Unmarshal(m.Value, &row) == nil {
			live[string(m.Key)] = row.ID.String()
		}
	})
	if got := strings.Join(slices.Sorted(maps.Values(live)), " "); got != want {
		p.t.Errorf("topic %s has the IDs %q, want %q", topic, got, want)
	}
}

func TestMirrorOwnsItsKeysInCopiedTopics(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	from, to := testenv.Kafka(t), testenv.NewKafka(t, 1)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE parent (id INT PRIMARY KEY)", "INSERT INTO parent VALUES (1), (2), (3)")
	for _, child := range []string{"t", "shared"} {
		p.exec("CREATE TABLE "+child+" (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE)",
			"INSERT INTO "+child+" SELECT id, id FROM parent")
	}
	names := []string{"s", "x"}
	sinks := []string{p.kafka("s", "sequenced", eagerMirror), p.kafka("x", "transactional", eagerMirror)}
	p.start("snapshot", sinks...)
	for _, name := range names {
		p.reach(name, "t", admin.TableEqual, "")
		p.reach(name, "shared", admin.TableEqual, "")
		p.writeForeignRow(from, name+".shared", "8")
		p.control("pause --sink " + name)
	}
	consume.CopyKafka(t, from.Bootstrap, to.Bootstrap, p.db)
	p.exec("DELETE FROM parent WHERE id = 1")
	p.child.WriteConfig(p.configure("snapshot", strings.ReplaceAll(strings.Join(sinks, ", "), from.Bootstrap[0], to.Bootstrap[0])))
	p.control("reload")

	t.Log("only the sink's own leftovers can be adopted")
	for _, name := range names {
		p.control("resume --sink " + name)
	}
	for _, name := range names {
		p.runPrinted(p.reach(name, "t", admin.TableNeedsApproval, "1 keys have no row"))
		p.reach(name, "t", admin.TableEqual, "")
		p.holdsIDs(to, name+".t", "2 3")

		p.reach(name, "shared", admin.TableCannotConverge, "1 keys have no row")
		p.writeForeignRow(to, name+".shared", "9")
		p.control("recover --choice adopt --yes --tables $DB.shared --sink " + name)
		p.reach(name, "shared", admin.TableCannotConverge, "2 keys have no row")
		p.holdsIDs(to, name+".shared", "2 3 8 9")
	}

	t.Log("later deletes need no operator")
	p.exec("DELETE FROM parent WHERE id = 2")
	p.catchUp(len(sinks))
	for _, name := range names {
		p.reach(name, "t", admin.TableEqual, "")
		p.holdsIDs(to, name+".t", "3")
	}
}
