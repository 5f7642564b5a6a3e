//go:build integration

package consumers

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const (
	searchPage = "../../examples/search/README.md"
	loadedLine = "the first load is complete"

	searchKills = 10 // of each program
	// The workload changes only the orders up to busyOrders, so the others show whether a load is complete.
	busyOrders, quietOrders, itemsPerOrder = 100, 20000, 4
)

// A search is examples/search and its OpenSearch.
type search struct {
	*mirror
	example
	openSearch openSearch
	flags      []string
}

func (s *search) index(name string, flags ...string) *exampleRun {
	return s.launch(slices.Concat(s.flags, []string{"-index", name}, flags)...)
}

// load waits for the first load of an index, and logs its speed.
func (s *search) load(name string, flags ...string) *exampleRun {
	s.t.Helper()
	began := time.Now()
	run := s.index(name, flags...)
	for !strings.Contains(run.log.String(), loadedLine) {
		if time.Since(began) > patience {
			s.t.Fatalf("the load of %s does not end", name)
		}
		time.Sleep(20 * time.Millisecond)
	}
	const rows = quietOrders * (1 + itemsPerOrder)
	seconds := time.Since(began).Seconds()
	s.t.Logf("first load of %s: %d rows in %.1f s, or %.0f rows per second", name, rows, seconds, rows/seconds)
	s.requireLoaded()
	return run
}

// holders returns the indexes that the alias names.
func (s *search) holders() string {
	var aliases []struct{ Index string }
	s.openSearch.call("GET", "_cat/aliases/orders?format=json", "", &aliases)
	var names []string
	for _, alias := range aliases {
		names = append(names, alias.Index)
	}
	return strings.Join(names, ",")
}

// requireLoaded fails if a search lacks a quiet order or one of its items.
func (s *search) requireLoaded() {
	s.t.Helper()
	const query = `{"query": {"nested": {"path": "items", "score_mode": "sum", "query": {"constant_score": {"filter": {"match": {"items.name": "quiet"}}}}}}, "min_score": %d, "size": 0, "track_total_hits": true}`
	var answer struct {
		Hits struct{ Total struct{ Value int } }
	}
	s.openSearch.call("POST", "orders/_search", fmt.Sprintf(query, itemsPerOrder), &answer)
	if complete := answer.Hits.Total.Value; complete != quietOrders {
		s.t.Fatalf("the alias has %d of %d quiet orders with all their items", complete, quietOrders)
	}
}

// documents returns the orders and items that a search finds. Each row has its document's ID as a column.
func (s *search) documents() results {
	s.openSearch.call("POST", "orders/_refresh", "", nil)
	all := results{}
	path, body := "orders/_search?scroll=5m", `{"size": 5000, "sort": "_doc"}`
	for {
		var page struct {
			ScrollID string `json:"_scroll_id"`
			Hits     struct {
				Hits []struct {
					ID     string `json:"_id"`
					Source struct {
						Order row
						Items []row
					} `json:"_source"`
				}
			}
		}
		s.openSearch.call("POST", path, body, &page)
		if len(page.Hits.Hits) == 0 {
			s.openSearch.call("DELETE", "_search/scroll/_all", "", nil)
			return all
		}
		path = "_search/scroll"
		body = fmt.Sprintf(`{"scroll": "5m", "scroll_id": %q}`, page.ScrollID)
		for _, hit := range page.Hits.Hits {
			add := func(table string, r row) {
				named := row{"document": hit.ID}
				maps.Copy(named, r)
				all[table] = append(all[table], named)
			}
			add("orders", hit.Source.Order)
			for _, item := range hit.Source.Items {
				add("items", item)
			}
		}
	}
}

// requireEqual compares the alias with the join, and requires that the index hides nothing but items without an order.
func (s *search) requireEqual(index string) {
	s.t.Helper()
	s.settle()
	want := selectAll(s.db, map[string]string{
		"orders": "SELECT id AS document, orders.* FROM orders",
		"items":  "SELECT orders.id AS document, items.* FROM orders JOIN items ON items.order_id = orders.id",
	})
	ids := len(s.db.Query("SELECT id FROM orders UNION SELECT order_id FROM items WHERE order_id IS NOT NULL"))
	process.Retry(s.t, patience, func() error {
		if stored := s.openSearch.count(index, "") - 1; stored != ids { // one has the offsets
			return fmt.Errorf("%s has %d documents, want %d", index, stored, ids)
		}
		if d := compare(want, s.documents()); len(d.missing)+len(d.extra) > 0 {
			return fmt.Errorf("the documents differ from the join: %v", d)
		}
		return nil
	})
}

