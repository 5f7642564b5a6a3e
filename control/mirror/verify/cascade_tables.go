package verify

import (
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/control/mirror/index"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// indexedTables is the tables of a TopicIndex. It outlasts the Verifier that has described them.
type indexedTables struct {
	disk   *index.Topic // nil for a filter
	byName map[tablename.Ref]*indexedTable

	// In an anonymous topic, any message may belong to any table. Those that read messages alike
	// share an indexedTable, and identities has all tables of the topic.
	anonymous  bool
	distinct   []*indexedTable
	identities []*table // otherwise one for each of distinct
	finder     *tableIndex
}

// indexedTable has the messages of a table, read with the columns that it had when it was last used.
type indexedTable struct {
	childColumns
	identity   *table
	messages   index.Messages
	hasUnknown bool // some message did not show a value
}

// identityOf returns only what a tableIndex needs of a table.
func identityOf(t *table) *table {
	return &table{name: t.name, layout: encode.Layout{KeyField: t.layout.KeyField, KeyValue: t.layout.KeyValue}}
}

func newIndexedTable(c *Child, messages index.Messages) *indexedTable {
	return &indexedTable{childColumns: c.childColumns, identity: identityOf(c.table), messages: messages}
}

// refresh reports whether a table's messages are indexed as its present columns need.
func (s *indexedTables) refresh(c *Child) bool {
	t := s.byName[c.Name()]
	switch {
	case t == nil || t.signature != c.signature:
		return false
	case t.nulls == c.nulls:
		return true
	case t.hasUnknown: // they may have been NULL
		return false
	}
	t.childColumns = c.childColumns
	return true
}

// add returns those of some tables that got an empty index. The first is from [Verifier.OpenChild].
func (s *indexedTables) add(children []*Child) (joined []*Child, _ error) {
	topic := children[0].topicReader.topic
	children = slices.DeleteFunc(children, s.refresh)
	for _, c := range children {
		delete(s.byName, c.Name())
	}
	err := s.freeUnused()
	for _, c := range children {
		t := s.findAlike(c, topic.anonymous)
		if t == nil {
			t = newIndexedTable(c, s.disk.NewTable())
			s.distinct = append(s.distinct, t)
			joined = append(joined, c)
		}
		s.put(c, t)
	}
	s.setTopic(topic)
	return joined, err
}

func (s *indexedTables) put(c *Child, t *indexedTable) {
	if s.byName == nil {
		s.byName = map[tablename.Ref]*indexedTable{}
	}
	s.byName[c.Name()] = t
}

func (s *indexedTables) findAlike(c *Child, anonymous bool) *indexedTable {
	for i := 0; anonymous && i < len(s.distinct); i++ {
		if t := s.distinct[i]; t.signature == c.signature && t.nulls == c.nulls {
			return t
		}
	}
	return nil
}

// setTopic follows each addition of tables.
func (s *indexedTables) setTopic(t *topic) {
	s.anonymous = t.anonymous
	s.identities = nil
	for i := 0; s.anonymous && i < len(t.tables); i++ {
		s.identities = append(s.identities, identityOf(t.tables[i]))
	}
	s.renumber()
}

func (s *indexedTables) renumber() {
	if !s.anonymous {
		s.identities = nil
		for i, t := range s.distinct {
			t.identity.id = int32(i)
			s.identities = append(s.identities, t.identity)
		}
	}
	if len(s.identities) > 0 {
		s.finder = newTableIndex(s.identities)
	}
}

// keep removes all tables but the named ones.
func (s *indexedTables) keep(names map[tablename.Ref]bool) error {
	before := len(s.byName)
	maps.DeleteFunc(s.byName, func(name tablename.Ref, _ *indexedTable) bool { return !names[name] })
	if len(s.byName) == before {
		return nil
	}
	defer s.renumber()
	return s.freeUnused()
}

func (s *indexedTables) freeUnused() error {
	used := map[index.Messages]bool{}
	for _, t := range s.byName {
		used[t.messages] = true
	}
	s.distinct = slices.DeleteFunc(s.distinct, func(t *indexedTable) bool { return !used[t.messages] })
	return s.disk.Keep(func(t *index.Table) bool { return used[t] })
}

// ownersOf returns the tables to which a message may belong.
func (s *indexedTables) ownersOf(key *message.Key, value *message.Value) []*indexedTable {
	switch id := s.finder.find(key, value); {
	case id == otherTable:
		return nil
	case s.anonymous:
		return s.distinct
	case id != anyTable:
		return s.distinct[id : id+1]
	case value.Kind != message.Upsert: // a tombstone
		return nil
	}
	origin := string(s.finder.origin(key))
	return slices.DeleteFunc(slices.Clone(s.distinct), func(t *indexedTable) bool { return t.identity.layout.KeyValue != origin })
}

// appendValues appends the values by which a row refers to others, and then those by which others refer to it.
func (t *indexedTable) appendValues(dst []foreignkey.Tuple, key *message.Key, row []message.Field, omitsNulls bool) []foreignkey.Tuple {
	omitsNulls = omitsNulls && len(row) > 0 && !t.mayHaveRenamedField(row)
	for _, keys := range [...][]keyColumns{t.referring, t.referenced} {
		for i := range keys {
			tuple := keys[i].read(key, row, omitsNulls)
			t.hasUnknown = t.hasUnknown || tuple == foreignkey.Unknown
			dst = append(dst, tuple)
		}
	}
	return dst
}

// mayHaveRenamedField reports whether a field is no column, and so may be the earlier name of a missing one.
func (t *indexedTable) mayHaveRenamedField(row []message.Field) bool {
	return slices.ContainsFunc(row, func(f message.Field) bool { return transform.FindColumn(t.definition, string(f.Name)) < 0 })
}
