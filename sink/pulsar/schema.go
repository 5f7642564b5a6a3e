package pulsar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// maxLaneSchemas bounds the schema versions that a lane remembers (I9).
const maxLaneSchemas = 64

// RegisterSchema implements sink.SchemaStore. It needs the built-in producer.
func (s *Sink) RegisterSchema(ctx context.Context, topic string, schema *sink.Schema) error {
	return s.retryOutage(ctx, "cannot register a schema for topic "+topic, func(back backend) error {
		w, ok := back.(*wireBackend)
		if !ok {
			return &setupError{errNeedsWire}
		}
		info, err := s.resolve(ctx, back, topic)
		if err != nil {
			return err
		}
		err = w.registerSchema(ctx, info, schema)
		if isMissing(err) && s.recreate(ctx, info) {
			err = w.registerSchema(ctx, info, schema)
		}
		if errors.Is(err, sink.ErrSchemaRejected) {
			return &setupError{err}
		}
		return err
	})
}

var errNeedsWire = errcode.PulsarOptions.New("schemas need the built-in producer").WithFix("set producer: wire")

func (b *wireBackend) registerSchema(ctx context.Context, info *topicInfo, schema *sink.Schema) error {
	where := info.name.partitions(info.partitions)[0] // partitions share their schemas
	return b.withSchema(ctx, where, *schema, func(s sink.Schema) error {
		if _, err := b.wire.AddSchema(ctx, where, s); !isMissing(err) {
			return err
		}
		// The broker auto-creates a topic only for a producer.
		o := wire.ProducerOptions{Topic: where, Name: b.producerName + "/schema", Owner: b.s.opt.Owner, Schema: s.Definition, SchemaType: s.Type, KeySchema: s.Key}
		p, err := b.wire.Open(ctx, o, make(wire.Outcome, 1))
		if err == nil {
			p.Close()
		}
		return err
	})
}

// withSchema makes a request that needs the broker to accept a schema, which may be
// zero. JSON text can be read without its schema, so if the broker rejects that, the
// request is repeated with the topic's own, if possible with the new fields. A column's
// type may have changed, or a consumer may have registered its schema first.
func (b *wireBackend) withSchema(ctx context.Context, partition string, schema sink.Schema, request func(sink.Schema) error) error {
	cause := request(schema)
	if schema == (sink.Schema{}) || !wire.SchemaRejected(cause) {
		return cause
	}
	latest, err := b.wire.LatestSchema(ctx, partition)
	if schema.Type != sink.AvroSchema && err != nil {
		return err
	}
	if isText(schema.Type) && sameEncoding(latest, schema) {
		b.s.warnOtherSchema.Do(func() {
			reason, _ := avro.Explain(latest.Definition, schema.Definition)
			logonce.Warn(b.s.opt.Logger, "pulsar: the topic keeps the types of its own schema; messages are unchanged", "topic", topicOf(partition).full, "difference", reason,
				"hint", "typed consumers may need other field types than that schema shows")
		})
		extended := latest
		extended.Definition = avro.Extend(latest.Definition, schema.Definition)
		for _, s := range slices.Compact([]sink.Schema{extended, latest}) {
			cause = request(s)
			if !wire.SchemaRejected(cause) {
				return cause
			}
		}
	}
	return schemaRejected(topicOf(partition).full, latest, schema, cause)
}

// LatestSchema implements sink.SchemaStore.
func (s *Sink) LatestSchema(ctx context.Context, topic string) (sink.Schema, error) {
	name, err := parseTopic(topic)
	if err != nil {
		return sink.Schema{}, err
	}
	latest, err := s.marker.client.LatestSchema(ctx, name.full)
	return latest, explain("cannot read the schema of topic "+topic, err, nil)
}

// CheckSchema implements sink.SchemaStore.
func (s *Sink) CheckSchema(ctx context.Context, topic string, schema *sink.Schema) error {
	name, err := parseTopic(topic)
	if err != nil {
		return err
	}
	if s.opt.keyValue() {
		return s.compareColumns(ctx, topic, schema)
	}
	if s.admin == nil {
		return errNoAdmin
	}
	payload := map[string]any{"type": "AVRO", "schema": schema.Definition, "properties": struct{}{}}
	var result struct{ Compatibility, IsCompatibility bool } // the name depends on the broker's version
	err = s.admin.roundTrip(ctx, http.MethodPost, "schemas/"+name.namespace+"/"+url.PathEscape(name.local)+"/compatibility", payload, &result)
	switch {
	case isStatus(err, http.StatusNotFound):
		return nil
	case wire.SchemaRejected(err), err == nil && !result.Compatibility && !result.IsCompatibility:
		latest, _ := s.LatestSchema(ctx, topic) // only for the explanation
		return schemaRejected(topic, latest, *schema, errors.New("it is incompatible with an earlier version"))
	}
	return err
}

