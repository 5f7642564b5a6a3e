package pulsar

import (
	"cmp"
	"context"
	"crypto/tls"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	maxMessages = 10_000 // unconfirmed

	// laneMessages limits a lane's in-flight messages with pulsar-client-go, which
	// preallocates 24 bytes for each.
	laneMessages = 1000
)

// Options configure a Sink.
type Options struct {
	config.Pulsar // validated, and with its defaults

	// Without an Owner, the sink fences a producer with its name only when it first opens a topic.
	sink.Env

	TLSConfig *tls.Config // built from TLS; with a client certificate and no token it also authenticates

	// TokenFunc, if set, replaces Token. It is called for each connection, each
	// admin request, and when the broker reports that the token has expired.
	TokenFunc func(context.Context) (string, error)

	// CheckTopics lists topic names or templates for Check. A template with {variables} contributes
	// only its namespace. Unless MarkerNamespace is set, the marker is in that of the first entry.
	CheckTopics []string

	// ListTopics, if set, returns the topics that the sink may use. The sink then keeps the
	// broker from deleting them as inactive, unless it could create them again. It calls
	// ListTopics about twice a minute, and does not modify the result. Other topics lose the
	// subscription of Hold once it is empty.
	ListTopics func(context.Context) ([]string, error)

	// MayRouteTo, if set, reports whether rows may choose a topic that ListTopics does not know.
	MayRouteTo func(topic string) bool

	// SnapshotBytes replaces Hold.Bytes while a partition holds a snapshot for its first subscriber. 0 means no limit.
	SnapshotBytes int64

	// OnReleased, if set, is called before the sink releases such a snapshot early. After an error, it keeps the messages.
	OnReleased func(ctx context.Context, topic, reason string) error

	// OnHoldLost, if set, is called when the subscription of Hold is gone, and may have kept messages.
	// The sink restores the subscription once that has succeeded.
	OnHoldLost func(ctx context.Context, topic string) error

	// Transient means that messages matter only to current subscribers.
	Transient bool

	// SchemaType is the type of schema that messages carry, for Check. It is nil if they have none.
	SchemaType *sink.SchemaType

	// These have no key, and only tests set them.
	maxMessages    int64
	requestTimeout time.Duration
}

// derive sets the values that follow from others. Afterwards, Hold is nil if the sink holds no messages.
func (o *Options) derive() {
	o.Hold = o.HoldLimits()
	if o.MarkerNamespace == "" && len(o.CheckTopics) > 0 {
		if name, err := parseTopic(o.CheckTopics[0]); err == nil && !isTemplate(name.namespace) {
			o.MarkerNamespace = name.namespace
		}
	}
	o.MarkerNamespace = cmp.Or(o.MarkerNamespace, defaultNamespace)
	if !UsesLibrary(&o.Pulsar) {
		o.Producer = ProducerWire
	}
	o.maxMessages = cmp.Or(o.maxMessages, maxMessages)
}

// keyValue reports whether the schemas also describe keys.
func (o *Options) keyValue() bool { return o.Schema == "key_value" }

func (o *Options) producerName() string {
	return o.Deployment + "/" + o.Destination + "/" + o.Sink
}

// timeout limits one request to a broker.
func (o *Options) timeout() time.Duration { return cmp.Or(o.requestTimeout, operationTimeout) }
