//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/workload"
)

const clearValue = "clear"

// writer inserts rows with rising IDs into all tables.
type writer struct {
	stop func()

	// For each table, the number of messages that its topic had when the mask was applied.
	maskedFrom []int
}

func (f *fleet) startWriter() {
	conn := f.db.Connect("")
	ctx, cancel := context.WithCancel(f.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for id := 1; retry.Sleep(ctx, 100*time.Millisecond) == nil; id++ {
			if _, err := conn.Execute(fmt.Sprintf("INSERT INTO %s VALUES (%d, '%s', NULL)", f.table(id%destinationCount), id, clearValue)); err != nil {
				f.t.Error(err)
				return
			}
		}
	})
	f.writer = &writer{stop: func() {
		cancel()
		wg.Wait()
	}}
	f.t.Cleanup(f.writer.stop)
}

// noteMask records the ends of the topics, after which no message may have a clear value.
func (f *fleet) noteMask() { f.writer.maskedFrom = f.topicEnds() }

// awaitProgress waits until every destination has published another row. A sink's ordinal
// cannot show that, because it also counts the changes of other tables.
func (f *fleet) awaitProgress() {
	f.t.Helper()
	before := f.topicEnds()
	f.await("rows in all destinations", func() bool {
		return slices.EqualFunc(before, f.topicEnds(), func(old, now int) bool { return now > old })
	})
}

func (f *fleet) topicEnds() (offsets []int) {
	var topics []string
	for i := range destinationCount {
		topics = append(topics, f.table(i))
	}
	ends, err := f.kafka.Admin().ListEndOffsets(f.t.Context(), topics...)
	must(f.t, err)
	for _, topic := range topics {
		offsets = append(offsets, int(ends[topic][0].Offset))
	}
	return offsets
}

// inserts counts the streamed inserts of each row. Snapshots and repairs repeat rows on purpose.
func (f *fleet) inserts(i int) map[string]int {
	counts := map[string]int{}
	offset := 0
	consume.Kafka(f.t, f.kafka.Bootstrap, f.table(i), false, func(m workload.Message) {
		var change struct {
			Data struct {
				ID     int
				Secret string
			}
		}
		must(f.t, json.Unmarshal(m.Value, &change))
		if f.settings.masked && offset >= f.writer.maskedFrom[i] && change.Data.Secret == clearValue {
			f.t.Fatalf("%s: the message at offset %d is not masked", m.Topic, offset)
		}
		offset++
		if m.Headers["snapshot"] == "" && change.Data.ID != 0 {
			counts[strconv.Itoa(change.Data.ID)]++
		}
	})
	return counts
}

// checkTopics requires one insert for each row, or two after a rewind.
func (f *fleet) checkTopics() {
	f.writer.stop()
	for i := range destinationCount {
		rows := f.db.Query(fmt.Sprintf("SELECT id FROM %s WHERE id <> %d", f.table(i), unloggedID))
		var counts map[string]int
		f.await("all rows of "+destination(i), func() bool {
			counts = f.inserts(i)
			return len(counts) >= len(rows)
		})
		repeated := 0
		for _, row := range rows {
			if n := counts[row[0]]; n == 2 && i == rewound {
				repeated++
			} else if n != 1 {
				f.t.Errorf("%s: row %s has arrived %d times", destination(i), row[0], n)
			}
		}
		if i == rewound && repeated == 0 {
			f.t.Error("the rewind has repeated nothing")
		}
	}
}
