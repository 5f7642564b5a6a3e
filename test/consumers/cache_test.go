//go:build integration

package consumers

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// oldOrders is the number of orders that only the snapshot publishes. It takes the cache many batches.
const oldOrders = 20000

// A cache is examples/cache and its Redis.
type cache struct {
	*mirror
	example
	client, port  string // of redis-cli
	flags, topics []string
	copying       *exampleRun
	inserted      int // orders, by all calls of write
}

func newCache(m *mirror, kafka string, tables ...string) *cache {
	t := m.t
	server, address := testenv.Tool(t, "redis-server"), process.FreeAddress(t)
	host, port, err := net.SplitHostPort(address)
	must(t, err)
	c := &cache{mirror: m, example: buildExample(t, "cache"), client: filepath.Join(filepath.Dir(server), "redis-cli"), port: port}
	startProgram(t, exec.CommandContext(t.Context(), server, "--bind", host, "--port", port, "--save", "", "--dir", t.TempDir(), "--loglevel", "warning"))
	process.Retry(t, patience, func() error { return exec.Command(c.client, "-p", port, "PING").Run() })

	c.flags = []string{"-kafka", kafka, "-redis", "redis://" + address, "-heartbeats", "__debezium-heartbeat." + m.schema}
	for _, table := range tables {
		c.topics = append(c.topics, m.schema+"."+table)
	}
	return c
}

func (c *cache) startCopying(flags ...string) {
	c.copying = c.launch(slices.Concat(c.flags, flags, c.topics)...)
}

func (c *cache) redis(args ...string) []byte {
	out, err := exec.Command(c.client, append([]string{"-e", "-p", c.port}, args...)...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v: %s", args[0], err, out)
	}
	return out
}

// look returns, as of one moment, whether the cache is ready and how many old orders it has.
func (c *cache) look() (ready bool, old int) {
	const script = `local n = 0
for id = 1000001, 1000000 + ARGV[2] do n = n + redis.call('EXISTS', ARGV[1] .. '{"id":' .. id .. '}') end
return redis.call('EXISTS', 'cache:ready') .. ' ' .. n`
	out := c.redis("EVAL", script, "0", "cache:row:"+c.schema+".orders:", fmt.Sprint(oldOrders))
	_, err := fmt.Sscan(string(out), &ready, &old)
	must(c.t, err)
	return ready, old
}

// await fails if the cache is ever ready without all old orders.
func (c *cache) await(what string, done func(ready bool, old int) bool) {
	c.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(10 * time.Millisecond) {
		ready, old := c.look()
		switch {
		case ready && old < oldOrders:
			c.t.Fatalf("waiting for %s: the cache is ready with %d of %d old orders", what, old, oldOrders)
		case done(ready, old):
			return
		case time.Now().After(deadline):
			c.t.Fatalf("waiting for %s: ready is %t, with %d old orders", what, ready, old)
		}
	}
}

func (c *cache) awaitReady() {
	c.t.Helper()
	c.await("ready", func(ready bool, _ int) bool { return ready })
}

// rows returns the cached rows of each table.
func (c *cache) rows() results {
	const script = `local rows = {}
for _, key in ipairs(redis.call('KEYS', ARGV[1])) do table.insert(rows, redis.call('GET', key)) end
return '[' .. table.concat(rows, ',') .. ']'`
	all := results{}
	for _, table := range tables {
		var rows []row
		decoder := json.NewDecoder(bytes.NewReader(c.redis("EVAL", script, "0", "cache:row:"+c.schema+"."+table+":*")))
		decoder.UseNumber()
		must(c.t, decoder.Decode(&rows))
		all[table] = rows
	}
	return all
}

func (c *cache) requireEqual() {
	c.t.Helper()
	c.settle()
	want := selectAll(c.db, tableQueries())
	process.Retry(c.t, patience, func() error {
		if d := compare(want, c.rows()); len(d.missing)+len(d.extra) > 0 {
			return fmt.Errorf("the cache differs from MySQL: %v", d)
		}
		return nil
	})
}

