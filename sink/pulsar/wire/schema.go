package wire

import (
	"context"
	"strings"

	"github.com/binlogmq/binlogmq/sink"
)

// SchemaVersion is the broker's opaque name for one of a topic's schemas.
type SchemaVersion string

// RegisterSchema returns the version of an Avro schema in an existing topic or
// partition, and adds the schema if it is new.
func (c *Client) RegisterSchema(ctx context.Context, topic, definition string) (SchemaVersion, error) {
	return c.AddSchema(ctx, topic, sink.Schema{Definition: definition})
}

// AddSchema is like RegisterSchema, for a schema of any type.
func (c *Client) AddSchema(ctx context.Context, topic string, s sink.Schema) (SchemaVersion, error) {
	f, err := c.schemaRequest(ctx, "registering a schema for", topic, cmdGetOrCreateSchema, cmdGetOrCreateSchemaAnswer, encodeSchema(s))
	return SchemaVersion(f.bytes(createSchemaAnswerSchemaVersion)), err
}

// LatestSchema returns a topic's newest schema. It is zero if there is none.
func (c *Client) LatestSchema(ctx context.Context, topic string) (sink.Schema, error) {
	s, err := c.readSchema(ctx, topic, nil)
	if Code(err) == CodeTopicNotFound { // also for a topic without a schema
		err = nil
	}
	return s, err
}

// Schema returns the definition of the values of a schema version.
func (c *Client) Schema(ctx context.Context, topic string, version SchemaVersion) (string, error) {
	s, err := c.readSchema(ctx, topic, []byte(version))
	return s.Definition, err
}

func (c *Client) readSchema(ctx context.Context, topic string, version []byte) (sink.Schema, error) {
	answer, err := c.schemaRequest(ctx, "reading a schema of", topic, cmdGetSchema, cmdGetSchemaAnswer, version)
	if err != nil {
		return sink.Schema{}, err
	}
	return decodeSchema(answer.bytes(getSchemaAnswerSchema))
}

// schemaRequest runs either schema command, whose layouts match. It has its own
// connection, because responses and errors quote whole schemas and can exceed
// the frame size of a producer's connection.
func (c *Client) schemaRequest(ctx context.Context, op, topic string, command, answer int, argument []byte) (*fields, error) {
	r, err := c.newScanner(ctx, topic)
	if err != nil {
		return new(fields), err
	}
	defer r.close()
	err = r.do(ctx, func() error {
		request := c.ids.Add(1)
		body := appendNum(nil, getSchemaRequestID, request)
		body = appendText(body, getSchemaTopic, topic)
		if argument != nil {
			body = appendData(body, getSchemaSchemaVersion, argument) // or CommandGetOrCreateSchema.schema
		}
		if err := r.send(command, body); err != nil {
			return err
		}
		_, err := r.await(answer, getSchemaAnswerRequestID, request)
		return err
	})
	if code := r.f.int(getSchemaAnswerErrorCode, -1); err == nil && code >= 0 {
		err = &Error{Code: int(code), Op: op, Topic: topic, Broker: r.n.addr.broker, Message: r.f.text(getSchemaAnswerErrorMessage)}
	}
	if err != nil {
		return new(fields), err
	}
	return &r.f, nil
}

// SchemaRejected reports that a topic's policies do not allow a schema. Some
// brokers name the cause only in the text.
func SchemaRejected(err error) bool {
	return err != nil && (strings.Contains(err.Error(), "IncompatibleSchema") || strings.Contains(err.Error(), "InvalidSchemaData"))
}
