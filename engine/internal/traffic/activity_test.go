package traffic

import (
	"fmt"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

func TestEveryTableHasARate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var batch []*event.Event
		for i := range 2 * maxTables {
			batch = append(batch, &event.Event{Kind: event.Rows, Rows: 3, Txn: new(event.Txn), Table: &event.Table{Schema: "shop", Name: fmt.Sprint(i)}})
		}
		c := New()
		for range 25 {
			c.Add(batch)
			time.Sleep(time.Second)
		}
		for idle, want := range map[time.Duration]float64{0: 3, rateWindow: 1, 2 * rateWindow: 0} {
			for _, e := range batch {
				if rows, rate := c.Activity(tablename.Name{Schema: "shop", Table: e.Table.Name}, time.Now().Add(idle)); rows != 75 || rate != want {
					t.Fatalf("table %s, idle for %v: %d rows, %v per second", e.Table.Name, idle, rows, rate)
				}
			}
		}
	})
}
