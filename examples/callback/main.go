// Command callback prints the row changes of the tables in config.yaml.
package main

import (
	"context"
	"fmt"
	"log"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine"
)

func main() {
	cfg, err := config.Load("config.yaml")
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(engine.Consume(context.Background(), cfg, "printer", func(_ context.Context, c engine.Change) error {
		_, err := fmt.Println(c.Op, c.Schema, c.Table, c.Before, c.After)
		return err
	}))
}
