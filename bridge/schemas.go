package bridge

import (
	"context"
	"crypto/sha256"
	"errors"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/internal/encoding/encode"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/retry"
	"github.com/binlogmq/binlogmq/sink"
)

// Registry assigns IDs to schemas, for Confluent's wire format.
type Registry interface {
	// SchemaID returns the ID of a topic's schema, and may register it. The bridge
	// retries all errors except those that wrap sink.ErrSchemaRejected.
	SchemaID(ctx context.Context, topic string, s codec.Schema) (int32, error)
}

const (
	maxRegistered      = 1 << 16 // cached IDs (I9)
	maxRegistryBackoff = 5 * time.Second
)

// schemaCache registers schemas and caches their IDs, so that known tables need
// no registry. It is safe for concurrent use.
type schemaCache struct {
	o      *Options
	health *health

	mu  sync.Mutex
	ids map[[sha256.Size]byte]int32
}

// SchemaID implements encode.Topics.
func (c *schemaCache) SchemaID(ctx context.Context, topic string, s codec.Schema) (int32, error) {
	key := sha256.Sum256([]byte(topic + " " + s.Definition))
	c.mu.Lock()
	id, known := c.ids[key]
	c.mu.Unlock()
	if known {
		return id, nil
	}
	id, err := c.register(ctx, topic, s)
	if errors.Is(err, sink.ErrSchemaRejected) {
		err = &encode.StopError{Code: errcode.SinkSchemaRejected, Err: err}
	}
	if err != nil {
		return 0, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ids == nil || len(c.ids) >= maxRegistered {
		c.ids = map[[sha256.Size]byte]int32{}
	}
	c.ids[key] = id
	return id, nil
}

// register waits while the registry is unavailable. In-flight messages are unaffected.
func (c *schemaCache) register(ctx context.Context, topic string, s codec.Schema) (int32, error) {
	if c.o.Registry == nil {
		store, ok := c.o.Sink.(sink.SchemaStore)
		if !ok || s.Key {
			return 0, generalStop(errcode.SinkEncodeFailed, errors.New("the sink cannot store the codec's schemas"), "configure a schema registry")
		}
		return 0, store.RegisterSchema(ctx, topic, &sink.Schema{Definition: s.Definition})
	}
	backoff := retry.Backoff{Min: min(c.o.BackoffMin, maxRegistryBackoff), Max: maxRegistryBackoff}
	defer c.health.feed(nil)
	for attempt := 1; ; attempt++ {
		if err := c.o.Owner(); err != nil { // I8
			return 0, err
		}
		id, err := c.o.Registry.SchemaID(ctx, topic, s)
		if err == nil && attempt > 1 {
			c.o.Logger.Info("schema registry recovered")
		}
		if err == nil || ctx.Err() != nil || errors.Is(err, sink.ErrSchemaRejected) {
			return id, err
		}
		c.health.feed(err)
		if attempt&(attempt-1) == 0 {
			c.o.Logger.Warn("waiting for the schema registry", "topic", topic, "error", err)
		}
		if err := backoff.Wait(ctx); err != nil {
			return 0, err
		}
	}
}
