package recipe

import (
	"slices"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Source is a table that a sink publishes.
type Source struct {
	tablename.Name
	Selected   bool
	Layout     encode.MessageLayout
	UniqueKeys [][]string // the columns of its primary key and its unique keys
	Err        error      // why it has no Layout
}

// table is the copy of one topic, which has several sources if a route merges them.
type table struct {
	Name, Topic string
	Columns     []*column
	Key         []*column

	sources      []*Source
	expectedName string
}

type column struct {
	Name, Type string
	Nullable   bool
	OnlyInKey  bool // message values lack it, or have it in another form

	sourceType string
	source     *event.Column
	inKey      bool
	origins    []string // as schema.table.column
}

func (t *table) column(name string) *column {
	for _, c := range t.Columns {
		if c.Name == name {
			return c
		}
	}
	return nil
}

// addTables adds each topic that has a selected source, unless its copy cannot work.
func (w *writer) addTables(sources []Source) error {
	tables := w.groupByTopic(sources)
	w.nameTables(tables)
	for _, t := range tables {
		selected := slices.ContainsFunc(t.sources, func(s *Source) bool { return s.Selected })
		if err := w.define(t); err != nil {
			if selected {
				w.leaveOut(err, t.sources...)
			}
			continue
		}
		w.AllTables = append(w.AllTables, t)
		if selected {
			w.Tables = append(w.Tables, t)
		}
	}
	if len(w.Tables) == 0 {
		return errcode.CLIRecipeUnfit.New("there is no table to copy").WithFix("follow the warnings, correct --tables, or list the tables with: binlogmq check --verbose")
	}
	for _, t := range w.Tables {
		w.warnAbout(t)
	}
	if w.Target == ClickHouse {
		w.warnAboutClickHouse()
	}
	if w.Sink.Oversize != "stop" {
		w.warnings.add("in a row that is too large for its topic, the largest values arrive as stubs", "oversize: "+w.Sink.Oversize)
	}
	return nil
}

func (w *writer) leaveOut(reason error, sources ...*Source) {
	for _, s := range sources {
		w.warnings.add("left out: "+reason.Error(), s.String())
	}
}

func (w *writer) groupByTopic(sources []Source) (tables []*table) {
	byTopic := map[string]*table{}
	for i := range sources {
		s := &sources[i]
		if s.Err != nil {
			if s.Selected {
				w.leaveOut(s.Err, s)
			}
			continue
		}
		topic := s.Layout.Topic
		if byTopic[topic] == nil {
			byTopic[topic] = &table{Topic: topic}
			tables = append(tables, byTopic[topic])
		}
		byTopic[topic].sources = append(byTopic[topic].sources, s)
	}
	return tables
}

// define gives a table the columns of all its sources, or returns why it cannot work.
func (w *writer) define(t *table) error {
	keyValues := map[string]bool{}
	for _, s := range t.sources {
		if err := s.checkKey(); err != nil {
			return err
		}
		if keyValues[s.Layout.KeyValue] {
			return errcode.New("tables share a topic, and their keys can collide").
				WithFix("merge them with a route that has unique_keys: true and a distinct key_value, or give each a topic")
		}
		keyValues[s.Layout.KeyValue] = true
		if err := t.merge(w.columnsOf(s)); err != nil {
			return err
		}
	}
	for _, c := range t.Columns {
		if slices.Contains(reservedColumns[w.Target], w.fieldName(c.Name)) {
			return errcode.Errorf("the column name %s is reserved in this target", c.Name).WithFix("rename the column, or exclude it in the sink's columns")
		}
		c.Nullable = c.Nullable || len(c.origins) < len(t.sources)
	}
	if w.onPulsar() {
		return t.fitToPulsar()
	}
	if w.Target.usesJDBC() {
		return w.checkForJDBC(t)
	}
	if w.Target == ClickHouse && w.Sync {
		return w.checkForClickHouseSync(t)
	}
	return nil
}

// checkKey returns an error unless the last message of each key is a row of the table.
func (s *Source) checkKey() error {
	l := &s.Layout
	identifies := func(unique []string) bool {
		for _, name := range unique {
			if !slices.ContainsFunc(l.KeyColumns, func(c *event.Column) bool { return c.Name == l.KeyNames.Of(name) && !c.Nullable }) {
				return false
			}
		}
		return true
	}
	switch {
	case l.Outbox:
		return errcode.New("an outbox publishes events, not rows").WithFix("copy the table through another sink")
	case len(l.Key) == 0:
		return errcode.New("messages have no key").WithFix("add a primary key, or name unique columns in the sink's key_columns")
	case len(s.UniqueKeys) > 0 && !slices.ContainsFunc(s.UniqueKeys, identifies):
		return errcode.New("rows can share a message key").WithFix("include a unique key of NOT NULL columns in key_columns")
	case l.KeysMove():
		return errcode.New("a key can move between partitions, which loses its order").WithFix("use only key columns in partitioning")
	}
	return nil
}

// columnsOf returns the fields of a source's messages. If a key and a value differ in a
// column, the copy gets that of the key, which keeps rows distinct.
func (w *writer) columnsOf(s *Source) *table {
	t := new(table)
	booleans := w.Sink.Flat.Booleans
	if w.Sink.Codec == "debezium" {
		booleans = w.Sink.Debezium.Booleans
	}
	newColumn := func(c *event.Column, booleans bool) *column {
		source := sourceType(c, booleans)
		return &column{Name: c.Name, Type: w.typeOf(source, c), Nullable: c.Nullable, sourceType: source, source: c, origins: []string{s.String() + "." + c.Name}}
	}
	for i := range s.Layout.Value.Columns {
		t.Columns = append(t.Columns, newColumn(&s.Layout.Value.Columns[i], booleans))
	}
	for _, c := range s.Layout.KeyColumns {
		key := newColumn(c, false)
		key.inKey = true
		if w.Target == Flink && slices.Contains(dateTypes, key.sourceType) {
			key.Type = "STRING" // zero and partial dates would all be NULL
		}
		t.Key = append(t.Key, key)
		value := t.column(c.Name)
		if value == nil {
			key.OnlyInKey = true
			t.Columns = append(t.Columns, key)
			continue
		}
		key.OnlyInKey = value.sourceType != key.sourceType || value.source.Masked || value.source.TruncatedTo > 0
		t.Columns[slices.Index(t.Columns, value)] = key
	}
	return t
}

// merge adds the columns of one source.
func (t *table) merge(other *table) error {
	const fix = "align the tables, or give each a topic"
	if t.Key == nil {
		t.Key = other.Key
	}
	if !slices.EqualFunc(t.Key, other.Key, func(a, b *column) bool { return a.Name == b.Name }) {
		return errcode.New("tables share a topic, but have different keys").WithFix(fix)
	}
	for _, c := range other.Columns {
		known := t.column(c.Name)
		if known == nil {
			t.Columns = append(t.Columns, c)
			continue
		}
		bothPlain := !known.encoded() && !c.encoded()
		sameNotation := known.sourceType == c.sourceType || bothPlain
		if known.Type != c.Type || !sameNotation {
			return errcode.Errorf("tables share a topic, but differ in the type of column %q", c.Name).WithFix(fix)
		}
		known.Nullable = known.Nullable || c.Nullable
		known.OnlyInKey = known.OnlyInKey || c.OnlyInKey
		known.origins = append(known.origins, c.origins...)
	}
	return nil
}

// encoded reports whether flat messages have the column in another notation than text, although its copy may be text.
func (c *column) encoded() bool {
	return slices.Contains([]string{"Binary", "SET", "VECTOR"}, c.sourceType)
}

// HasDates reports whether values can have zero dates.
func (t *table) HasDates() bool {
	return slices.ContainsFunc(t.Columns, func(c *column) bool { return !c.inKey && slices.Contains(dateTypes, c.sourceType) })
}

// warnAbout names what can make a table's copy differ from its sources.
func (w *writer) warnAbout(t *table) {
	if t.Name != t.expectedName {
		w.warnings.add("these names are taken or unusable, so the copies get others; a copy whose name changes, now or later, needs a snapshot", t.sources[0].String()+" as "+t.Name)
	}
	for _, s := range t.sources {
		if len(s.UniqueKeys) == 0 {
			w.warnings.add("no index makes key_columns unique, and rows that share them become one", s.String())
		}
		if len(s.Layout.Skipped) > 0 || s.Layout.SkipsSnapshots {
			w.warnings.add("the copy misses the changes that the sink's filters skip", s.String())
		}
		if s.Layout.KeyChanged {
			w.warnings.add("the key has changed its form; if old messages stop the consumer or leave extra rows, rebuild from a new topic, as in "+Guide, s.String())
		}
		hashedKey := slices.ContainsFunc(s.Layout.KeyColumns, func(c *event.Column) bool { return c.Masked })
		onlyTombstone := hashedKey || s.Layout.Filtered
		if onlyTombstone && w.Target != Flink && !w.onPulsar() {
			w.warnings.add("with a hashed key or a filter, a repair may delete a row with only a tombstone, which this consumer skips", s.String())
		}
	}
	target := w.Target
	if w.onPulsar() {
		target = pulsarPostgres
	}
	for _, c := range t.Columns {
		if field := w.fieldName(c.Name); w.onPulsar() && field != c.Name {
			w.warnings.add("the sink does not quote names, so these columns get others", c.origins[0]+" as "+field)
		}
		if c.inKey && w.Target != ClickHouse {
			w.warnAboutKey(c)
		}
		for i, limit := range Limits {
			if slices.Contains(limit.Targets, target) && slices.Contains(limit.Sources, c.sourceType) {
				w.warnings.addRisk(i+1, limit.Text, c)
			}
		}
	}
}
