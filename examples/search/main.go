// Search keeps one OpenSearch document for each order, with its items. See README.md.
//
// This file reads Kafka, join.go builds the documents, and index.go stores them.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	brokers    = flag.String("kafka", "127.0.0.1:9092", "Kafka brokers, separated by commas")
	topic      = flag.String("topic", "shop.orders", "the topic with orders and items")
	heartbeats = flag.String("heartbeats", "__debezium-heartbeat.shop", "the sink's heartbeat topic")
	searchURL  = flag.String("opensearch", "http://127.0.0.1:9200", "URL of OpenSearch, which may have USER:PASSWORD@")
	index      = flag.String("index", "orders-1", "the index to write; a new name starts a rebuild")
	alias      = flag.String("alias", "orders", "the name to search, which moves to the index after its first load")
	definition = flag.String("definition", "index.json", "file with the settings and mappings of a new index")
	orderID    = flag.String("order-id", "id", "the key column of orders")
	itemID     = flag.String("item-id", "id", "the column that identifies an item in its order")
	itemOrder  = flag.String("item-order", "order_id", "the column of items that names their order")
)

func main() {
	flag.Parse()
	if u, err := url.Parse(*searchURL); err != nil || u.Host == "" {
		log.Fatal("-opensearch must look like https://USER:PASSWORD@HOST:PORT") // the error may quote the password
	}
	if flag.NArg() > 0 {
		log.Fatal("usage: search [flags]")
	}
	for {
		log.Print("resuming from the offsets in the index after an error: ", run())
		time.Sleep(time.Second)
	}
}

// run indexes orders until something fails.
func run() error {
	ctx, stop := context.WithCancelCause(context.Background())
	defer stop(nil)
	consumer, err := connect(
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), // fail if the topic has lost messages
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), // a transaction's marker can be the last record of a partition
	)
	if err != nil {
		return err
	}
	defer consumer.Close()
	p, err := openIndex(ctx)
	if err != nil {
		return err
	}
	if err := p.checkTopic(ctx, consumer); err != nil {
		return err
	}
	if p.Loaded {
		if err := restoreAlias(ctx); err != nil {
			return err
		}
	}
	consumer.AddConsumePartitions(p.starts())

	loaded := make(chan []int64, 1)
	if !p.Loaded {
		go func() {
			ends, err := awaitLoad(ctx)
			if err != nil {
				stop(err)
			}
			loaded <- ends
		}()
	}
	var ends []int64 // nil until the topic has every old row
	for ctx.Err() == nil {
		if err := p.step(ctx, consumer); err != nil {
			stop(err)
			break
		}
		select {
		case ends = <-loaded:
		default:
		}
		if !p.Loaded && p.hasReached(ends) {
			if err := p.finishLoad(ctx); err != nil {
				return err
			}
		}
	}
	return context.Cause(ctx)
}

// step indexes the next messages, and then saves their offsets.
func (p *progress) step(ctx context.Context, consumer *kgo.Client) error {
	poll, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	fetches := consumer.PollRecords(poll, 5000)
	for _, failure := range fetches.Errors() {
		if !errors.Is(failure.Err, poll.Err()) {
			return fmt.Errorf("topic %s: %w", *topic, failure.Err)
		}
	}
	if err := p.checkTopic(ctx, consumer); err != nil {
		return err
	}
	records := fetches.Records()
	if len(records) == 0 {
		return call(ctx, "HEAD", writer(), nil) // an idle program must also notice a deleted index
	}
	changes, err := parse(records)
	if err != nil {
		return err
	}
	if len(changes) > 0 {
		stored, err := readDocuments(ctx, changes)
		if err != nil {
			return err
		}
		if err := writeDocuments(ctx, join(stored, changes)); err != nil {
			return err
		}
	}
	for _, r := range records {
		p.Offsets[r.Partition] = r.Offset + 1
	}
	return saveProgress(ctx, *p)
}

// checkTopic ties a new index to the topic. Offsets of another topic, or of other partitions, are no versions of its documents.
func (p *progress) checkTopic(ctx context.Context, client *kgo.Client) error {
	topics, err := kadm.NewClient(client).ListTopics(ctx, *topic) // the client caches this for a few seconds
	if err != nil {
		return err
	}
	found := topics[*topic]
	if found.Err != nil {
		return fmt.Errorf("topic %s, which binlogmq creates for its first row: %w", *topic, found.Err)
	}
	if p.Offsets == nil {
		p.TopicID = found.ID.String()
		p.Offsets = make([]int64, len(found.Partitions))
	}
	switch {
	case p.TopicID != found.ID.String():
		return fmt.Errorf("index %s was built from another topic; rebuild with a new -index", *index)
	case len(p.Offsets) != len(found.Partitions):
		return fmt.Errorf("topic %s has new partitions, which moves orders; rebuild with a new -topic and -index", *topic)
	}
	return nil
}

func (p *progress) starts() map[string]map[int32]kgo.Offset {
	starts := map[int32]kgo.Offset{}
	for partition, next := range p.Offsets {
		start := kgo.NewOffset().AtStart()
		if next > 0 {
			start = kgo.NewOffset().At(next)
		}
		starts[int32(partition)] = start
	}
	return map[string]map[int32]kgo.Offset{*topic: starts}
}

func (p *progress) hasReached(ends []int64) bool {
	return slices.EqualFunc(p.Offsets, ends, func(next, end int64) bool { return next >= end })
}

// finishLoad moves the alias. It does so once, so that a restart cannot take the alias back from a newer index.
func (p *progress) finishLoad(ctx context.Context) error {
	if err := moveAlias(ctx); err != nil {
		return err
	}
	p.Loaded = true
	if err := saveProgress(ctx, *p); err != nil {
		return err
	}
	log.Printf("the first load is complete: the alias %s now names %s", *alias, *index)
	return nil
}

// awaitLoad waits for a new heartbeat with loading=0, and then returns the end of each partition.
func awaitLoad(ctx context.Context) ([]int64, error) {
	client, err := connect(kgo.ConsumeTopics(*heartbeats), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	isLoaded := func(h kgo.RecordHeader) bool { return h.Key == "loading" && string(h.Value) == "0" }
	log.Print("waiting for loading=0 in ", *heartbeats)
	for loaded := false; !loaded; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(r *kgo.Record) { loaded = slices.ContainsFunc(r.Headers, isLoaded) })
	}

	listed, err := kadm.NewClient(client).ListEndOffsets(ctx, *topic)
	if err == nil {
		err = listed.Error()
	}
	if err != nil {
		return nil, err
	}
	ends := make([]int64, len(listed[*topic]))
	for partition, end := range listed[*topic] {
		ends[partition] = end.Offset
	}
	return ends, nil
}

// connect returns a client that soon finds a new topic.
func connect(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*brokers, ",")...), kgo.MetadataMaxAge(5*time.Second))...)
}
