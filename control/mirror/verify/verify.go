package verify

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/verify/extsort"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Buffer sizes of the sorters, which hold all data that grows with a table.
const (
	sortMemory   = 16 << 20
	repairMemory = 4 << 20
)

// inspectedKeys is how many rows of a table that plainly differ in the same way are compared in
// detail. They give the examples. The others are only counted and repaired.
const inspectedKeys = 10_000

// Options control a verification.
type Options struct {
	Tables      []string      // patterns for Compare; none means all
	Key         []string      // for FollowKey: a value for each column of the message key
	RowRate     int           // per second; 0 means unlimited
	MessageRate int           // per second; 0 means unlimited
	Wait        time.Duration // how long the sink or the broker may make no progress
	Examples    int           // keys to list for each finding

	Strict      bool // unknown keys count as differences
	Repair      bool
	DeleteExtra bool

	Rehearse bool // the topics are another tool's; see [Rehearse]
	Limit    int  // for a rehearsal: the most rows to compare in each table; 0 means all

	Drift    *state.DriftLog // required; the Verifier only reads it
	Progress func(Progress)  // called often; required

	// Automatic has the limits of repairs that no operator has reviewed. It is nil for the command.
	Automatic *config.AutoRepair
	// Space limits temporary files; nil means unlimited. With it, compare one topic at a time.
	Space extsort.Space
	// AfterScan, if set, runs between a full table scan and the last read of the topic.
	AfterScan func(ctx context.Context, binlogEnd event.Position, compared func(schema, table string) bool) error
	// Acknowledged, if set, returns the sink's current cursor, which is saved only now and then.
	Acknowledged func() event.Cursor
	// Cursor, if set, costs more than Acknowledged, but the state in its result is current too.
	Cursor CursorFunc
	// Selector, if set, is that of the running destination, whose connections the Verifier shares.
	Selector *connector.Selector
	// History, if set, is that of the running destination. It says which tables are held back.
	History *schema.History
	// OutlastsReloads means that the caller ends a comparison if a reload affects it.
	OutlastsReloads bool

	sortMemory, inspectedKeys int // the constants, which tests lower
}

func (o *Options) newSorter(keyBytes, memory int) *extsort.Sorter {
	s := extsort.New(keyBytes, memory)
	s.Space = o.Space
	return s
}

// Verifier compares and repairs the tables of one sink. It starts no goroutines and is not safe for
// concurrent use.
type Verifier struct {
	env     *environment
	current *selection               // of the last comparison
	merged  map[string]*mergedTables // by topic
}

// New returns a Verifier, which the caller closes. It only reads from store.
func New(cfg *config.Config, d *config.Destination, s *config.Sink, store state.Store, opts Options, log *slog.Logger) (*Verifier, error) {
	if s.Kafka == nil && s.Pulsar == nil {
		return nil, errcode.VerifyNotComparable.New("the sink has no topics to read").
			WithFix("choose a Kafka or Pulsar sink with --sink, or publish all rows again with `binlogmq snapshot start`")
	}
	opts.sortMemory, opts.inspectedKeys = sortMemory, inspectedKeys
	v := &Verifier{env: newEnvironment(&services{opts: opts, cfg: cfg, destination: d, sink: s, log: log, store: store}), current: new(selection), merged: map[string]*mergedTables{}}
	if err := connect(v.env.services); err != nil {
		return nil, err
	}
	return v, nil
}

// Close frees connections and temporary files.
func (v *Verifier) Close() {
	v.current.plan.clear()
	v.env.close()
}

// Observer returns the Observer of the sink.
func (v *Verifier) Observer() Observer { return Observer{v.env} }

// Caseless reports whether the source ignores case in table names. It is false until a comparison has listed the tables.
func (v *Verifier) Caseless() bool { return v.env.listing != nil && v.env.listing.caseless }

// Ping asks the source, the state store and the broker for metadata.
func (v *Verifier) Ping(ctx context.Context) error {
	s := v.env
	if err := s.source.WaitVisible(ctx); err != nil {
		return err
	}
	tables, err := s.list(ctx)
	if len(tables) > 0 {
		_, err = s.countPartitions(ctx, tables[0].Topic)
	}
	return err
}

// Compare verifies Options.Tables. It reports those that cannot be compared, and then the others
// in the order of their topics' first tables.
func (v *Verifier) Compare(ctx context.Context, report func(*Result)) error {
	selected := factory.MatchTables(v.env.opts.Tables)
	topics, _, err := v.env.route(ctx, selected)
	if err != nil {
		return err
	}
	proven, err := v.ProveSmall(ctx, selected)
	if err != nil {
		v.env.log.Debug("cannot compare tables in batches; comparing each", "error", err)
	}
	isProven := map[tablename.Ref]bool{}
	byTopic := map[string][]*Result{}
	for _, r := range proven {
		isProven[r.Name] = true
		byTopic[r.Topic] = append(byTopic[r.Topic], r)
	}
	s, err := v.begin(ctx, func(n tablename.Ref) bool { return selected(n) && !isProven[n] }, report)
	if err != nil {
		return err
	}
	rest := s.topics
	for _, name := range topics {
		for _, r := range byTopic[name] {
			report(r)
		}
		if len(rest) > 0 && rest[0].name == name {
			if err := s.compareMore(ctx, rest[:1], report); err != nil {
				return err
			}
			rest = rest[1:]
		}
	}
	return s.compareMore(ctx, rest, report)
}

