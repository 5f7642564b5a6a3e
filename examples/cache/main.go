// Cache keeps the rows of a Kafka mirror in Redis. See README.md.
//
//	cache:row:TOPIC:KEY  a row
//	cache:ready          exists while the cache has every row, and keeps up
//	cache:offsets        the next offset of each partition
//	cache:version        changes with each write
package main

import (
	"cmp"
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
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	brokers    = flag.String("kafka", "127.0.0.1:9092", "Kafka brokers, separated by commas")
	redisURL   = flag.String("redis", "redis://127.0.0.1:6379", "URL of Redis, which may have USER:PASSWORD@; use rediss:// for TLS")
	heartbeats = flag.String("heartbeats", "__debezium-heartbeat.shop", "the sink's heartbeat topic")
	maxLag     = flag.Duration("max-lag", 30*time.Second, "how far the cache may be behind its topics while it is ready")
	mayBeEmpty = flag.String("may-be-empty", "", "topics that need not exist because their tables may be empty, separated by commas")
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
	goal    *goal            // nil once it is reached
}

func partition(topic string, number int32) string { return fmt.Sprint(topic, ":", number) }

// A goal has the ends of the partitions at one time. A cache that has reached it is as current as that time.
type goal struct {
	ends map[string]int64
	time time.Time
}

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

	var newest atomic.Pointer[goal]
	first := maps.Clone(c.next)
	go func() { stop(watch(ctx, c.topics, first, &newest)) }()
	for ctx.Err() == nil {
		poll, cancel := context.WithTimeout(ctx, time.Second) // an idle cache must also notice an emptied Redis
		fetches := consumer.PollRecords(poll, 1000)
		cancel()
		for _, failure := range fetches.Errors() {
			if !errors.Is(failure.Err, poll.Err()) {
				return fmt.Errorf("topic %s: %w", failure.Topic, failure.Err)
			}
		}
		if c.goal == nil { // under steady writes, the newest goal would always be out of reach
			c.goal = newest.Swap(nil)
		}
		if err := c.write(ctx, fetches.Records()); err != nil {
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

// write saves rows and their offsets in one transaction, and renews the ready key once they reach the goal.
// That key expires, because a program that has failed or died cannot be relied on to delete it.
func (c *cache) write(ctx context.Context, records []*kgo.Record) error {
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
		setVersion := batch.Set(ctx, versionKey, c.version, 0)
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
		if c.goal != nil && c.hasReached(c.goal.ends) {
			if left := *maxLag - time.Since(c.goal.time); left >= time.Millisecond {
				batch.Set(ctx, readyKey, strings.Join(c.topics, ","), left)
			}
			c.goal = nil
		}
		_, err = batch.Exec(ctx)
		return cmp.Or(setVersion.Err(), err) // only a command's own error says that Redis is full
	}, versionKey)
}

func (c *cache) hasReached(ends map[string]int64) bool {
	for name, end := range ends {
		if c.next[name] < end {
			return false
		}
	}
	return true
}

// watch stores a goal for each new heartbeat with loading=0. first has the offsets at which the cache resumed.
func watch(ctx context.Context, topics []string, first map[string]int64, newest *atomic.Pointer[goal]) error {
	client, err := connect(kgo.ConsumeTopics(*heartbeats), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	if err != nil {
		return err
	}
	defer client.Close()
	isLoaded := func(h kgo.RecordHeader) bool { return h.Key == "loading" && string(h.Value) == "0" }
	log.Print("waiting for loading=0 in ", *heartbeats)
	var reported []string
	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		loaded := false
		fetches.EachRecord(func(r *kgo.Record) { loaded = slices.ContainsFunc(r.Headers, isLoaded) })
		if !loaded {
			continue
		}
		now := time.Now()
		ends, missing, err := listEnds(ctx, client, topics, first)
		switch {
		case err != nil:
			return err
		case len(missing) == 0:
			newest.Store(&goal{ends: ends, time: now})
		case !slices.Equal(missing, reported):
			log.Printf("not ready: there is no topic %s; add its table to the sink, or name it in -may-be-empty", strings.Join(missing, ", "))
		}
		reported = missing
	}
}

// listEnds returns the end of each partition, and the topics that must exist but do not.
func listEnds(ctx context.Context, client *kgo.Client, topics []string, first map[string]int64) (ends map[string]int64, missing []string, err error) {
	listed, err := kadm.NewClient(client).ListEndOffsets(ctx, topics...)
	if err != nil {
		return nil, nil, err
	}
	ends = map[string]int64{}
	for _, topic := range topics {
		for number, end := range listed[topic] {
			switch {
			case number < 0 && errors.Is(end.Err, kerr.UnknownTopicOrPartition):
				if !slices.Contains(strings.Split(*mayBeEmpty, ","), topic) {
					missing = append(missing, topic)
				}
			case end.Err != nil:
				return nil, nil, fmt.Errorf("topic %s: %w", topic, end.Err)
			default:
				ends[partition(topic, number)] = end.Offset
			}
		}
	}
	for name, next := range first {
		topic, _, _ := strings.Cut(name, ":")
		if slices.Contains(topics, topic) && ends[name] < next {
			return nil, nil, fmt.Errorf("topic %s was deleted or recreated; empty the cache", topic)
		}
	}
	return ends, missing, nil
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
