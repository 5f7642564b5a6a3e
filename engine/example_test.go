package engine_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/server"
)

func ExampleConsume() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cfg := &config.Config{Destinations: []config.Destination{{
		Name:   "shop",
		Source: config.Source{Address: []string{"localhost:3306"}, User: "binlogmq", Password: config.Secret(os.Getenv("MYSQL_PWD"))},
		Tables: []string{"shop.orders"},
		Start:  config.StartSnapshot,
	}}}
	err := engine.Consume(ctx, cfg, "billing", func(ctx context.Context, c engine.Change) error {
		if c.Op == event.Delete {
			fmt.Println("deleted", c.Before["id"])
			return nil
		}
		var order struct {
			ID         int64
			CustomerID *int64 // customer_id, which may be NULL
			Amount     string `db:"total"`
			Note       sql.NullString
		}
		if err := c.After.Scan(&order); err != nil {
			return err
		}
		fmt.Println("order", order.ID, order.Amount)
		return nil
	})
	if err != nil {
		log.Print(err)
	}
}

func ExampleEngine_Run() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	cfg, err := config.Load("config.yaml")
	if err != nil {
		log.Fatal(err)
	}
	e, err := engine.New(cfg, engine.Options{})
	if err != nil {
		log.Fatal(err)
	}
	if err := e.Run(ctx); err != nil { // cancel ctx to shut down gracefully
		log.Fatal(err)
	}
}

func ExampleEngine_Server() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	cfg, err := config.Load("config.yaml")
	if err != nil {
		log.Fatal(err)
	}
	e, err := engine.New(cfg, engine.Options{})
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		c := e.Server().Client(server.Identity{Destination: "shop", Client: "billing"})
		for ctx.Err() == nil && e.WaitReady(ctx, "shop") == nil {
			log.Print(subscribe(ctx, c)) // a failover or restart ends the subscription
			time.Sleep(time.Second)
		}
	}()
	if err := e.Run(ctx); err != nil {
		log.Fatal(err)
	}
}

func subscribe(ctx context.Context, c *server.Client) error {
	if err := c.Subscribe(ctx, "shop.orders"); err != nil {
		return err
	}
	defer c.Disconnect(context.WithoutCancel(ctx)) // an unacknowledged batch comes again
	for {
		batch, err := c.GetWithoutAck(ctx, server.Size{Rows: 1000}, server.WaitAny)
		if err != nil {
			return err
		}
		for change, err := range engine.Changes(batch.Events...) {
			if err != nil {
				return err
			}
			row := change.After
			if change.Op == event.Delete {
				row = change.Before
			}
			var order struct{ ID int64 }
			if err := row.Scan(&order); err != nil {
				return err
			}
			fmt.Println(change.Op, order.ID, change.Position.GTID)
		}
		if err := c.Ack(ctx, batch.ID, nil); err != nil {
			return err
		}
	}
}
