//go:build integration

package consumers

import (
	"fmt"
	"slices"
	"strings"
)

var tables = []string{"customers", "orders", "archive"}

// The tables of the guide, with more rows, and one to truncate.
const createTables = `
CREATE TABLE customers (id INT PRIMARY KEY, name VARCHAR(100) NOT NULL, email VARCHAR(100), phone VARCHAR(20));
CREATE TABLE orders (
  id INT PRIMARY KEY, customer_id INT, status ENUM('draft', 'new', 'paid'), total DECIMAL(8, 2), note MEDIUMTEXT,
  FOREIGN KEY (customer_id) REFERENCES customers (id) ON DELETE CASCADE ON UPDATE CASCADE
);
CREATE TABLE archive LIKE orders;
INSERT INTO customers WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 20)
  SELECT n, CONCAT('Zoë ', n), CONCAT(n, '@example.com'), IF(n % 2, '555-0101', NULL) FROM s;
INSERT INTO orders WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 120)
  SELECT n, NULLIF(n % 19, 0), ELT(n % 4, 'draft', 'new', 'paid'), NULLIF(n % 23, 0) * 1.1, ELT(n % 3, '"gift" 😀', '') FROM s;
INSERT INTO archive SELECT * FROM orders WHERE id <= 40`

// A round has one change of each kind. Those that republish rows come first, so that they hide no lost update.
type round struct{ alter, unlogged, beforeKill, afterKill string }

var beforePause = round{
	alter:    `ALTER TABLE orders ADD channel VARCHAR(10) NOT NULL DEFAULT 'web'`,
	unlogged: `UPDATE orders SET total = 0.5, customer_id = 2 WHERE id = 1; DELETE FROM orders WHERE id = 2`,
	beforeKill: `
UPDATE orders SET status = 'paid', total = total + 0.05, note = NULL WHERE id % 7 = 0;
DELETE FROM orders WHERE id % 10 = 0;
UPDATE orders SET id = id + 1000 WHERE id % 13 = 0`,
	afterKill: `
INSERT INTO orders (id, customer_id, status, total) VALUES (10, 5, 'new', 999999.99), (121, 20, 'paid', -1);
UPDATE customers SET id = 103 WHERE id = 3;
DELETE FROM customers WHERE id = 4;
TRUNCATE archive;
INSERT INTO archive SELECT id, customer_id, status, total, note FROM orders WHERE id BETWEEN 31 AND 60`,
}

var duringPause = round{
	alter:    `ALTER TABLE orders ADD created DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP`,
	unlogged: `UPDATE customers SET name = 'Ada' WHERE id = 1; DELETE FROM orders WHERE id = 5`,
	beforeKill: `
UPDATE orders SET status = 'draft', customer_id = 8 WHERE id % 14 = 7;
UPDATE orders SET id = id + 2000 WHERE id % 17 = 0;
DELETE FROM orders WHERE id % 10 = 1`,
	afterKill: `
INSERT INTO orders (id, customer_id, status, total) VALUES (11, 9, 'paid', 1), (122, 9, 'paid', 2);
DELETE FROM orders WHERE id = 122;
UPDATE orders SET status = 'paid' WHERE id % 10 = 2;
DELETE FROM orders WHERE id % 20 = 2;
UPDATE customers SET id = 106 WHERE id = 6;
DELETE FROM customers WHERE id IN (7, 103);
TRUNCATE archive`,
}

const afterLateStart = `
DELETE FROM orders WHERE id % 10 = 3;
UPDATE orders SET id = id + 4000, total = NULL WHERE id % 10 = 4;
UPDATE orders SET status = 'new' WHERE id % 10 = 5;
UPDATE customers SET name = 'Ben' WHERE id = 8;
INSERT INTO archive (id, total) VALUES (31, 3)`

func (m *mirror) change(r round) {
	m.exec(r.alter)
	m.settle()
	m.exec("SET sql_log_bin = 0;" + r.unlogged + "; SET sql_log_bin = 1")
	m.run("verify", "--repair", "--delete-extra", "--yes")
	m.exec(r.beforeKill)
	m.child.Kill()
	m.exec(r.afterKill)
	m.start()
	m.settle()
}

// mark writes rows to every partition, and returns a text that only they contain.
func (m *mirror) mark() (text string) {
	m.marks++
	text = fmt.Sprintf("mark %d.", m.marks)
	var values []string
	for id := 9000; id < 9000+8*partitions; id++ {
		values = append(values, fmt.Sprintf("(%d, '%s')", id, text))
	}
	for _, table := range tables {
		column := "note"
		if table == "customers" {
			column = "name"
		}
		m.exec(fmt.Sprintf("INSERT INTO %s (id, %s) VALUES %s ON DUPLICATE KEY UPDATE %[2]s = '%[4]s'", table, column, strings.Join(values, ", "), text))
	}
	m.settle()
	return text
}

// A timing says when a consumer runs. It is also a valid name for a subscription or a connector.
type timing string

const (
	continuous timing = "continuous"
	paused     timing = "paused"
	late       timing = "late"
)

// A consumer is a running recipe.
type consumer interface {
	pause()
	resume()
	// read returns the result of each query, or the reason why the consumer has stopped.
	read() (results, error)
	// queries returns the statements that give the same results in MySQL, by name.
	queries() map[string]string
}

// A judge checks a consumer while no changes are made.
type judge func(m *mirror, when timing, c consumer)

// play runs the scenario for each kind of consumer, which its function starts.
func (m *mirror) play(check judge, kinds ...func(timing) consumer) {
	running := map[timing][]consumer{}
	start := func(when timing) {
		for _, kind := range kinds {
			running[when] = append(running[when], kind(when))
		}
	}
	checkAll := func(timings ...timing) {
		for _, when := range timings {
			for _, c := range running[when] {
				check(m, when, c)
			}
		}
	}

	m.t.Log("starting the consumers")
	start(continuous)
	start(paused)
	m.catchUp(slices.Concat(running[continuous], running[paused])...)
	m.change(beforePause)
	m.catchUp(running[paused]...)
	for _, c := range running[paused] {
		c.pause()
	}

	m.t.Log("changing rows during the pause")
	m.broker.disconnect(m)
	m.change(duringPause)
	checkAll(continuous)
	m.broker.compact(m)
	for _, c := range running[paused] {
		c.resume()
	}
	checkAll(paused, continuous)

	m.t.Log("starting late")
	m.broker.age(m)
	start(late)
	checkAll(late)
	m.exec(afterLateStart)
	checkAll(continuous, paused, late)
}