// write changes orders until stop is called. It deletes no old one.
func (c *cache) write() (stop func()) {
	conn, done := c.db.Connect(c.schema), make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		defer conn.Close()
		for {
			select {
			case <-done:
				return
			case <-time.After(50 * time.Millisecond):
			}
			i := c.inserted
			c.inserted++
			for _, statement := range []string{
				fmt.Sprintf("UPDATE orders SET total = %d WHERE id = %d", i, 1000001+i*7919%oldOrders),
				fmt.Sprintf("INSERT INTO orders (id, total) VALUES (%d, 1)", 2000000+i),
				fmt.Sprintf("DELETE FROM orders WHERE id = %d", 2000000+i/2),
			} {
				if _, err := conn.Execute(statement); err != nil {
					c.t.Error(err)
					return
				}
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(done)
		writer.Wait()
	})
	c.t.Cleanup(stop)
	return stop
}

func (m *mirror) insertOldOrders() {
	m.exec(fmt.Sprintf(`INSERT INTO orders (id, total) WITH RECURSIVE s(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 199)
		SELECT 1000001 + a.n * 200 + b.n, b.n FROM s a, s b WHERE a.n * 200 + b.n < %d`, oldOrders))
}

func TestCache(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, delivery := range []string{"sequenced", "transactional"} {
		t.Run(delivery, func(t *testing.T) { testCache(t, delivery) })
	}
}

func testCache(t *testing.T, delivery string) {
	kafka, r := kafkaBroker{KafkaCluster: testenv.Kafka(t)}, readRecipe(t, guide, "Redis, as a cache")
	r.brokerKeys = section{"delivery": delivery}
	m := newMirror(t, "mysql", r, kafka)
	m.exec(createTables)
	m.insertOldOrders()
	m.initialize(r.block("yaml"))
	c := newCache(m, kafka.Bootstrap[0], tables...)

	t.Log("a slow snapshot under load, and kills of both programs")
	file := readFile(t, m.file)
	slow := strings.Replace(file, "      sinks:", "      snapshot: {rows_per_second: 100}\n      sinks:", 1)
	if slow == file {
		t.Fatalf("cannot limit the snapshot in:\n%s", file)
	}
	normal := m.file
	m.file = filepath.Join(filepath.Dir(normal), "slow.yaml")
	must(t, os.WriteFile(m.file, []byte(slow), 0o600))
	stopWriting := c.write()
	c.startCopying()
	m.start()
	c.await("the first rows", func(_ bool, old int) bool { return old > 300 })
	c.copying.kill()
	c.startCopying()
	_, before := c.look()
	c.await("more rows", func(_ bool, old int) bool { return old > before+300 })
	m.child.Kill()
	m.file = normal
	m.start()
	c.awaitReady()
	stopWriting()
	c.requireEqual()

	t.Log("cascades, while the cache is down")
	c.copying.kill()
	m.exec("DELETE FROM customers WHERE id = 4; UPDATE customers SET id = 103 WHERE id = 3")
	m.settle()
	commands := c.sets()
	c.startCopying()
	c.requireEqual()
	if copied := c.sets() - commands; copied >= oldOrders {
		t.Errorf("the cache did not resume at its offsets: it wrote %d keys", copied)
	}

	t.Log("an emptied Redis, under load and while idle")
	stopWriting = c.write()
	c.redis("FLUSHALL")
	c.await("the first rows", func(_ bool, old int) bool { return old > 0 })
	c.redis("FLUSHALL")
	c.awaitReady()
	stopWriting()
	c.requireEqual()
	c.redis("FLUSHALL")
	c.awaitReady()
	c.requireEqual()

	t.Log("old heartbeats do not make it ready")
	m.child.Kill()
	c.redis("FLUSHALL")
	c.await("the old rows", func(_ bool, old int) bool { return old == oldOrders })
	if ready, _ := c.look(); ready {
		t.Error("the cache is ready without a new heartbeat")
	}
	m.start()
	c.awaitReady()
}

func (c *cache) isReady() bool { return string(c.redis("EXISTS", "cache:ready")) == "1\n" }

