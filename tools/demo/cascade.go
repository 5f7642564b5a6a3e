package main

import (
	"fmt"

	"github.com/go-mysql-org/go-mysql/client"
)

// showCascade deletes the parent in existingRows, and waits until the consumers see its child deleted.
func showCascade(conn *client.Conn, committed *history, program *child, inboxes ...*inbox) error {
	fmt.Println("demo: deleting a customer. The cascade to the address is not in the binlog, so the mirror publishes that delete.")
	if _, err := conn.Execute("DELETE FROM shop.customers WHERE id = 0"); err != nil {
		return fmt.Errorf("deleting the customer: %w", err)
	}
	for _, table := range []string{"customers", "addresses"} {
		committed.add(rowID{table, "0"}, step{"delete", 1})
		committed.rows[table]++
	}
	if err := awaitAll(committed, program, inboxes...); err != nil {
		program.printLog()
		return err
	}
	fmt.Println("demo: the cascade was repaired on both brokers.")
	return nil
}
