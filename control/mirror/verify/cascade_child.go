package verify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/index"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Child is a table that foreign keys change. It finds the messages of the rows that refer to
// given parents. It belongs to a Verifier, and shows the table as it was when it was opened.
type Child struct {
	childColumns
	topicReader *topicReader
	table       *table
	origins     string // of an anonymous topic: the values by which keys name its tables

	graph   *foreignkey.Graph
	keys    []*foreignkey.Key       // one for each of referring
	targets map[*foreignkey.Key]int // for the keys of other tables, the index in referenced
}

// childColumns is what an index needs to read the messages of a table.
type childColumns struct {
	definition *event.Table
	referring  []keyColumns // for each of its foreign keys
	referenced []keyColumns // the distinct ones to which other tables refer

	signature string // changes with all that gives indexed values their meaning
	nulls     string // changes with all that tells a NULL from an unknown value
}

// Parents is a set of parent keys.
type Parents struct {
	Key    *foreignkey.Key
	Types  []foreignkey.Type
	Values []foreignkey.Tuple
}

// OpenChild describes a table of graph.
func (v *Verifier) OpenChild(ctx context.Context, graph *foreignkey.Graph, name tablename.Name) (*Child, error) {
	s, err := v.env.prepare(ctx, func(n tablename.Ref) bool { return n.Folded() == name })
	switch {
	case err != nil:
		return nil, err
	case len(s.tables) == 0 || s.tables[0].result.Dropped:
		return nil, NotIndexed("the sink does not publish " + name.String())
	case s.tables[0].result.Refused():
		return nil, NotIndexed(errcode.Line(s.tables[0].result.Err))
	case s.tables[0].result.Err != nil:
		return nil, s.tables[0].result.Err
	}
	c, err := v.env.describeChild(ctx, graph, s.tables[0])
	if err != nil {
		return nil, err
	}
	c.topicReader = newTopicReader(s, s.topics[0])
	if s.topics[0].anonymous {
		c.origins = fmt.Sprintf("%q", slices.Sorted(maps.Keys(c.topicReader.index.byOrigin)))
	}
	return c, nil
}

// describeChild returns a Child without a topic.
func (s *shaper) describeChild(ctx context.Context, graph *foreignkey.Graph, t *table) (*Child, error) {
	c := &Child{table: t, graph: graph, keys: graph.ByChild[t.name.Folded()], targets: map[*foreignkey.Key]int{}}
	c.definition = t.definition
	for _, key := range c.keys {
		columns, err := s.describeColumns(ctx, t, key.Columns)
		if err != nil {
			return nil, err
		}
		c.referring = append(c.referring, columns)
	}
	var described []foreignkey.Tuple
	for _, key := range graph.ByParent[t.name.Folded()] {
		names := foreignkey.NewTuple(key.ParentColumns)
		if !slices.Contains(described, names) {
			columns, err := s.describeColumns(ctx, t, key.ParentColumns)
			if err != nil {
				return nil, err
			}
			described = append(described, names)
			c.referenced = append(c.referenced, columns)
		}
		c.targets[key] = slices.Index(described, names)
	}
	c.signature = fmt.Sprintln(c.referring, c.referenced)
	c.nulls = c.describeNulls(s.format.omitsNulls)
	return c, nil
}

func (c *childColumns) describeNulls(omitted bool) string {
	var nullable []bool
	for _, key := range slices.Concat(c.referring, c.referenced) {
		for _, column := range key.columns {
			nullable = append(nullable, column.Nullable)
		}
	}
	var names []string // see indexedTable.mayHaveRenamedField
	for i := 0; omitted && i < len(c.definition.Columns); i++ {
		names = append(names, c.definition.Columns[i].Name)
	}
	return fmt.Sprintf("%v %q", nullable, names)
}

// openSiblings describes the other tables of the topic that have foreign keys. It leaves out those
// that it cannot read now, because their own cascades will try again and report the cause.
func (c *Child) openSiblings(ctx context.Context) (siblings []*Child, _ error) {
	s := c.topicReader.env
	wanted := s.routedTo(c.Topic())
	maps.DeleteFunc(wanted, func(n tablename.Ref, _ bool) bool {
		return n == c.Name() || len(c.graph.ByChild[n.Folded()]) == 0
	})
	if len(wanted) == 0 {
		return nil, nil
	}
	selected, err := s.prepare(ctx, func(n tablename.Ref) bool { return wanted[n] })
	if err != nil {
		return nil, err
	}
	for _, t := range selected.tables {
		if !wanted[t.name] || t.result.Err != nil || t.result.Dropped {
			continue
		}
		sibling, err := s.describeChild(ctx, c.graph, t)
		if err == nil && slices.ContainsFunc(sibling.referring, func(k keyColumns) bool { return k.err == nil }) {
			siblings = append(siblings, sibling)
		}
	}
	return siblings, context.Cause(ctx)
}

// Name returns the table's name as the source lists it.
func (c *Child) Name() tablename.Ref { return c.table.name }

// Topic returns the name of the table's topic.
func (c *Child) Topic() string { return c.topicReader.topic.name }

// AwaitSink returns once the topic has the table's logged changes and finished snapshots.
func (c *Child) AwaitSink(ctx context.Context) error {
	if err := c.topicReader.loadSnapshots(ctx); err != nil {
		return err
	}
	return c.topicReader.awaitSink(ctx)
}