func TestCacheIsReadyOnlyWhileRight(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	kafka, r := kafkaBroker{KafkaCluster: testenv.Kafka(t)}, readRecipe(t, guide, "Redis, as a cache")
	m := newMirror(t, "mysql", r, kafka)
	m.exec(createTables + "; CREATE TABLE later LIKE customers")
	m.publish(r.block("yaml"))
	c := newCache(m, kafka.Bootstrap[0], "customers", "orders", "later")
	later := m.schema + ".later"
	flags := []string{"-max-lag", "5s", "-may-be-empty", later}
	awaitReady := func() { process.Eventually(t, "ready", patience, c.isReady) }
	awaitExpiry := func() { process.Eventually(t, "the expiry", time.Minute, func() bool { return !c.isReady() }) }
	// A program that fails starts again each second, and each start is a chance to set the key.
	requireUnready := func(logged string) {
		t.Helper()
		c.copying.awaitLog(logged)
		for end := time.Now().Add(5 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			if c.isReady() {
				t.Fatalf("the cache is ready after %q", logged)
			}
		}
	}

	t.Log("a missing topic")
	c.startCopying()
	requireUnready("there is no topic " + later)
	c.copying.kill()
	c.startCopying(flags...)
	awaitReady()

	t.Log("a full Redis")
	c.redis("CONFIG", "SET", "maxmemory", "1")
	awaitExpiry()
	requireUnready("OOM")
	c.redis("CONFIG", "SET", "maxmemory", "0")
	awaitReady()

	t.Log("binlogmq is down")
	m.child.Kill()
	awaitExpiry()
	m.start()
	awaitReady()

	t.Log("a frozen program, which must then catch up")
	must(t, c.copying.cmd.Process.Signal(syscall.SIGSTOP))
	m.insertOldOrders()
	m.exec("INSERT INTO later SELECT * FROM customers")
	m.settle()
	awaitExpiry()
	time.Sleep(5 * time.Second) // a goal that the program had not yet reached is now too old as well
	must(t, c.copying.cmd.Process.Signal(syscall.SIGCONT))
	c.awaitReady()
	process.Eventually(t, "a row of the new topic", patience, func() bool {
		return string(c.redis("EXISTS", "cache:row:"+later+`:{"id":1}`)) == "1\n"
	})

	t.Log("a dead program, and a deleted topic")
	c.copying.kill()
	awaitExpiry()
	m.exec("DROP TABLE later")
	deleted, err := kafka.Admin().DeleteTopic(t.Context(), later)
	must(t, cmp.Or(err, deleted.Err))
	c.startCopying(flags...)
	requireUnready("was deleted or recreated")
}

// sets returns the number of SET commands that Redis has run.
func (c *cache) sets() (calls int) {
	_, stats, _ := strings.Cut(string(c.redis("INFO", "commandstats")), "cmdstat_set:")
	_, err := fmt.Sscanf(stats, "calls=%d", &calls)
	must(c.t, err)
	return calls
}

// The guide's rules put an order, its items and their tombstones into one partition.
func TestOrdersWithTheirItems(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	kafka, r := kafkaBroker{KafkaCluster: testenv.Kafka(t)}, readRecipe(t, guide, "My program, from Kafka")
	_, r.text, _ = strings.Cut(readFile(t, searchPage), "\n## An order and its items\n")
	m := newMirror(t, "mysql", r, kafka)
	m.exec(`CREATE TABLE orders (id BIGINT PRIMARY KEY);
		CREATE TABLE items (id INT PRIMARY KEY, order_id BIGINT NOT NULL, FOREIGN KEY (order_id) REFERENCES orders (id) ON DELETE CASCADE);
		INSERT INTO orders WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 20) SELECT n FROM s;
		INSERT INTO items SELECT id + 100, id FROM orders`)
	m.publish(r.code("yaml", "shop", m.schema))
	m.exec("DELETE FROM items WHERE order_id = 1; DELETE FROM orders WHERE id = 2")
	m.settle()

	partitionOf, tombstones := map[string]string{}, 0
	consume.Kafka(t, kafka.Bootstrap, m.schema+".orders", false, func(message workload.Message) {
		var key row
		must(t, json.Unmarshal(message.Key, &key))
		order, partition := fmt.Sprint(cmp.Or(key["order_id"], key["id"])), fmt.Sprint(message.Partition)
		if earlier, seen := partitionOf[order]; seen && earlier != partition {
			t.Errorf("order %s is in the partitions %s and %s", order, earlier, partition)
		}
		partitionOf[order] = partition
		if message.Value == nil {
			tombstones++
		}
	})
	used := slices.Compact(slices.Sorted(maps.Values(partitionOf)))
	if len(partitionOf) != 20 || tombstones != 3 || len(used) != partitions {
		t.Errorf("%d tombstones, and the partitions %v", tombstones, partitionOf)
	}
}