// randomStatement returns a change of the busy orders. IGNORE skips those that a key forbids.
func randomStatement(random *rand.Rand) string {
	order, other, item, n := 1+random.IntN(busyOrders), 1+random.IntN(busyOrders), 1+random.IntN(3*busyOrders), random.IntN(1000)
	insertOrder := fmt.Sprintf("INSERT IGNORE INTO orders (id, customer_id, total, note) VALUES (%d, %d, %d.10, '<\"Zoë\"> 😀')", order, 1+n%20, n)
	insertItem := fmt.Sprintf("INSERT IGNORE INTO items (id, order_id, name, quantity) VALUES (%d, %d, 'pen', %d)", item, order, n)
	statements := []string{
		insertOrder, insertOrder, insertOrder, insertItem, insertItem, insertItem, insertItem,
		"SET foreign_key_checks = 0;" + insertItem + "; SET foreign_key_checks = 1", // perhaps before its order
		fmt.Sprintf("UPDATE orders SET status = 'paid', total = %d WHERE id = %d", n, order),
		fmt.Sprintf("UPDATE items SET quantity = %d WHERE order_id = %d", n, order),
		fmt.Sprintf("UPDATE IGNORE items SET order_id = %d WHERE id = %d", order, item),
		fmt.Sprintf("UPDATE IGNORE items SET order_id = %d WHERE order_id = %d", other, order),
		fmt.Sprintf("UPDATE items SET order_id = NULL WHERE id = %d", item),
		fmt.Sprintf("DELETE FROM items WHERE id = %d", item),
		fmt.Sprintf("DELETE FROM orders WHERE id = %d", order),
		fmt.Sprintf("UPDATE IGNORE orders SET id = %d WHERE id = %d", other, order),
	}
	if random.IntN(100) == 0 { // cascades through two levels
		return fmt.Sprintf("DELETE FROM customers WHERE id = %d; INSERT INTO customers VALUES (%[1]d)", 1+n%20)
	}
	return statements[random.IntN(len(statements))]
}

