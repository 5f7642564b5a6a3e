package kafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/segmentio/kafka-go/sasl"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// Delivery modes.
const (
	AtLeastOnce   = "at_least_once" // idempotent within a session; a restart may duplicate messages
	Sequenced     = "sequenced"     // exactly once for all consumers: a replay reuses its producer sequences
	Transactional = "transactional" // exactly once, with atomic source transactions, for read_committed consumers
)

const (
	// Brokers cut the connection at socket.request.max.bytes (100 MiB unless
	// configured), without any answer; so a batch ends well below it.
	maxBatchBytes = defaults.KafkaMaxBatchBytes

	maxMessages            = 50_000  // unconfirmed
	maxTransactionMessages = 500_000 // likewise; a source transaction of many small rows must fit
)

// Options configure a Sink.
type Options struct {
	config.Kafka // validated, and with its defaults
	sink.Env

	TLSConfig *tls.Config // built from TLS

	// Secret, if set, replaces SASL.Password and is called for each connection.
	Secret func(context.Context) (string, error)

	// Dial, if set, opens the connections to brokers. TLS and SASL run on top of them.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	// OnAssumed, if set, is called before recovery counts records of a topic that it cannot read as
	// the sink's own. If another producer wrote them, as many messages are never sent. After an
	// error, nothing is counted, and recovery tries again.
	OnAssumed func(ctx context.Context, topic string) error

	// ShareBrokers lets the sink use the brokers that others with the same Brokers have learned in this process.
	ShareBrokers bool

	// OnLost, if set, is called when a topic lacks messages that the broker had confirmed. The sink continues
	// once that has succeeded. Without it, the sink does not look for losses, and sequenced delivery stops at one.
	OnLost func(ctx context.Context, topic string) error

	// GzipLarge compresses a message that does not fit its topic otherwise; see gzip.go.
	GzipLarge bool

	// The remaining fields have no key. Only tests replace the values that derive gives them.
	maxMessages   int64         // unconfirmed, at which Publish blocks
	requestBytes  int           // at which a Produce request is full
	pipelineBytes int64         // queued for a leader before a request is pipelined
	metadataEvery time.Duration // between refreshes of partition counts
	slowAfter     time.Duration // until an unanswered request triggers a leader lookup
	disagreeAfter time.Duration // until a sequence disagreement stops the sink
	watchEvery    time.Duration // between checks for hanging transactions
	hangAfter     time.Duration // until a stalled last stable offset counts as hanging
	idleAfter     time.Duration // minimum time without a send before a partition is idle
	probeEvery    time.Duration // between checks that the cluster is reachable
	endsEvery     time.Duration // between checks for lost messages
}

// derive sets the values that have no key.
func (o *Options) derive() {
	o.ClientID = cmp.Or(o.ClientID, defaults.KafkaClientID) // the section omits it for the sake of stored digests
	if o.Owner == nil {
		o.Owner = func() error { return nil }
	}
	if o.Delivery == Transactional {
		o.maxMessages = cmp.Or(o.maxMessages, maxTransactionMessages)
	}
	o.maxMessages = cmp.Or(o.maxMessages, maxMessages)

	// The requests in flight share the window. Larger ones would only need larger buffers, and overlap less.
	batch := int(o.BatchBytes)
	share := int(o.Window) / o.RequestsInFlight
	o.requestBytes = cmp.Or(o.requestBytes, min(max(share, batch), 4*batch, maxBatchBytes))
	o.pipelineBytes = cmp.Or(o.pipelineBytes, max(1, min(int64(batch), o.Window/16)))

	o.metadataEvery = cmp.Or(o.metadataEvery, 5*time.Minute)
	o.idleAfter = cmp.Or(o.idleAfter, 4*time.Second)
	o.probeEvery = cmp.Or(o.probeEvery, 5*time.Second)
	o.endsEvery = cmp.Or(o.endsEvery, 2*time.Minute) // a loss shows within five minutes, even if one check fails
	o.slowAfter = cmp.Or(o.slowAfter, 2*time.Second)
	o.disagreeAfter = cmp.Or(o.disagreeAfter, time.Minute)
	o.watchEvery = cmp.Or(o.watchEvery, 10*time.Second)
	o.hangAfter = cmp.Or(o.hangAfter, 30*time.Second)
}

// mechanism returns nil without SASL.
func (o *Options) mechanism() (sasl.Mechanism, error) {
	if o.SASL == nil {
		return nil, nil
	}
	login := wire.Login{Mechanism: o.SASL.Mechanism, User: o.SASL.User, Password: o.SASL.Password.Reveal(), Secret: o.Secret}
	if o.SASL.OAuth != nil {
		login.Extensions = o.SASL.OAuth.Extensions
	}
	return wire.NewMechanism(login)
}

// cursorTopic names the single-partition topic that holds the cursor records.
func (o *Options) cursorTopic() string {
	return "binlogmq." + o.Deployment + "." + o.Destination + "." + o.Sink + ".cursor"
}

func (o *Options) isCursorTopic(name string) bool {
	return o.Delivery == Transactional && name == o.cursorTopic()
}

// clientTimeout is how long we wait for an answer to a Produce request.
func (o *Options) clientTimeout() time.Duration { return o.RequestTimeout.Value() * 3 / 2 }

// minProduceVersion is the lowest version of the Produce API that knows the compression.
func (o *Options) minProduceVersion() int16 {
	if o.Compression == "zstd" {
		return wire.ZstdProduceVersion
	}
	return wire.MinProduceVersion
}

// transactionalID is "" in the other delivery modes.
func (o *Options) transactionalID() string {
	if o.Delivery != Transactional {
		return ""
	}
	return o.Deployment + "/" + o.Destination + "/" + o.Sink
}

func (o *Options) reportRecreated(topic string) {
	if o.OnRecreated != nil {
		o.OnRecreated(topic)
	}
}
