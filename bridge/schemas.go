package bridge

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/internal/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/retry"
	"github.com/binlogmq/binlogmq/sink"
)

// The planner registers schemas, so versions are added in binlog order, and a
// failure occurs before the first row that needs the schema.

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

// framing is how a target's messages refer to their schemas. It is zero without Avro.
type framing struct {
	schemas                codec.Schemas
	keyPrefix, valuePrefix []byte       // with a Registry
	pinnedPrefix           []byte       // replaces keyPrefix for partitioning; nil if they are equal
	brokerSchema           *sink.Schema // with a sink.SchemaStore
}

// partitionKey returns the bytes that decide the partition of a key.
func (x *encoder) partitionKey(to *target, key []byte) []byte {
	if to.pinnedPrefix == nil {
		return key
	}
	x.buffers.key = append(append(x.buffers.key[:0], to.pinnedPrefix...), key[avro.PrefixLen:]...)
	return x.buffers.key
}

// bindFormat completes a plan that has its rules and target.
func (p *planner) bindFormat(ctx context.Context, pl *plan) error {
	if f, ok := p.o.Codec.(codec.Flattener); ok {
		pl.omitsDeletes = f.OmitsDeletes(len(pl.key) > 0)
	}
	t := pl.table
	d, ok := p.o.Codec.(codec.Describer)
	if !ok || len(t.Columns) == 0 {
		return nil
	}
	valueTable, _ := pl.valueTable()
	keyTable, key := pl.keyTable()
	schemas, err := d.Describe(valueTable, keyTable, key)
	if err != nil {
		if err = ruleError(t, p.withLine(err)); pl.replay.mayFail() {
			return replayConflict(err)
		}
		return err
	}
	// A replay publishes nothing new from a table that is now excluded.
	excluded := p.c.successor != nil && !takes(p.c.successorTables, t.Schema, t.Name, t.Caseless)
	pl.to.framing, err = p.frame(ctx, pl.to.topic, schemas, !p.previewing && !excluded)
	if stop, ok := errors.AsType[*StopError](err); ok {
		stop.Table = string(pl.name)
	}
	return err
}

// withLine adds the configuration line to a codec.OptionError.
func (p *planner) withLine(err error) error {
	if option, ok := errors.AsType[*codec.OptionError](err); ok && p.o.Rules.Line != nil {
		if line := p.o.Rules.Line(option.Option); line > 0 {
			return fmt.Errorf("line %d: %w", line, err)
		}
	}
	return err
}

// frame returns the framing of a topic's messages. Unless register is set, their
// schema IDs are 0.
func (b *Bridge) frame(ctx context.Context, topic string, schemas codec.Schemas, register bool) (f framing, err error) {
	if f.schemas = schemas; schemas.Value.Definition == "" {
		return f, nil
	}
	var keyID, valueID int32
	hasKey := schemas.Key.Definition != ""
	if register && hasKey {
		keyID, err = b.schemaID(ctx, topic, schemas.Key)
	}
	if register && err == nil {
		valueID, err = b.schemaID(ctx, topic, schemas.Value)
	}
	if err != nil {
		return f, err
	}
	if b.o.Registry == nil {
		f.brokerSchema = &sink.Schema{Definition: schemas.Value.Definition}
		return f, nil
	}
	if f.valuePrefix = avro.Prefix(valueID); hasKey {
		f.keyPrefix = avro.Prefix(keyID)
		if pinned := b.pinKeySchema(topic+" "+schemas.Key.Name, keyID); pinned != keyID {
			f.pinnedPrefix = avro.Prefix(pinned)
		}
	}
	return f, nil
}

// pinKeySchema returns the first ID that a key schema had. Like other producers,
// we hash keys with their schema ID. A new ID must not move a row to another
// partition, which would reorder its changes (I4) and alter a replay (I5).
func (b *Bridge) pinKeySchema(name string, id int32) int32 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if pinned, ok := b.saved.KeySchemas[name]; ok || id == 0 {
		return pinned
	}
	if b.saved.KeySchemas == nil {
		b.saved.KeySchemas = map[string]int32{}
	}
	b.saved.KeySchemas[name] = id
	b.version++
	return id
}

// registered caches schema IDs, so that known tables need no registry.
type registered struct {
	mu  sync.Mutex
	ids map[[sha256.Size]byte]int32
}

func (b *Bridge) schemaID(ctx context.Context, topic string, s codec.Schema) (int32, error) {
	cache, key := &b.registered, sha256.Sum256([]byte(topic+" "+s.Definition))
	cache.mu.Lock()
	id, known := cache.ids[key]
	cache.mu.Unlock()
	if known {
		return id, nil
	}
	id, err := b.register(ctx, topic, s)
	if errors.Is(err, sink.ErrSchemaRejected) {
		err = stop(errcode.SinkSchemaRejected, err, "")
	}
	if err != nil {
		return 0, err
	}
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if cache.ids == nil || len(cache.ids) >= maxRegistered {
		cache.ids = map[[sha256.Size]byte]int32{}
	}
	cache.ids[key] = id
	return id, nil
}

// register waits while the registry is unavailable. In-flight messages are unaffected.
func (b *Bridge) register(ctx context.Context, topic string, s codec.Schema) (int32, error) {
	if b.o.Registry == nil {
		store, ok := b.o.Sink.(sink.SchemaStore)
		if !ok || s.Key {
			return 0, stop(errcode.SinkEncodeFailed, errors.New("the sink cannot store the codec's schemas"), "configure a schema registry")
		}
		return 0, store.RegisterSchema(ctx, topic, &sink.Schema{Definition: s.Definition})
	}
	backoff := retry.Backoff{Min: min(b.o.BackoffMin, maxRegistryBackoff), Max: maxRegistryBackoff}
	defer b.feed(nil)
	for attempt := 1; ; attempt++ {
		if err := b.o.Owner(); err != nil { // I8
			return 0, err
		}
		id, err := b.o.Registry.SchemaID(ctx, topic, s)
		if err == nil && attempt > 1 {
			b.o.Logger.Info("schema registry recovered")
		}
		if err == nil || ctx.Err() != nil || errors.Is(err, sink.ErrSchemaRejected) {
			return id, err
		}
		b.feed(err)
		if attempt&(attempt-1) == 0 {
			b.o.Logger.Warn("waiting for the schema registry", "topic", topic, "error", err)
		}
		if err := backoff.Wait(ctx); err != nil {
			return 0, err
		}
	}
}
