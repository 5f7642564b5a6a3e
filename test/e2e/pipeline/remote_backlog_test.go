//go:build integration

package pipeline

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// remoteTopic is the other region's copy of a table's topic.
type remoteTopic struct {
	*run
	broker *testenv.PulsarBroker
	table  string
	name   string
	rows   int
}

// backlogs returns the messages that the topic keeps for a consumer that reads nothing, and for replicators.
func (r *remoteTopic) backlogs() (consumer, replicators int) {
	for partition := range 2 {
		var stats struct {
			Subscriptions map[string]struct{ MsgBacklog int }
			Replication   map[string]struct{ ReplicationBacklog int }
		}
		text := r.broker.Admin(http.MethodGet, fmt.Sprintf("%s-partition-%d/stats?getPreciseBacklog=true", r.name, partition), "")
		if err := json.Unmarshal([]byte(text), &stats); err != nil {
			r.t.Fatal(err)
		}
		consumer += stats.Subscriptions["remote"].MsgBacklog
		replicators += stats.Replication["east"].ReplicationBacklog
	}
	return consumer, replicators
}

const rowsPerStep = 30

// insert adds rows, waits until they have arrived, and returns the replication backlog.
func (r *remoteTopic) insert() (backlog int) {
	for range rowsPerStep {
		r.rows++
		r.db.Exec(fmt.Sprintf("INSERT INTO %s.%s VALUES (%d)", r.schema, r.table, r.rows))
	}
	process.Eventually(r.t, "the rows in "+r.name, patience, func() bool {
		arrived, _ := r.backlogs()
		return arrived == r.rows
	})
	_, backlog = r.backlogs()
	return backlog
}

// reload makes the replicators start over, as a restart of the broker does.
func (r *remoteTopic) reload() { r.broker.Admin(http.MethodPut, r.name+"/unload", "") }

func (r *remoteTopic) expectNoBacklog() {
	process.Eventually(r.t, "the end of the backlog in "+r.name, patience, func() bool {
		_, backlog := r.backlogs()
		return backlog == 0
	})
	r.reload()
	if backlog := r.insert(); backlog != 0 {
		r.t.Errorf("%s has a replication backlog of %d again", r.name, backlog)
	}
}

// The sink is its topics' only producer (I8), so a region that replicates them back builds a
// backlog. Both commands of docs/guide/pulsar.md#geo-replication end that, and lose nothing.
func TestRemotePulsarBacklog(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	east, west := testenv.NewPulsarRegions(t)
	local := &pulsarTarget{broker: east, prefix: testenv.Name(t), format: "maxwell"}
	r := newRun(t, testenv.MySQL(t, "mysql"), local)
	expectWarning := func() {
		t.Helper()
		out := strings.Join(strings.Fields(r.binlogmq("check")), " ")
		if strings.Count(out, "replication backlog") != 1 {
			t.Errorf("want one warning of the backlog: %s", out)
		}
	}
	expectWarning() // before any table has a topic

	p := process.Start(t, r.config)
	awaitStreaming(p)
	withBacklog := func(table string) *remoteTopic {
		topic := &remoteTopic{run: r, broker: west, table: table, name: "persistent://public/default/" + local.prefix + "." + table}
		for _, region := range []*testenv.PulsarBroker{east, west} {
			region.Admin(http.MethodPut, topic.name+"/partitions?createLocalTopicOnly=true", "2")
		}
		west.Admin(http.MethodPut, topic.name+"/subscription/remote", "")
		r.db.Exec(fmt.Sprintf("CREATE TABLE %s.%s (id INT PRIMARY KEY)", r.schema, table))
		topic.insert()
		topic.reload()
		topic.insert()
		if backlog := topic.insert(); backlog < 2*rowsPerStep {
			t.Fatalf("two-way replication has a backlog of only %d, so the warning may be obsolete", backlog)
		}
		return topic
	}

	first := withBacklog("first")
	expectWarning()
	west.RunAdminScript("pulsar-admin topics set-replication-clusters --clusters west " + first.name)
	first.expectNoBacklog()

	second := withBacklog("second") // the namespace is still two-way
	west.RunAdminScript("pulsar-admin namespaces set-clusters --clusters west public/default")
	second.expectNoBacklog()

	p.Stop()
	for _, topic := range []*remoteTopic{first, second} {
		if got := len(local.read(t, topic.table)); got != topic.rows {
			t.Errorf("the sink's region has %d of the %d rows of %s", got, topic.rows, topic.name)
		}
	}
}
