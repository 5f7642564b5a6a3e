// Cache keeps the rows of a Kafka mirror in Redis. See docs/guide/consuming.md.
//
//	cache:row:TOPIC:KEY  a row
//	cache:ready          exists once the first load is complete
//	cache:offsets        the next offset of each partition
//	cache:version        changes with each write
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	brokers    = flag.String("kafka", "127.0.0.1:9092", "Kafka brokers, separated by commas")
	redisURL   = flag.String("redis", "redis://127.0.0.1:6379", "URL of Redis")
	heartbeats = flag.String("heartbeats", "__debezium-heartbeat.shop", "the sink's heartbeat topic")
)

const readyKey, offsetsKey, versionKey = "cache:ready", "cache:offsets", "cache:version"

func main() {
	flag.Parse()
	options, err := redis.ParseURL(*redisURL)
	if err != nil {
		log.Fatal("-redis must look like redis://USER:PASSWORD@HOST:PORT") // the error may quote the password
	}
	if flag.NArg() == 0 {
		log.Fatal("usage: cache [flags] TOPIC...")
	}
	db := redis.NewClient(options)
	for {
		c := cache{db: db, topics: flag.Args(), next: map[string]int64{}}
		log.Print("resuming from the offsets in Redis after an error: ", c.run())
		time.Sleep(time.Second)
	}
}

type cache struct {
	db      *redis.Client
	topics  []string
	next    map[string]int64 // the offsets in Redis, by partition
	version string           // of our last write
}

func partition(topic string, number int32) string { return fmt.Sprint(topic, ":", number) }

// run copies rows until something fails.
func (c *cache) run() error {
	ctx, stop := context.WithCancelCause(context.Background())
	defer stop(nil)
	if err := c.resume(ctx); err != nil {
		return err
	}
	consumer, err := c.subscribe()
	if err != nil {
		return err
	}
	defer consumer.Close()

	loaded := make(chan map[string]int64, 1)
	go func() {
		ends, err := awaitLoad(ctx, c.topics)
		if err != nil {
			stop(err)
		}
		loaded <- ends
	}()
	var ends map[string]int64 // nil until the topics have every old row
	for ctx.Err() == nil {
		poll, cancel := context.WithTimeout(ctx, time.Second) // an idle cache must also notice an emptied Redis
		fetches := consumer.PollRecords(poll, 1000)
		cancel()
		for _, failure := range fetches.Errors() {
			if !errors.Is(failure.Err, poll.Err()) {
				return fmt.Errorf("topic %s: %w", failure.Topic, failure.Err)
			}
		}
		select {
		case ends = <-loaded:
		default:
		}
		if err := c.write(ctx, fetches.Records(), ends); err != nil {
			stop(err)
		}
	}
	return context.Cause(ctx)
}

// resume reads the offsets. It reads the version first, so the next write notices any change since.
func (c *cache) resume(ctx context.Context) (err error) {
	c.version, err = get(ctx, c.db, versionKey)
	if err != nil {
		return err
	}
	offsets, err := c.db.HGetAll(ctx, offsetsKey).Result()
	if err != nil {
		return err
	}
	for name, offset := range offsets {
		c.next[name], err = strconv.ParseInt(offset, 10, 64)
		if err != nil {
			return err
		}
	}
	readyFor, err := get(ctx, c.db, readyKey)
	if err != nil || readyFor == strings.Join(c.topics, ",") {
		return err
	}
	return c.db.Del(ctx, readyKey).Err() // the list of topics has changed
}

// subscribe starts at the offsets in Redis. The group only finds the partitions, and stores nothing.
func (c *cache) subscribe() (*kgo.Client, error) {
	first := maps.Clone(c.next)
	seek := func(_ context.Context, assigned map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		for topic, offsets := range assigned {
			for number := range offsets {
				offsets[number] = kgo.NewOffset().AtStart()
				if next, found := first[partition(topic, number)]; found {
					offsets[number] = kgo.NewOffset().At(next)
				}
			}
		}
		return assigned, nil
	}
	return connect(
		kgo.ConsumeTopics(c.topics...),
		kgo.ConsumerGroup("cache-"+rand.Text()),
		kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), // fail if a topic has lost messages
		kgo.AdjustFetchOffsetsFn(seek),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), // a transaction's marker can be the last record of a partition
	)
}

// write saves rows and their offsets in one transaction, and sets the ready key once they reach ends.
func (c *cache) write(ctx context.Context, records []*kgo.Record, ends map[string]int64) error {
	return c.db.Watch(ctx, func(tx *redis.Tx) error {
		version, err := get(ctx, tx, versionKey)
		if err != nil {
			return err
		}
		if version != c.version {
			return errors.New("the cache was emptied, restored, or written by another process")
		}
		c.version = rand.Text()
		batch := tx.TxPipeline()
		batch.Set(ctx, versionKey, c.version, 0)
		for _, r := range records {
			name := partition(r.Topic, r.Partition)
			if r.Offset < c.next[name] { // a rebalance repeats records
				continue
			}
			key := "cache:row:" + r.Topic + ":" + string(r.Key)
			switch {
			case r.Attrs.IsControl():
			case len(r.Key) == 0:
				return fmt.Errorf("topic %s has a row without a key; give its table a primary key, and a new topic", r.Topic)
			case r.Value == nil:
				batch.Del(ctx, key)
			default:
				batch.Set(ctx, key, r.Value, 0)
			}
			c.next[name] = r.Offset + 1
			batch.HSet(ctx, offsetsKey, name, c.next[name])
		}
		if c.hasReached(ends) {
			batch.Set(ctx, readyKey, strings.Join(c.topics, ","), 0)
		}
		_, err = batch.Exec(ctx)
		return err
	}, versionKey)
}

func (c *cache) hasReached(ends map[string]int64) bool {
	for name, end := range ends {
		if c.next[name] < end {
			return false
		}
	}
	return ends != nil
}

// awaitLoad waits for a new heartbeat with loading=0, and then returns the end of each partition.
func awaitLoad(ctx context.Context, topics []string) (map[string]int64, error) {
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

	listed, err := kadm.NewClient(client).ListEndOffsets(ctx, topics...)
	if err != nil {
		return nil, err
	}
	ends := map[string]int64{}
	for topic, offsets := range listed {
		for number, end := range offsets {
			switch {
			case number < 0 && errors.Is(end.Err, kerr.UnknownTopicOrPartition):
				log.Printf("there is no topic %s; its table is empty, or the sink does not publish it", topic)
			case end.Err != nil:
				return nil, fmt.Errorf("topic %s: %w", topic, end.Err)
			default:
				ends[partition(topic, number)] = end.Offset
			}
		}
	}
	return ends, nil
}

// connect returns a client that soon finds new topics, because a table gets its topic with its first row.
func connect(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*brokers, ",")...), kgo.MetadataMaxAge(5*time.Second))...)
}

// get returns "" for a missing key.
func get(ctx context.Context, db redis.Cmdable, key string) (string, error) {
	value, err := db.Get(ctx, key).Result()
	if errors.Is(err, redis.Nil) {
		return "", nil
	}
	return value, err
}
