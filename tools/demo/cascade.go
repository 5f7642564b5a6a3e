package main

import (
	"fmt"

	"github.com/go-mysql-org/go-mysql/client"
)

// showCascade deletes a parent row, and waits until the consumers see its child deleted.
func showCascade(conn *client.Conn, committed *history, program *child, inboxes ...*inbox) error {
	fmt.Println("demo: deleting a customer. The cascade to the address is not in the binlog, so auto_repair publishes that delete.")
	for _, statement := range []string{
		"INSERT INTO shop.customers (id, name, email, version) VALUES (0, 'Test', 'test@example.com', 1)",
		"INSERT INTO shop.addresses VALUES (0, 0, 'Porto', 1)",
		"DELETE FROM shop.customers WHERE id = 0",
	} {
		if _, err := conn.Execute(statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	for _, table := range []string{"customers", "addresses"} {
		committed.steps[rowID{table, "0"}], committed.rows[table] = []step{{"insert", 1}, {"delete", 1}}, 2
	}
	if err := awaitAll(committed, program, inboxes...); err != nil {
		program.printLog()
		return err
	}
	fmt.Println("demo: the cascade was repaired on both brokers.")
	return nil
}
