package verify

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

// BatchTables is the most tables that [Verifier.ProveSmall] reads at a time.
const BatchTables = 100

// The limits of a small table. They bound the memory of a batch (I9), and the work that a larger table wastes.
const (
	smallRows     = 2000
	smallMessages = 3000 // each KiB of a value counts as one more
	smallMemory   = 48 * (smallRows + smallMessages)

	// maxBatchFailures makes the remaining topics leave, because each may have waited for a lock or a broker.
	maxBatchFailures = 3
)

var errNotSmall = errors.New("the table or its topic is not small")

// smallTopics screens many topics in one batch. It can only prove one equal. A topic leaves it if it
// is large, fails or has a suspect, and then needs a comparison of its own.
type smallTopics struct {
	selection *selection
	members   []*smallTopic
}

type smallTopic struct {
	*comparison
	screening *screening
	room      int // for further messages
}

// proveSmall returns the results of the topics that batches prove equal, in the order of the listing.
func (s *environment) proveSmall(ctx context.Context, selected func(tablename.Ref) bool) (proven []*Result, _ error) {
	topics, routed, err := s.route(ctx, selected)
	if err != nil {
		return nil, err
	}
	batches := make([][]tablename.Ref, 1)
	for _, topic := range topics {
		tables, last := routed[topic], &batches[len(batches)-1]
		switch {
		case len(tables) > BatchTables || slices.ContainsFunc(tables, func(n tablename.Ref) bool { return !selected(n) }):
		case len(*last)+len(tables) > BatchTables:
			batches = append(batches, tables)
		default:
			*last = append(*last, tables...)
		}
	}
	for _, names := range batches {
		if len(names) < 2 { // there is nothing to share
			continue
		}
		described, err := s.withRenames(ctx, func() (*selection, error) { return s.describeSmall(ctx, names) })
		if err != nil {
			return proven, err
		}
		results, err := newSmallTopics(described).prove(ctx)
		if err != nil {
			return proven, err
		}
		proven = append(proven, results...)
	}
	return proven, nil
}

// describeSmall is describeTables for the topics whose tables need no statements of their own.
func (s *environment) describeSmall(ctx context.Context, names []tablename.Ref) (*selection, error) {
	described, err := s.source.DescribeAll(ctx, names)
	if err != nil {
		return nil, err
	}
	lacks := func(n tablename.Ref) bool { return described[n].Table == nil }
	small := &selection{env: s, described: described, selected: func(n tablename.Ref) bool { return !lacks(n) }}
	topics, routed, err := s.route(ctx, small.selected)
	for _, name := range topics {
		if !slices.ContainsFunc(routed[name], lacks) {
			small.addTopic(ctx, name, routed[name])
		}
	}
	if s.opts.Automatic != nil { // only the command keeps all definitions anyway
		s.format.loads += len(names)
	}
	return small, err
}

func newSmallTopics(s *selection) *smallTopics {
	b := &smallTopics{selection: s}
	for _, topic := range s.topics {
		if topic.partial || slices.ContainsFunc(topic.tables, func(t *table) bool { return t.result.Dropped }) {
			continue
		}
		m := &smallTopic{comparison: newComparison(s, topic), room: smallMessages * len(topic.tables)}
		opts := s.env.opts
		opts.sortMemory = min(opts.sortMemory, smallMemory*len(topic.tables))
		m.screening = newScreening(m.topicReader)
		m.screening.briefs = opts.newPasses(briefKeyBytes, unlimited)
		b.members = append(b.members, m)
	}
	return b
}

func (b *smallTopics) prove(ctx context.Context) (proven []*Result, _ error) {
	if len(b.members) == 0 {
		return nil, nil
	}
	for _, m := range b.members {
		defer m.screening.briefs.discard()
	}
	first := b.members[0].topicReader
	if err := first.loadSnapshots(ctx); err != nil {
		return nil, err
	}
	var scanned time.Time
	all := batch{env: b.selection.env, contents: b, compared: newTableIndex(b.selection.tables).has, snapshotsEnd: first.snapshotsEnd, screens: true}
	if err := all.read(ctx, &scanned); err != nil {
		return nil, err
	}
	for _, m := range b.members {
		if _, err := m.screening.judgeAll(ctx); err != nil {
			return nil, err
		}
		if m.screening.suspects != nil || m.topicReader.isOvertaken() || m.screening.briefs.next() {
			continue
		}
		m.scanned = scanned
		for _, t := range m.topic.tables {
			if err := newDecider(m.comparison).decide(ctx, t); err != nil {
				return nil, err
			}
			proven = append(proven, new(t.result))
		}
	}
	return proven, nil
}

// keep removes the members for which a step fails. Their own comparisons report errors that last.
func (b *smallTopics) keep(ctx context.Context, step func(*smallTopic) error) error {
	var kept []*smallTopic
	failures := 0
	for _, m := range b.members {
		err := step(m)
		if err == nil {
			kept = append(kept, m)
		} else if !errors.Is(err, errNotSmall) {
			failures++
		}
		if failures == maxBatchFailures {
			break
		}
	}
	b.members = kept
	return context.Cause(ctx)
}

func (b *smallTopics) readMessages(ctx context.Context, when phase) error {
	s := b.selection.env
	var topics []string
	for _, m := range b.members {
		topics = append(topics, m.topic.name)
	}
	counts, err := s.countPartitions(ctx, topics...)
	if err != nil {
		return err
	}
	scan, err := s.broker.Survey(ctx, counts)
	if err != nil {
		return err
	}
	if scan == nil {
		scan = s.broker.Scan
	}
	return b.keep(ctx, func(m *smallTopic) error {
		m.topicReader.addPartitions(counts[m.topic.name])
		return m.topicReader.readPartitions(ctx, when, m.screening, func(ctx context.Context, p *partition, visit func(*sink.Record) error) error {
			return scan(ctx, &p.ScanCursor, func(r *sink.Record) error {
				m.room -= 1 + len(r.Value)>>10
				if m.room < 0 {
					return errNotSmall
				}
				return visit(r)
			})
		})
	})
}

// readTables keeps only rows whose table has the same definition before and after their read (I6).
func (b *smallTopics) readTables(ctx context.Context) error {
	var read []tablename.Ref
	err := b.keep(ctx, func(m *smallTopic) error {
		for _, t := range m.topic.tables {
			if err := m.readTable(ctx, t); err != nil {
				return err
			}
			read = append(read, t.name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	after, err := b.selection.env.source.DescribeAll(ctx, read)
	altered := func(t *table) bool {
		now := after[t.name].Table
		return now == nil || snapshot.Layout(now) != snapshot.Layout(t.definition)
	}
	b.members = slices.DeleteFunc(b.members, func(m *smallTopic) bool { return slices.ContainsFunc(m.topic.tables, altered) })
	return err
}

func (m *smallTopic) readTable(ctx context.Context, t *table) error {
	progress := m.selection.startStep(Progress{Step: "reading table " + t.result.Table, Unit: "rows", Whole: true}, m.env.opts.RowRate)
	rows, err := m.selection.described[t.name].ReadAll(ctx, min(smallRows, progress.batch()))
	switch {
	case err != nil:
		return err
	case rows == nil:
		return errNotSmall
	case rows.Rows == 0:
		return nil
	}
	return cmp.Or(m.screening.addRows(ctx, t, rows), progress.add(ctx, int(rows.Rows)))
}