// ProveSmall returns the results of those selected tables that are small and equal, at little more
// than one SELECT each. The others need a comparison. Its results also hold after an error.
func (v *Verifier) ProveSmall(ctx context.Context, selected func(tablename.Ref) bool) ([]*Result, error) {
	return v.env.proveSmall(ctx, selected)
}

// CompareTables compares some tables, one topic at a time, and reports each as soon as it is done.
func (v *Verifier) CompareTables(ctx context.Context, selected func(tablename.Ref) bool, report func(*Result)) error {
	return v.compare(ctx, selected, nil, report)
}

// CompareKeys is like Compare, but reads only the nominated keys and the end of the topic.
func (v *Verifier) CompareKeys(ctx context.Context, n *Nomination, report func(*Result)) error {
	selected := func(name tablename.Ref) bool {
		return name.Name == n.Table.Name
	}
	keys := &nominees{Nomination: n, keys: map[keyDigest]bool{}, images: map[*table]map[keyDigest][]byte{}, messages: map[keyDigest]int{}}
	return v.compare(ctx, selected, keys, report)
}

func (v *Verifier) compare(ctx context.Context, selected func(tablename.Ref) bool, keys *nominees, report func(*Result)) error {
	s, err := v.begin(ctx, selected, report)
	if err != nil {
		return err
	}
	s.nominees = keys
	return s.compareMore(ctx, s.topics, report)
}

// begin replaces the current selection, and reports its tables that cannot be compared.
func (v *Verifier) begin(ctx context.Context, selected func(tablename.Ref) bool, report func(*Result)) (*selection, error) {
	s, err := v.env.prepare(ctx, selected)
	if err != nil {
		return nil, err
	}
	v.current.plan.clear()
	v.current = s
	s.plan = newPlan(&v.env.opts)
	for _, t := range s.tables {
		if t.result.Err != nil {
			report(&t.result)
		}
	}
	return s, nil
}

// Comparable returns the selected tables that exist and can be compared. It reads no rows.
func (v *Verifier) Comparable(ctx context.Context, selected func(tablename.Ref) bool) (names []tablename.Ref, err error) {
	s, err := v.env.prepare(ctx, selected)
	if err != nil {
		return nil, err
	}
	for _, t := range s.tables {
		if !t.result.Dropped && !t.result.Refused() {
			names = append(names, t.name)
		}
	}
	return names, nil
}

// Repair carries out the plans of the last comparison.
func (v *Verifier) Repair(ctx context.Context, send Send) error { return v.current.repair(ctx, send) }

// Confirm compares the topics that had a plan again, and updates their results. After an automatic
// repair, it may check just the repaired keys. The results then keep their Scanned.
func (v *Verifier) Confirm(ctx context.Context, report func(*Result)) error {
	if err := v.env.loadFormat(ctx); err != nil { // the repair may have been the first use of a key's new form
		return err
	}
	repaired := slices.DeleteFunc(slices.Clone(v.current.topics), func(topic *topic) bool {
		return !slices.ContainsFunc(topic.tables, func(t *table) bool { return t.result.Plan != Repairs{} })
	})
	return v.current.confirm(ctx, repaired, report)
}

// PublishNewColumns publishes all rows of the selected tables that have certainly gained a column in
// every message, which saves a comparison. It reports those tables with only Result.Repaired, proves
// nothing and removes nothing.
func (v *Verifier) PublishNewColumns(ctx context.Context, selected func(tablename.Ref) bool, send Send, report func(*Result)) error {
	s, err := v.env.prepare(ctx, selected)
	if err != nil {
		return err
	}
	return s.publishNewColumns(ctx, send, report)
}

// Unreadable returns the results of the selected tables that the source hides from the account.
func (v *Verifier) Unreadable(ctx context.Context) (results []*Result, err error) {
	denied, err := v.env.opts.Drift.FindDenied(ctx, v.env.source, v.env.destination, v.env.sink, nil)
	for hidden, denial := range denied {
		if name, omitted := v.current.omitted(hidden); omitted && !denial.Parent && v.env.opts.Drift.Of(hidden, "").Dropped.IsZero() {
			results = append(results, &Result{Name: name, Destination: v.env.destination.Name, Sink: v.env.sink.Name, Table: hidden.Name(),
				Err: errcode.SourcePrivilegeMissing.New(denial.Problem).WithFix(denial.Fix)})
		}
	}
	slices.SortFunc(results, func(a, b *Result) int { return strings.Compare(a.Table, b.Table) })
	return results, err
}

// Dropped returns the names of the selected tables that no longer exist, whose topics may still have keys.
func (v *Verifier) Dropped() (tables []string) {
	for _, r := range v.env.opts.Drift.Records(v.env.sink.Name) {
		if _, omitted := v.current.omitted(r.SinkTable); omitted && r.Cause == event.DriftDrop {
			tables = append(tables, r.Name())
		}
	}
	return tables
}

func tempFileError(err error) error {
	if err == nil {
		return nil
	}
	return errcode.VerifyTempFile.Errorf("cannot use a temporary file: %w", err)
}
