package verify

import (
	"context"
	"log/slog"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

// environment is what lasts as long as a Verifier. Each part has one job, and uses only those before it.
type environment struct {
	*services
	*sinkCursor
	*shaper
	*catalog
}

func newEnvironment(s *services) *environment {
	cursor := &sinkCursor{services: s}
	shaper := &shaper{sinkCursor: cursor}
	return &environment{s, cursor, shaper, &catalog{shaper: shaper}}
}

// services has the settings of a sink, and the connections to its source, broker and state.
type services struct {
	opts        Options
	cfg         *config.Config
	destination *config.Destination
	sink        *config.Sink
	log         *slog.Logger

	store      state.Store
	source     source
	broker     sink.Broker
	history    *schema.History // of source
	statements int64           // state.DriftLog.Statements when source was opened
}

// connect sets the source and the broker. Tests replace it.
var connect = func(s *services) error {
	if err := s.openSource(); err != nil {
		return err
	}
	out, err := factory.NewSink(s.sink, factory.SinkEnv{Deployment: s.cfg.Deployment, Destination: s.destination.Name, Logger: s.log})
	if err != nil {
		return err
	}
	s.broker = out.(sink.Broker)
	return nil
}

// openSource sets the source, which loads the schema history once, at first use.
func (s *services) openSource() error {
	name := s.destination.Name
	saved := factory.SourceState{Selector: state.NewSelector(s.store, name), History: state.NewHistory(s.store, name)}
	saved.History.SetRules(factory.FollowedRules(s.destination))
	if s.opts.Selector != nil {
		saved.Selector = s.opts.Selector.Side()
	}
	source, err := factory.NewReader(s.destination, saved, s.log, factory.SideReader())
	if err != nil {
		return err
	}
	if s.source != nil {
		s.source.Close()
	}
	s.source = database{source, source.NewTableReader()}
	s.history = saved.History
	s.statements = s.opts.Drift.Statements()
	return nil
}

func (s *services) close() {
	s.source.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.broker.Close(ctx) // it has published nothing
}

func (s *services) brokerWait() time.Duration { return max(s.opts.Wait, minBrokerWait) }

// countPartitions returns the partition counts of topics: 0 for one that does not exist.
func (s *services) countPartitions(ctx context.Context, topics ...string) (map[string]int32, error) {
	bounded, cancel := context.WithTimeout(ctx, s.brokerWait())
	defer cancel()
	counts, err := s.broker.Recount(bounded, topics)
	if err != nil {
		return nil, topicError(ctx, err)
	}
	return counts, nil
}

func (s *services) driftSettings() drift.Settings { return state.DriftSettings(s.sink) }

func (s *services) sinkTable(name tablename.Ref) drift.SinkTable {
	return drift.TableOf(s.sink.Name, name.Name)
}

// driftOf returns what the drift log knows of a table in a topic, which may be "".
func (s *services) driftOf(t *table, topic string) *drift.Table {
	return s.opts.Drift.Of(s.sinkTable(t.name), topic)
}

func (s *services) atLeastOnce() bool { return s.sink.Kafka != nil && !factory.ExactlyOnce(s.sink) }
