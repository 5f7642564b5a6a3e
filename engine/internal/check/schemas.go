package check

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/schemaregistry"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

// placedTable is a table that suits a sink's rules and codec.
type placedTable struct {
	name tablename.Ref
	encode.Placement
}

// codecInspectsTables reports whether the codec's options may not suit a table.
func codecInspectsTables(s *config.Sink) bool {
	d := &s.Debezium
	return s.Codec == "flat" || s.Codec == "avro" || s.Codec == "debezium" && (d.Unwrap != nil || d.KeyField != "" || d.FieldNames != "none")
}

// schemas asks the registry or Pulsar whether it would accept the tables' schemas.
func (c *sinkCheck) schemas(ctx context.Context, tables []placedTable) {
	if c.sink.Codec != "avro" {
		return
	}
	registry, err := factory.NewRegistry(c.sink)
	if c.failed(err) {
		return
	}
	if registry == nil {
		c.brokerSchemas(ctx, tables)
		return
	}
	if c.failed(withinRateLimit(ctx, func() error { return registry.Ping(ctx) })) {
		return
	}
	c.infof("the schema registry is reachable")
	err = c.eachSchema(ctx, tables, func(t placedTable) error {
		if avro.HasUnits(t.Schemas.Value.Definition) {
			var latest string
			_ = withinRateLimit(ctx, func() (err error) { // Check reports an error
				latest, err = registry.LatestSchema(ctx, t.Topic, t.Schemas.Value)
				return err
			})
			c.unitChanges(t, latest)
		}
		return withinRateLimit(ctx, func() error {
			if err := registry.Check(ctx, t.Topic, t.Schemas.Value); err != nil || t.Schemas.Key.Definition == "" {
				return err
			}
			return registry.Check(ctx, t.Topic, t.Schemas.Key)
		})
	})
	if ctx.Err() == nil {
		c.failed(err)
	}
}

// withinRateLimit repeats a request while the registry answers with HTTP 429, until ctx ends.
func withinRateLimit(ctx context.Context, request func() error) error {
	backoff := retry.Backoff{Min: 200 * time.Millisecond, Max: 5 * time.Second}
	for {
		err := request()
		if !errors.Is(err, schemaregistry.ErrRateLimit) || backoff.Wait(ctx) != nil {
			return err
		}
	}
}

func (c *sinkCheck) brokerSchemas(ctx context.Context, tables []placedTable) {
	out, err := factory.NewSink(c.sink, c.sinkEnv(c.Config.Name))
	if err != nil {
		return // the broker check has reported it
	}
	defer out.Close(ctx)
	store := out.(sink.SchemaStore)
	_ = c.eachSchema(ctx, tables, func(t placedTable) error { // its warning suffices
		if avro.HasUnits(t.Schemas.Value.Definition) {
			latest, _ := store.LatestSchema(ctx, t.Topic) // the broker check reports an error
			c.unitChanges(t, latest.Definition)
		}
		return store.CheckSchema(ctx, t.Topic, &sink.Schema{Definition: t.Schemas.Value.Definition})
	})
}

func (c *checker) unitChanges(t placedTable, latest string) {
	if changes := avro.UnitChanges(latest, t.Schemas.Value.Definition); len(changes) > 0 {
		c.add(Finding{Severity: SeverityWarning, Location: t.Topic, Fix: avro.UnitAdvice,
			Message: fmt.Sprintf("table %s: %s", t.name.Name, strings.Join(changes, ", "))})
	}
}

// eachSchema reports rejected schemas, and stops at any other error.
func (c *checker) eachSchema(ctx context.Context, tables []placedTable, check func(placedTable) error) error {
	for i, t := range tables {
		if err := check(t); errors.Is(err, sink.ErrSchemaRejected) {
			c.tableFailed(t.name, err)
		} else if err != nil {
			c.unchecked(SeverityWarning, fmt.Sprintf("the schemas of %d of %d tables", len(tables)-i, len(tables)), err)
			return err
		}
		silence.Progress(ctx)
	}
	return nil
}