// MayLackRows reports whether filters, retention or shared keys can leave a row out of x.
func (c *Child) MayLackRows(x *TopicIndex) bool {
	rowsMayShareKeys := len(c.topicReader.topic.tables) > 1 || !c.table.keyIsUnique()
	return x.expired || c.table.layout.Filtered || rowsMayShareKeys
}

// IsRekeyedBy reports whether a foreign key shares a column with the message key.
func (c *Child) IsRekeyedBy(key *foreignkey.Key) bool {
	return slices.ContainsFunc(c.referring[slices.Index(c.keys, key)].columns, func(c keyColumn) bool { return c.inKey })
}

// ReferencedTypes returns the types of the columns to which another table's key refers, or a [NotIndexed].
func (c *Child) ReferencedTypes(below *foreignkey.Key) ([]foreignkey.Type, error) {
	columns := &c.referenced[c.targets[below]]
	return columns.types(), columns.err
}

// ReferencedValue returns the value by which another table's key refers to a row.
func (c *Child) ReferencedValue(below *foreignkey.Key, row Referenced) foreignkey.Tuple {
	return foreignkey.Tuple(foreignkey.Tuple(row).Values()[c.targets[below]])
}

// Referenced has all values by which other rows refer to one.
type Referenced []byte

// Search is a lookup of some parents in the indexes of a Child.
type Search struct {
	child   *Child
	key     int // in child.keys
	values  *Parents
	parents []index.Parent
}

// NewSearch returns a [NotIndexed] if an index could miss rows of these parents.
func (c *Child) NewSearch(ctx context.Context, p *Parents) (_ *Search, err error) {
	s := &Search{child: c, key: slices.Index(c.keys, p.Key), values: p}
	if err := c.referring[s.key].checkParents(p); err != nil {
		return nil, err
	}
	for values := range slices.Chunk(p.Values, indexBatch) {
		parents, err := c.referring[s.key].hash(ctx, c.topicReader.env.source, values)
		if err != nil {
			return nil, err
		}
		s.parents = append(s.parents, parents...)
	}
	slices.Sort(s.parents)
	s.parents = slices.Compact(s.parents)
	return s, nil
}

// ForUnknown returns the search for the messages that do not show their parent, such as stubs.
func (s *Search) ForUnknown() *Search {
	return &Search{child: s.child, key: s.key, parents: []index.Parent{index.Unknown}}
}

// NewFilter returns an index that needs no disk, and serves only s and s.ForUnknown().
func (s *Search) NewFilter() *TopicIndex {
	c, filter := s.child, index.NewFilter(s.key, s.parents)
	x := &TopicIndex{topic: c.Topic(), origins: c.origins, history: len(c.referenced) > 0, writer: indexWriter{deleteUnowned: filter.Delete}}
	x.tables.distinct = []*indexedTable{newIndexedTable(c, filter)}
	x.tables.put(c, x.tables.distinct[0])
	x.tables.setTopic(c.topicReader.topic)
	return x
}

// Condition returns the SQL that selects the parents' rows.
func (s *Search) Condition() (string, error) { return s.child.referring[s.key].condition(s.values) }

// Limits of one batch of Matches.
const (
	maxMatches    = 10_000
	maxMatchBytes = 8 << 20
)

// Matches is a batch of rows that a Search has found.
type Matches struct {
	Nomination
	Rows    []Referenced // for each of Messages
	Earlier []Referenced // of the rows whose earlier messages referred to the parents
	Removed []Referenced // likewise, if the topic has deleted them since
	Last    bool         // no batch follows
	Certain bool         // no message can belong to another table
}

// Run visits the matches in x, which must be up to date. The last batch may be empty.
func (s *Search) Run(ctx context.Context, x *TopicIndex, visit func(*Matches) error) error {
	keys, err := s.child.Keys(x)
	if err != nil {
		return err
	}
	m, size := new(Matches), 0
	deliver := func() error {
		m.Table, m.Certain = s.child.table.name, !s.child.topicReader.topic.anonymous
		for _, p := range x.partitions {
			m.Read = append(m.Read, p.ScanCursor)
		}
		// Counting again would scan the index. Assuming that all matches get deleted can only lower max_deletes.
		m.Keys = keys
		keys = max(0, keys-int64(len(m.Messages)))
		return visit(m)
	}
	collect := func(last *index.Entry, referenced []byte, deleted bool) error {
		size += len(referenced)
		switch {
		case deleted:
			m.Removed = append(m.Removed, referenced)
		case last == nil:
			m.Earlier = append(m.Earlier, referenced)
		default:
			m.Messages = append(m.Messages, StoredMessage{last.Partition, last.Record})
			m.Rows = append(m.Rows, referenced)
			size += len(last.Key) + len(last.Value)
		}
		if len(m.Rows)+len(m.Earlier)+len(m.Removed) < maxMatches && size < maxMatchBytes {
			return nil
		}
		if err := deliver(); err != nil {
			return err
		}
		m, size = new(Matches), 0
		return s.child.Update(ctx, x) // or each batch would read the repairs of all earlier ones
	}
	if err := s.child.messagesIn(x).Lookup(s.key, s.parents, collect); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	m.Last = true
	return deliver()
}
