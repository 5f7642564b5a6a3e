package verify

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// comparison takes one topic and its tables through the stages.
type comparison struct {
	env         *environment
	selection   *selection
	topic       *topic
	topicReader *topicReader

	overtaken bool           // some pass may have missed messages
	scanned   time.Time      // before the first read
	ends      [][2]int64     // the segment and offset of each partition when the last stage judged its first keys
	later     *laterMessages // nil until a repair has read any
}

// stage collects what a comparison reads, and judges it.
type stage interface {
	batchContents
	// judgeAll reports whether it needs the tables and the newer messages once more.
	judgeAll(context.Context) (again bool, err error)
}

var fractionalClasses = []event.Class{event.ClassDecimal, event.ClassFloat, event.ClassDouble, event.ClassTime, event.ClassDatetime, event.ClassTimestamp}

func newComparison(s *selection, topic *topic) *comparison {
	c := &comparison{env: s.env, selection: s, topic: topic, topicReader: newTopicReader(s, topic)}
	for i, t := range topic.tables {
		t.tally, t.comparison, t.keyColumns, t.columns = newTally(), c, nil, new(columnSet)
		known := c.env.driftOf(t, topic.name)
		t.others = known.Others
		t.wasEqual = !known.Equal.IsZero() && !known.IsReconfiguredSince(known.Equal)
		for _, col := range t.layout.Value.Columns {
			// A pattern has a fixed width, so other trailing zeros mean another pattern.
			fractional := slices.Contains(fractionalClasses, col.Class) && c.env.format.TimeFormats.For(&col) == nil
			t.columns.add(c.topicReader.digester.declare(column{c.env.fieldName(col.Name), fractional}))
		}
		if twin := slices.IndexFunc(topic.tables[:i], func(other *table) bool { return slices.Equal(other.columns.ids, t.columns.ids) }); twin >= 0 {
			t.columns = topic.tables[twin].columns
		}
		for _, i := range t.layout.Key {
			t.keyColumns = append(t.keyColumns, c.topicReader.digester.id([]byte(c.env.fieldName(t.layout.ValueNames.Of(t.definition.Columns[i].Name)))))
		}
	}
	return c
}

// run sets the results of the topic's tables.
func (c *comparison) run(ctx context.Context) error {
	if err := c.findDifferences(ctx); err != nil {
		return err
	}
	newDecider(c).assignKeptKeys(ctx)
	for _, t := range c.topic.tables {
		if err := newDecider(c).decide(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

func (c *comparison) findDifferences(ctx context.Context) error {
	var keys keySource = c.selection.nominees
	if c.selection.nominees == nil {
		if err := c.topicReader.loadSnapshots(ctx); err != nil {
			return err
		}
		suspects, err := c.findSuspects(ctx)
		if err != nil || suspects == nil {
			return err
		}
		keys = suspects.source()
		c.findEarlierDates() // the sink has saved its settings by now
	}
	in := newInspection(c.topicReader, keys)
	return c.runStage(ctx, in, in.entries)
}

// findSuspects returns nil if all keys are equal. It waits for the sink.
func (c *comparison) findSuspects(ctx context.Context) (*suspects, error) {
	switch emptied, err := c.isEmptied(ctx); {
	case err != nil:
		return nil, err
	case emptied: // a screening would read the topic to prove next to nothing
		return everyKey(), c.topicReader.awaitSink(ctx)
	}
	s, err := c.screen(ctx)
	return s.suspects, err
}

// fewRows is how many rows a table may have gained since its TRUNCATE, and still count as emptied.
const fewRows = 200

var errManyRows = errors.New("the table has many rows")

// isEmptied reports whether a logged statement has removed about all rows of the topic's only table,
// and no repair has removed their keys.
func (c *comparison) isEmptied(ctx context.Context) (bool, error) {
	t := c.topic.tables[0]
	isAlone := len(c.topic.tables) == 1 && !c.topic.partial
	isRepaired := t.result.Repaired != Repairs{}
	lostRows := c.env.driftOf(t, c.topic.name).HasPendingRemoval() && !t.keyless
	if !isAlone || !lostRows || isRepaired {
		return false, nil
	}
	var rows uint32
	err := c.env.source.Scan(ctx, t.name, "", fewRows+1, func(e *event.Event) error {
		rows += e.Rows
		if rows > fewRows {
			return errManyRows
		}
		return nil
	})
	if errors.Is(err, errManyRows) {
		return false, nil
	}
	return err == nil, err
}

func (c *comparison) runStage(ctx context.Context, s stage, p *passes) error {
	c.selection.passes, c.ends = p, nil
	defer func() { c.selection.passes = nil; p.discard() }()
	for more := true; more; more = p.next() {
		if err := c.runPass(ctx, s); err != nil {
			return err
		}
		c.overtaken = c.overtaken || c.topicReader.isOvertaken()
	}
	return nil
}

func (c *comparison) runPass(ctx context.Context, s stage) error {
	if err := c.readUndisturbed(ctx, s); err != nil {
		return err
	}
	for i := 0; c.selection.passes.number == 1 && i < len(c.topicReader.partitions); i++ {
		c.ends = append(c.ends, [2]int64{c.topicReader.partitions[i].Segment, c.topicReader.partitions[i].Offset})
	}
	for {
		if again, err := s.judgeAll(ctx); err != nil || !again {
			return err
		}
		if err := c.batchOf(s).scanAndCatchUp(ctx); err != nil {
			return err
		}
	}
}

// maxReads limits how often a pass starts, if retention or compaction keeps overtaking it.
const maxReads = 3

// readUndisturbed reads for one pass. It starts again if messages were removed before
// it read them. Nominated keys depend on their index, which must be rebuilt instead.
func (c *comparison) readUndisturbed(ctx context.Context, s stage) error {
	for reads := 1; ; reads++ {
		c.topicReader.partitions = nil
		err := c.batchOf(s).read(ctx, &c.scanned)
		if err != nil || !c.topicReader.isOvertaken() || c.selection.nominees != nil || reads == maxReads {
			return err
		}
		c.env.log.Info("messages were removed while their topic was read; reading it again", "topic", c.topic.name)
		c.selection.passes.discard()
	}
}

// batchOf returns a batch of this topic alone.
func (c *comparison) batchOf(s stage) *batch {
	_, screens := s.(*screening)
	return &batch{env: c.env, contents: s, compared: c.topicReader.index.has, snapshotsEnd: c.topicReader.snapshotsEnd,
		nominated: c.selection.nominees != nil, screens: screens}
}