// compareColumns stands in for the broker's test, which needs the key's schema too.
func (s *Sink) compareColumns(ctx context.Context, topic string, schema *sink.Schema) error {
	latest, err := s.LatestSchema(ctx, topic)
	if columns, _ := avro.Explain(latest.Definition, schema.Definition); columns != "" {
		return fmt.Errorf("the compatibility strategy of topic %s may reject that %s", topic, columns)
	}
	return err
}

// SchemaDefinition implements sink.SchemaStore.
func (s *Sink) SchemaDefinition(ctx context.Context, topic string, version []byte) (string, error) {
	name, err := parseTopic(topic)
	if err != nil {
		return "", err
	}
	definition, err := s.marker.client.Schema(ctx, name.full, wire.SchemaVersion(version))
	return definition, explain("cannot read a schema of topic "+topic, err, nil)
}

// schemaRejected explains a rejection. latest is zero if it is unknown.
func schemaRejected(topic string, latest, rejected sink.Schema, cause error) error {
	reason, _, _ := strings.Cut(cause.Error(), "\n") // whole schemas follow
	strategy := "ALWAYS_COMPATIBLE"
	columns, policy := avro.Explain(latest.Definition, rejected.Definition)
	switch {
	case strings.Contains(reason, "auto updating is disabled"):
		fix := allowSchemas(namespaceOf(topic))
		if rejected.Type == sink.AvroSchema {
			fix += ", or upload the schema that `binlogmq preview --schemas` prints"
		}
		return rejection(topic, reason, fix)
	case latest != (sink.Schema{}) && !sameEncoding(latest, rejected):
		return rejection(topic, typeConflict(latest, rejected), typeConflictFix(latest, rejected))
	case columns != "":
		reason, strategy = columns, cmp.Or(policy, strategy)
	}
	return rejection(topic, reason, "if consumers can handle the change, run `pulsar-admin topicPolicies set-schema-compatibility-strategy -s "+strategy+" "+errcode.ShellWord(topic)+
		"`; otherwise route the table to a new topic, or exclude the changed column")
}

func rejection(topic, reason, fix string) error {
	return errcode.SinkSchemaRejected.Errorf("%w for topic %s: %.500s", sink.ErrSchemaRejected, topic, strings.TrimSuffix(reason, ": ")).WithFix(fix)
}

// schemaVersions are valid only while a lane's producer is open. Afterwards, the
// broker may delete the inactive topic with its schemas, and number them again.
type schemaVersions struct {
	bySchema    map[sink.Schema]*wire.SchemaVersion
	lastSchema  *sink.Schema
	lastVersion *wire.SchemaVersion
}

// stamp gives e its schema version, and reports false if that is unknown.
func (v *schemaVersions) stamp(e *entry) bool {
	schema := e.m.Schema()
	if schema == nil {
		return true
	}
	if schema != v.lastSchema || v.lastVersion == nil {
		v.lastSchema, v.lastVersion = schema, v.bySchema[*schema]
	}
	e.version = v.lastVersion
	return v.lastVersion != nil
}

// fetchVersion asks the broker for a schema's version, and reports whether the
// session continues. It releases l.mu, which the caller holds.
func (l *lane) fetchVersion(schema *sink.Schema) bool {
	l.mu.Unlock()
	n := l.s
	var version wire.SchemaVersion
	err := errNeedsWire
	if w, ok := n.backend.(*wireBackend); ok {
		n.opening <- struct{}{}
		err = w.withSchema(n.ctx, l.where, *schema, func(s sink.Schema) (err error) {
			version, err = w.wire.AddSchema(n.ctx, l.where, s)
			return err
		})
		<-n.opening
	}
	if err != nil {
		if n.ctx.Err() == nil {
			n.fail(explain(fmt.Sprintf("cannot get a schema version of topic %s", l.where), err, nil))
		}
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := &l.schemas; v.bySchema == nil || len(v.bySchema) >= maxLaneSchemas {
		v.bySchema = map[sink.Schema]*wire.SchemaVersion{}
	}
	l.schemas.bySchema[*schema] = &version
	return true
}

// firstSchema returns the schema for a new producer, which needs one if the
// namespace enforces schemas. It may be zero.
func (l *lane) firstSchema() sink.Schema {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.queue.Len() == 0 || l.queue.Slot(0).m.Schema() == nil {
		return sink.Schema{}
	}
	return *l.queue.Slot(0).m.Schema()
}
