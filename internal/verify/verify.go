// Package verify compares a sink's topics with their tables while writes
// continue, and repairs the differences.
//
// For each topic, it waits for the sink, reads the topic, scans the tables, waits
// again and reads the messages that arrived meanwhile. Every state that the scan
// can have seen is then either a key's last earlier message or one of its later
// ones. Rows and messages are reduced to digests, which an external sort brings
// together by key.
package verify

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/internal/verify/extsort"
	"github.com/binlogmq/binlogmq/sink"
)

// Buffer sizes of the sorters, which hold all data that grows with a table.
const (
	sortMemory   = 16 << 20
	repairMemory = 4 << 20
)

// Options control a verification.
type Options struct {
	Tables      []string      // patterns; none means all
	RowRate     int           // per second; 0 means unlimited
	MessageRate int           // per second; 0 means unlimited
	Wait        time.Duration // how long the sink or the broker may make no progress
	Examples    int           // keys to list for each finding

	Strict      bool // unknown keys count as differences
	Repair      bool
	DeleteExtra bool

	OlderColumns bool   // a repair also republishes rows whose last message has older columns
	Unattended   bool   // a repair leaves out the deletes that need an operator's judgment
	Reason       string // for the header of repairs
	TempBytes    int64  // the most temporary disk space for one topic; 0 means unlimited

	Skip func(connector.TableName) bool // narrows Tables; may be nil

	// Drift holds the sink's records. They rule out excuses for a row without a message,
	// and let a repair compare a dropped table as an empty one.
	Drift []state.DriftRecord

	Progress func(Progress) // called often; required
}

// repairsUnknown reports whether a repair republishes rows with an inconclusive verdict.
func (o *Options) repairsUnknown(v verdict) bool {
	return o.Strict && v != oversized || o.OlderColumns && v == olderColumns
}

// record returns a table's drift record with a cause, or nil.
func (o *Options) record(table connector.TableName, cause event.DriftCause) *state.DriftRecord {
	for i := range o.Drift {
		if r := &o.Drift[i]; r.Schema == table.Schema && r.Table == table.Table && r.Cause == cause {
			return r
		}
	}
	return nil
}

// Verifier verifies one sink. It starts no goroutines and is not safe for
// concurrent use.
type Verifier struct {
	opts        Options
	cfg         *config.Config
	destination *config.Destination
	sink        *config.Sink
	log         *slog.Logger

	store  state.Store
	source *connector.Connector
	reader *connector.TableReader
	broker sink.Scanner
	format *format

	settings []byte        // the configured output settings, encoded as in saved
	saved    *bridge.State // as of the last loadCursor
	tables   []*table
	topics   []*topic
	repairs  *extsort.Sorter
}

// New returns a Verifier, which the caller closes. It only reads from store.
func New(cfg *config.Config, d *config.Destination, s *config.Sink, store state.Store, opts Options, log *slog.Logger) (*Verifier, error) {
	if s.Kafka == nil && s.Pulsar == nil {
		return nil, errcode.VerifyNotComparable.New("the sink has no topics to read; fix: choose a Kafka or Pulsar sink with --sink, or publish all rows again with `binlogmq snapshot start`")
	}
	// Concurrent runs must not share a replica identity, or the source evicts one.
	source, err := factory.NewReader(d, factory.SourceState{Selector: state.NewSelector(store, d.Name), History: state.NewHistory(store, d.Name)}, log, 1<<20+rand.IntN(1<<30))
	if err != nil {
		return nil, err
	}
	out, err := factory.NewSink(s, factory.SinkEnv{Deployment: cfg.Deployment, Destination: d.Name, Logger: log})
	if err != nil {
		return nil, err
	}
	return &Verifier{opts: opts, cfg: cfg, destination: d, sink: s, log: log, store: store,
		source: source, reader: source.NewTableReader(), broker: out.(sink.Scanner), repairs: extsort.New(repairMemory)}, nil
}

// Close frees connections and temporary files.
func (v *Verifier) Close() {
	v.repairs.Clear()
	v.reader.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = v.broker.Close(ctx) // it has published nothing
}

// Compare verifies the selected tables, and reports each as soon as it is done.
func (v *Verifier) Compare(ctx context.Context, report func(*Result)) (err error) {
	if _, err := v.loadCursor(ctx); err != nil {
		return err
	}
	if v.format, err = v.newFormat(); err != nil {
		return err
	}
	if err := v.findTables(ctx); err != nil {
		return err
	}
	for _, t := range v.tables {
		if t.result.Err != nil {
			report(&t.result)
		}
	}
	return v.compareTopics(ctx, v.topics, report)
}

func (v *Verifier) compareTopics(ctx context.Context, topics []*topic, report func(*Result)) error {
	for _, topic := range topics {
		if err := newComparison(v, topic).run(ctx); err != nil {
			failed := &TopicError{error: fmt.Errorf("topic %s: %w", topic.name, err)}
			for _, t := range topic.tables {
				failed.Tables = append(failed.Tables, t.name)
			}
			return failed
		}
		for _, t := range topic.tables {
			report(&t.result)
		}
	}
	return nil
}

// TopicError is the failure of one topic's comparison.
type TopicError struct {
	error
	Tables []connector.TableName
}

func (e *TopicError) Unwrap() error { return e.error }

func tempFileError(err error) error {
	if err == nil {
		return nil
	}
	return errcode.VerifyTempFile.Errorf("cannot use a temporary file: %w; fix: set TMPDIR to a writable directory with free space", err)
}
