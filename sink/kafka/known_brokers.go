package kafka

import (
	"strings"
	"sync"

	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// sharedBrokers has a *wire.Brokers for each value of kafka.brokers that this process has used.
//
// A configured sink is many values of Sink: one publishes, and others are opened for heartbeats,
// comparisons, erasure and replays. A reload replaces them all. So the list must outlive each.
var sharedBrokers sync.Map

// knownBrokers returns the list for all clients of a sink.
func (o *Options) knownBrokers() *wire.Brokers {
	own := wire.NewBrokers(o.Brokers)
	if !o.ShareBrokers {
		return own
	}
	shared, _ := sharedBrokers.LoadOrStore(strings.Join(o.Brokers, ","), own)
	return shared.(*wire.Brokers)
}