// write runs random statements until stop is called.
func (s *search) write(random *rand.Rand) (stop func()) {
	conn := s.db.Connect(s.schema)
	ctx, cancel := context.WithCancel(s.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		scripts := 0
		for ; retry.Sleep(ctx, 20*time.Millisecond) == nil; scripts++ {
			for _, statement := range statements(randomStatement(random)) {
				if _, err := conn.Execute(statement); err != nil && !strings.Contains(err.Error(), "Deadlock") {
					s.t.Errorf("%s: %v", statement, err)
					return
				}
			}
		}
		s.t.Logf("the workload made %d random changes", scripts)
	})
	stop = func() {
		cancel()
		writer.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

func newSearch(t *testing.T) *search {
	page := readFile(t, searchPage)
	flags := regexp.MustCompile(`binlogmq init \S+ --kafka \S+ (.*)`).FindStringSubmatch(page)
	if flags == nil {
		t.Fatalf("%s has no init command", searchPage)
	}
	kafka, r := kafkaBroker{KafkaCluster: testenv.Kafka(t)}, recipe{t: t, flags: "--kafka BROKERS " + flags[1], text: page}
	m := newMirror(t, "mysql", r, kafka)
	m.exec(fmt.Sprintf(`CREATE TABLE customers (id INT PRIMARY KEY);
		CREATE TABLE orders (id BIGINT PRIMARY KEY, customer_id INT, status ENUM('new', 'paid'), total DECIMAL(8, 2), note TEXT,
			FOREIGN KEY (customer_id) REFERENCES customers (id) ON DELETE CASCADE);
		CREATE TABLE items (id INT PRIMARY KEY, order_id BIGINT, name VARCHAR(100), quantity INT,
			FOREIGN KEY (order_id) REFERENCES orders (id) ON DELETE CASCADE ON UPDATE CASCADE);
		INSERT INTO customers WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 20) SELECT n FROM s;
		INSERT INTO orders WITH RECURSIVE s(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 199)
			SELECT 1000000 + a.n * 200 + b.n, NULL, 'new', b.n * 1.1, 'leave it at the door' FROM s a, s b WHERE a.n * 200 + b.n < %d;
		INSERT INTO items WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < %d)
			SELECT id * 10 + n, id, 'a quiet item', n FROM orders, s`, quietOrders, itemsPerOrder))
	m.initialize(r.code("yaml", "shop", m.schema))
	s := &search{mirror: m, example: buildExample(t, "search"), openSearch: startOpenSearch(t)}
	s.flags = []string{
		"-kafka", kafka.Bootstrap[0], "-opensearch", s.openSearch.url,
		"-topic", m.schema + ".orders", "-heartbeats", "__debezium-heartbeat." + m.schema,
	}
	return s
}

func TestSearch(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s, seed := newSearch(t), testenv.Seed()
	t.Log("seed", seed)
	random := rand.New(rand.NewPCG(seed, 0))

	t.Log("the first load and a random workload, with kills of both programs")
	stopWriting := s.write(rand.New(rand.NewPCG(seed, 1)))
	first := s.index("orders-1")
	s.start()
	for kill := range 2 * searchKills {
		switch kill {
		case 0: // the next kills hit the load
			process.Eventually(t, "the first documents", patience, func() bool {
				return s.openSearch.try("GET", "orders-1/_doc/binlogmq:progress", "", nil) == nil
			})
		case searchKills: // and the rest the stream
			process.Eventually(t, "the alias", patience, func() bool { return s.holders() != "" })
			s.exec("ALTER TABLE items ADD color VARCHAR(10) NOT NULL DEFAULT 'blue'")
		}
		time.Sleep(time.Duration(random.Int64N(int64(2 * time.Second))))
		if s.holders() != "" {
			s.requireLoaded()
		}
		if kill%2 == 0 {
			first.kill()
			first = s.index("orders-1")
		} else {
			s.child.Kill()
			s.start()
			s.child.AwaitReady()
		}
	}
	stopWriting()
	s.requireEqual("orders-1")
	var answer struct{ Count int }
	s.openSearch.call("GET", "orders/_count?q=order.status:paid", "", &answer)
	if paid := len(s.db.Query("SELECT 1 FROM orders WHERE status = 'paid'")); answer.Count != paid {
		t.Errorf("the guide's query finds %d of %d orders", answer.Count, paid)
	}

	t.Log("a rebuild that makes the new column searchable")
	const blue = `{"query": {"nested": {"path": "items", "query": {"term": {"items.color": "blue"}}}}}`
	if found := s.openSearch.count("orders", blue); found != 0 {
		t.Errorf("an unmapped column matches %d orders", found)
	}
	definition := strings.Replace(readFile(t, s.dir+"/index.json"), `"quantity":`, `"color": {"type": "keyword"}, "quantity":`, 1)
	withColor := []string{"-definition", writeFile(t, "index.json", definition)}
	second := s.load("orders-2", withColor...)
	if found := s.openSearch.count("orders", blue); found < quietOrders {
		t.Errorf("the new column matches %d orders", found)
	}
	s.requireEqual("orders-2")

	t.Log("the old program does not take the alias back")
	first.kill()
	first = s.index("orders-1")
	s.exec("INSERT INTO orders (id) VALUES (999999)")
	process.Retry(t, patience, func() error { return s.openSearch.try("GET", "orders-1/_doc/999999", "", nil) })
	time.Sleep(5 * time.Second) // several heartbeats
	if holders := s.holders(); holders != "orders-2" {
		t.Errorf("the alias names %q", holders)
	}
	first.kill()

	t.Log("a deleted index is loaded again, but is not complete while binlogmq is down")
	s.child.Kill()
	s.openSearch.call("DELETE", "orders-2", "", nil)
	process.Retry(t, patience, func() error { return s.openSearch.try("GET", "orders-2/_doc/999999", "", nil) })
	time.Sleep(5 * time.Second) // for the other partitions
	if holders := s.holders(); holders != "" {
		t.Errorf("the alias names %q without a new heartbeat", holders)
	}
	s.start()
	process.Eventually(t, "the alias", patience, func() bool { return s.holders() != "" })
	s.requireLoaded()
	s.requireEqual("orders-2")
	second.kill()

	t.Log("a restart restores a missing alias")
	s.openSearch.call("DELETE", "orders-2/_alias/orders", "", nil)
	second = s.index("orders-2")
	process.Eventually(t, "the alias", patience, func() bool { return s.holders() == "orders-2" })
	second.kill()

	s.moveToNewTopic()
}

func (s *search) moveToNewTopic() {
	s.t.Log("a rebuild from a new topic, which then gets more partitions")
	topic := s.schema + ".search"
	s.configure(s.expand("routes: [{table: $DB.orders, topic: $DB.search}, {table: $DB.items, topic: $DB.search}]"))
	s.run("reload")
	refused := s.index("orders-2", "-topic", topic)
	refused.awaitLog("built from another topic")
	refused.kill()
	s.settle()
	third := s.load("orders-3", "-topic", topic) // the only load that reads each row once
	s.requireEqual("orders-3")

	added, err := s.broker.(kafkaBroker).Admin().CreatePartitions(s.t.Context(), 1, topic)
	must(s.t, err)
	must(s.t, added.Error())
	third.awaitLog("has new partitions")
}
