//go:build integration

package verify

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// newLedgerPipeline returns a pipeline with a ledger of one row, and 20 parents of two children each.
func newLedgerPipeline(t *testing.T) *pipeline {
	return newPipeline(t, testenv.MySQL(t, "mysql"),
		"CREATE TABLE ledger (id INT PRIMARY KEY)",
		"INSERT INTO ledger VALUES (1)",
		"CREATE TABLE parent (id INT PRIMARY KEY)",
		"CREATE TABLE child (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE)",
		"INSERT INTO parent SELECT n FROM "+numbers(20),
		"INSERT INTO child SELECT n, 1 + n % 20 FROM "+numbers(40))
}

// writeLedger inserts the IDs from 2 on, until stop is called. That returns the last one.
func (p *pipeline) writeLedger() (stop func() int) {
	ctx, cancel := context.WithCancel(context.Background())
	conn := p.mysql.Connect(p.db)
	var writer sync.WaitGroup
	last := 1
	writer.Go(func() {
		for retry.Sleep(ctx, 50*time.Millisecond) == nil {
			last++
			p.writing.Lock()
			_, err := conn.Execute(fmt.Sprintf("INSERT INTO ledger VALUES (%d)", last))
			p.writing.Unlock()
			if err != nil {
				p.t.Error(err)
				return
			}
		}
	})
	stop = func() int {
		cancel()
		writer.Wait()
		return last
	}
	p.t.Cleanup(func() { stop() })
	return stop
}

// expectLedger requires the IDs from 1 to last, in order. With replays, earlier ones may come again.
func expectLedger(t *testing.T, sink string, last int, replays bool, read func(each func(workload.Message))) {
	t.Helper()
	next := 1
	read(func(m workload.Message) {
		var row struct{ ID int }
		if err := json.Unmarshal(m.Value, &row); err != nil {
			t.Fatalf("sink %s: %v in %q", sink, err, m.Value)
		}
		switch {
		case row.ID == next:
			next++
		case row.ID > next || !replays:
			t.Fatalf("sink %s: got ID %d with the headers %v, want %d", sink, row.ID, m.Headers, next)
		}
	})
	if next != last+1 {
		t.Errorf("sink %s has %d of %d changes", sink, next-1, last)
	}
}

// brokerFault takes one broker down, and brings it back.
type brokerFault struct{ begin, end func() }

// I7, I12, I17: nothing is lost or duplicated, nobody is asked, and mirrors become equal.
func TestAnyKafkaBrokerMayFail(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	kafka := testenv.NewKafka(t, 3)
	p := newLedgerPipeline(t)
	deliveries := []string{"sequenced", "transactional", "at_least_once"}
	var sinks []string
	for _, delivery := range deliveries {
		tables := "$DB.*"
		if delivery == "at_least_once" { // its repairs delete nothing, so it cannot follow cascades
			tables = "$DB.ledger"
		}
		sinks = append(sinks, fmt.Sprintf(`{name: %[1]s, topic: "%[1]s.{table}", tables: [%[2]q], codec: flat, kafka: {brokers: %[3]q, delivery: %[1]s}, %[4]s}`,
			delivery, tables, kafka.Bootstrap[0], unauditedMirror))
	}
	p.start("snapshot", sinks...)
	p.awaitProofs()
	stop := p.writeLedger()

	round := 0
	for broker := 1; broker <= 3; broker++ {
		for _, fault := range []brokerFault{
			{func() { kafka.Kill(broker) }, func() { kafka.Restart(broker) }},
			{func() { kafka.Pause(broker) }, func() { kafka.Resume(broker) }},
		} {
			round++
			fault.begin()
			p.exec(fmt.Sprintf("DELETE FROM parent WHERE id=%d", round))
			p.awaitProofs()

			p.exec(fmt.Sprintf("DELETE FROM parent WHERE id=%d", 10+round))
			p.child.Kill()
			if broker == 1 { // a new process knows only the file's address
				fault.end()
			}
			p.start("snapshot", sinks...)
			if broker != 1 {
				fault.end()
			}
		}
	}

	last := stop()
	p.awaitProofs()
	p.expect(0, "--strict", nil)
	for _, delivery := range deliveries {
		expectLedger(t, delivery, last, delivery == "at_least_once", func(each func(workload.Message)) {
			consume.Kafka(t, kafka.Bootstrap, delivery+".ledger", true, each)
		})
	}
}

// I7, I12, I17, as above. The sink "one" has no admin service while the first broker is down.
func TestAnyPulsarBrokerMayFail(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	cluster := testenv.NewPulsarCluster(t, 2)
	first := cluster.Brokers[0].AdminURL
	both := first + "," + strings.TrimPrefix(cluster.Brokers[1].AdminURL, "http://")
	p := newLedgerPipeline(t)
	const sink = `{name: %[1]s, topic: "%[1]s.{table}", tables: [%[2]q], codec: flat, pulsar: {url: %[3]q, admin_url: %[4]q}, %[5]s}`
	sinks := []string{
		fmt.Sprintf(sink, "both", "$DB.*", cluster.URL, both, unauditedMirror),
		fmt.Sprintf(sink, "one", "$DB.ledger", cluster.URL, first, unauditedMirror),
	}
	p.start("snapshot", sinks...)
	p.awaitProofs()
	stop := p.writeLedger()

	round := 0
	for _, broker := range cluster.Brokers {
		thaw := func() { // its ZooKeeper session has expired
			broker.Kill()
			broker.Restart()
		}
		for _, fault := range []brokerFault{{broker.Kill, broker.Restart}, {broker.Pause, thaw}} {
			round++
			fault.begin()
			p.exec(fmt.Sprintf("DELETE FROM parent WHERE id=%d", round),
				fmt.Sprintf("CREATE TABLE added%d (id INT PRIMARY KEY)", round), fmt.Sprintf("INSERT INTO added%d VALUES (1)", round))
			p.catchUp(len(sinks))
			p.child.Kill()
			p.start("snapshot", sinks...)
			fault.end()
			p.awaitProofs()
		}
	}

	last := stop()
	p.awaitProofs()
	p.expect(0, "--strict", nil)
	for _, name := range []string{"both", "one"} {
		expectLedger(t, name, last, false, func(each func(workload.Message)) {
			consume.Pulsar(t, cluster.Brokers[1].URL, "persistent://public/default/"+name+".ledger", each)
		})
	}
}
