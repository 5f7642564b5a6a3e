package bridge

import (
	"context"
	"crypto/sha256"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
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
	o        *Options
	health   *health
	warnings *warnings

	mu  sync.Mutex
	ids map[[sha256.Size]byte]int32
}

// SchemaID implements encode.Topics.
func (c *schemaCache) SchemaID(ctx context.Context, topic string, s codec.Schema) (int32, error) {
	return c.cached(ctx, topic, s.Definition, func() (int32, error) { return c.register(ctx, topic, s) })
}

// RegisterText implements encode.Topics.
func (c *schemaCache) RegisterText(ctx context.Context, topic string, s *sink.Schema) error {
	_, err := c.cached(ctx, topic, s.Key.Definition+s.Definition, func() (int32, error) { return 0, c.store(ctx, topic, s) })
	return err
}

func (c *schemaCache) store(ctx context.Context, topic string, s *sink.Schema) error {
	store, ok := c.o.Sink.(sink.SchemaStore)
	if !ok {
		return errNoSchemaStore()
	}
	var changes []string
	if s.Type == sink.AvroSchema {
		changes = c.unitChanges(ctx, topic, codec.Schema{Definition: s.Definition})
	}
	err := store.RegisterSchema(ctx, topic, s)
	if err == nil {
		c.warnUnits(topic, changes)
	}
	return err
}

func errNoSchemaStore() error {
	return stop(errcode.SinkEncodeFailed, errors.New("the sink cannot store the codec's schemas"), "configure a schema registry")
}

func (c *schemaCache) cached(ctx context.Context, topic, definition string, register func() (int32, error)) (int32, error) {
	key := sha256.Sum256([]byte(topic + " " + definition))
	c.mu.Lock()
	id, known := c.ids[key]
	c.mu.Unlock()
	if known {
		return id, nil
	}
	defer stuck.Wait(ctx).End() // for the registry or the broker
	id, err := register()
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
		if s.Key {
			return 0, errNoSchemaStore()
		}
		return 0, c.store(ctx, topic, &sink.Schema{Definition: s.Definition})
	}
	backoff := retry.Backoff{Min: min(c.o.BackoffMin, maxRegistryBackoff), Max: maxRegistryBackoff}
	defer c.health.feed(nil)
	var tries outage.Retry
	for {
		if err := c.o.Owner(); err != nil { // I8
			return 0, err
		}
		changes := c.unitChanges(ctx, topic, s)
		id, err := c.o.Registry.SchemaID(ctx, topic, s)
		if err == nil {
			c.warnUnits(topic, changes)
			tries.Succeeded()
		}
		if err == nil || ctx.Err() != nil || errors.Is(err, sink.ErrSchemaRejected) {
			return id, err
		}
		c.health.feed(err)
		tries.Failed(c.o.Logger, "waiting for the schema registry", err, "topic", topic)
		if err := backoff.Wait(ctx); err != nil {
			return 0, err
		}
	}
}

// unitChanges compares a value schema with the topic's latest one. It only informs,
// so it ignores errors.
func (c *schemaCache) unitChanges(ctx context.Context, topic string, s codec.Schema) []string {
	if s.Key || !avro.HasUnits(s.Definition) {
		return nil
	}
	var latest string
	if r, ok := c.o.Registry.(interface {
		LatestSchema(context.Context, string, codec.Schema) (string, error)
	}); ok {
		latest, _ = r.LatestSchema(ctx, topic, s)
	} else if store, ok := c.o.Sink.(sink.SchemaStore); ok && c.o.Registry == nil {
		schema, _ := store.LatestSchema(ctx, topic)
		latest = schema.Definition
	}
	return avro.UnitChanges(latest, s.Definition)
}

func (c *schemaCache) warnUnits(topic string, changes []string) {
	if len(changes) > 0 {
		text := strings.Join(changes, ", ")
		c.o.Logger.Warn("the scale or time unit of an Avro field changed", "topic", topic, "change", text, "hint", avro.UnitAdvice)
		c.warnings.set("unit "+topic, "topic "+topic+": "+text+": "+avro.UnitAdvice)
	}
}
