package kafka

import (
	"slices"
	"sync"

	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// leaders connects to the advertised addresses to which the sink would publish. It returns
// false if none of them answers.
func (c *checker) leaders(topics []string) bool {
	res, err := askMetadata(c.ctx, c.admin, append([]string{}, topics...)) // a nil list would mean all
	if err != nil {
		return true // the check of the topics asks again, and reports it
	}
	addrs := leaderAddrs(res)
	errs := make([]error, len(addrs))
	var dials sync.WaitGroup
	for i, addr := range addrs {
		dials.Go(func() { errs[i] = c.logs.conns.With(c.ctx, addr, func(*wire.Conn) error { return nil }) })
	}
	dials.Wait()
	silence.Progress(c.ctx)
	reachable := len(addrs) == 0 || slices.Contains(errs, nil)
	severity := sink.SeverityError
	if reachable {
		severity = sink.SeverityWarning
	}
	for i, err := range errs {
		if err != nil {
			c.addError(severity, "broker "+addrs[i], err, wire.AdvertisedFix)
		}
	}
	return reachable
}

// leaderAddrs returns the addresses of the topics' leaders. Before any topic exists, every
// broker may become one.
func leaderAddrs(res *metadata.Response) (addrs []string) {
	leads := map[int32]bool{}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			leads[p.LeaderID] = true
		}
	}
	for _, b := range res.Brokers {
		if leads[b.NodeID] || len(leads) == 0 {
			addrs = append(addrs, wire.BrokerAddr(b))
		}
	}
	slices.Sort(addrs)
	return addrs
}
