package verify

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/verify/extsort"
)

// comparison is the state of verifying one topic.
type comparison struct {
	*Verifier
	topic        *topic
	index        *tableIndex
	digester     *digester
	snapshots    []snapshot.Ended // for this sink, and finished before the comparison
	snapshotsEnd int64            // the ordinal of their last chunk
	partitions   []*partition

	entries       *extsort.Sorter
	added, judged uint64    // counts of entries
	bytes         int64     // of the added entries
	scanned       time.Time // before the first scan
	rechecking    bool      // only keys with flagRecheck are judged

	record  []byte // scratch space
	columns digests
}

var fractionalClasses = []event.Class{event.ClassDecimal, event.ClassFloat, event.ClassDouble, event.ClassTime, event.ClassDatetime, event.ClassTimestamp}

func newComparison(v *Verifier, topic *topic) *comparison {
	c := &comparison{Verifier: v, topic: topic, index: newTableIndex(topic.tables), digester: newDigester(), entries: extsort.New(sortMemory)}
	for _, t := range topic.tables {
		t.tally = newTally()
		for _, col := range t.layout.Value.Columns {
			c.digester.declare(column{v.fieldName(col.Name), slices.Contains(fractionalClasses, col.Class)})
		}
	}
	return c
}

// run sets the results of the topic's tables.
func (c *comparison) run(ctx context.Context) error {
	defer func() { c.entries.Clear() }()
	if err := c.loadSnapshots(ctx); err != nil {
		return err
	}
	if err := c.awaitSink(ctx); err != nil {
		return err
	}
	if err := c.readTopic(ctx, phaseEarlier); err != nil {
		return err
	}
	c.scanned = time.Now()
	if err := c.scanAndJudge(ctx); err != nil {
		return err
	}
	if c.rechecking = slices.ContainsFunc(c.topic.tables, func(t *table) bool { return t.unsettled }); c.rechecking {
		if err := c.scanAndJudge(ctx); err != nil {
			return err
		}
	}
	for _, t := range c.topic.tables {
		c.summarize(t)
	}
	return nil
}

func (c *comparison) scanAndJudge(ctx context.Context) error {
	// A change can be published before SELECT sees it. No row may be older than
	// the messages read so far.
	if err := c.reader.WaitVisible(ctx); err != nil {
		return err
	}
	for _, t := range c.topic.tables {
		if !c.rechecking || t.unsettled || c.topic.anonymous {
			if err := c.scanTable(ctx, t); err != nil {
				return err
			}
		}
	}
	if err := c.awaitSink(ctx); err != nil {
		return err
	}
	if err := c.readTopic(ctx, phaseLater); err != nil {
		return err
	}
	return c.judgeAll(ctx)
}

func (c *comparison) add(e *entry) error {
	c.added++
	e.index = c.added
	c.record = e.append(c.record[:0])
	if c.bytes += int64(len(c.record)); c.opts.TempBytes > 0 && c.bytes > c.opts.TempBytes {
		return errcode.VerifyTempFile.Errorf("the comparison needs more than %d bytes of temporary disk space; fix: raise auto_repair.temp_bytes", c.opts.TempBytes)
	}
	return tempFileError(c.entries.Add(c.record))
}

// judgeAll judges the entries key by key. It replaces them with the last
// messages of the keys that need a second scan.
func (c *comparison) judgeAll(ctx context.Context) error {
	sorted := c.entries
	defer sorted.Clear()
	c.entries = extsort.New(sortMemory)
	progress := c.startStep(Progress{Step: "comparing " + c.topic.name, Unit: "rows and messages", Total: int64(c.added - c.judged)}, 0)
	c.judged = c.added
	var g keyGroup
	for record, err := range sorted.All() {
		if err != nil {
			return tempFileError(err)
		}
		e := decodeEntry(bytes.Clone(record))
		if e.key != g.key {
			if err := c.settle(ctx, &g); err != nil {
				return err
			}
			g = keyGroup{key: e.key, histories: g.histories[:0], slots: g.slots[:0]}
		}
		c.extend(&g, e)
		if err := progress.add(ctx, 1); err != nil {
			return err
		}
	}
	return c.settle(ctx, &g)
}
