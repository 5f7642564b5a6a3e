package verify

import (
	"context"
	"time"
)

// batch reads some topics and their tables in the order that makes them comparable. The proof
// rests on its waits, which all its tables share.
type batch struct {
	env          *environment
	contents     batchContents
	compared     func(schema, table string) bool
	snapshotsEnd int64 // see topicReader

	nominated bool // an index has read the topic, after a wait of its own
	screens   bool // it reports no difference yet
}

// batchContents is one topic in any stage, or the screenings of many small ones.
type batchContents interface {
	// readMessages visits those that it has not read yet.
	readMessages(context.Context, phase) error
	readTables(context.Context) error
}

// read reads the topics, the tables, and the messages that have arrived meanwhile. It sets
// scanned, unless an earlier read has.
func (b *batch) read(ctx context.Context, scanned *time.Time) error {
	// A change that arrived later would make the message before it count as a state that the scan can have seen.
	if !b.nominated {
		if err := b.awaitSink(ctx); err != nil {
			return err
		}
	}
	// What happens to a topic while it is read must count as newer than the result.
	if scanned.IsZero() {
		*scanned = b.env.opts.Drift.Now()
	}
	if err := b.contents.readMessages(ctx, phaseEarlier); err != nil {
		return err
	}
	return b.scanAndCatchUp(ctx)
}

// scanAndCatchUp reads the tables, and then the messages that have arrived meanwhile.
func (b *batch) scanAndCatchUp(ctx context.Context) error {
	// A change can be published before SELECT sees it. No row may be older than
	// the messages read so far.
	if err := b.env.source.WaitVisible(ctx); err != nil {
		return err
	}
	if err := b.contents.readTables(ctx); err != nil {
		return err
	}
	if err := b.afterScan(ctx); err != nil {
		return err
	}
	if err := b.awaitSink(ctx); err != nil { // no row may be newer than the last message
		return err
	}
	return b.contents.readMessages(ctx, phaseLater)
}

func (b *batch) awaitSink(ctx context.Context) error {
	return b.env.awaitPublished(ctx, b.compared, b.snapshotsEnd)
}

func (b *batch) afterScan(ctx context.Context) error {
	opts := &b.env.opts
	// The command cannot hurry a cascade's repair, so it waits only once there are suspects.
	tooEarly := b.screens && opts.Automatic == nil
	if opts.AfterScan == nil || b.nominated || tooEarly {
		return nil
	}
	opts.Progress(Progress{Step: "waiting for the stream"})
	end, err := b.env.binlogEnd(ctx)
	if err != nil {
		return err
	}
	return opts.AfterScan(ctx, end, b.compared)
}
