//go:build integration

package pipeline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// codecMessage is a message with the codec that wrote it.
type codecMessage struct {
	workload.Message
	codec    string
	seq, sub int64
}

// history reads everything that targets hold and checks that each change is there once, with sequences
// that rise along each partition; it rebuilds the tables in the order of the sequences, over all
// topics and partitions.
func (r *run) history(ws []*workload.Writer, targets ...target) {
	r.t.Helper()
	var all []codecMessage
	at := map[string]string{} // gtid, row, sub -> where
	rows := map[string]bool{}
	for _, to := range targets {
		for _, table := range workload.Tables {
			last := map[int32]codecMessage{}
			for _, m := range to.read(r.t, table.Name) {
				x := codecMessage{Message: m, codec: to.codec()}
				var err error
				if x.seq, err = strconv.ParseInt(m.Headers["seq"], 10, 64); err != nil {
					r.t.Fatal(err)
				}
				if s := m.Headers["sub"]; s != "" {
					if x.sub, err = strconv.ParseInt(s, 10, 64); err != nil {
						r.t.Fatal(err)
					}
				}
				if was, ok := last[m.Partition]; ok && (x.seq < was.seq || x.seq == was.seq && x.sub <= was.sub) {
					r.t.Errorf("%s/%d: message %d.%d comes after %d.%d", m.Topic, m.Partition, x.seq, x.sub, was.seq, was.sub)
				}
				last[m.Partition] = x
				row := m.Headers["gtid"] + " " + m.Headers["row"]
				id := row + " " + m.Headers["sub"]
				where := fmt.Sprintf("%s/%d seq %d", m.Topic, m.Partition, x.seq)
				if before, ok := at[id]; ok {
					r.t.Errorf("change %s is there twice: %s and %s", id, before, where)
				}
				at[id] = where
				rows[row] = true
				all = append(all, x)
			}
		}
	}
	slices.SortFunc(all, func(a, b codecMessage) int {
		if a.seq != b.seq {
			return int(min(max(a.seq-b.seq, -1), 1))
		}
		return int(a.sub - b.sub)
	})
	check := &workload.Checker{Schema: r.schema}
	for _, m := range all {
		check.Codec = m.codec
		if err := check.Add(m.Message); err != nil {
			r.t.Fatal(err)
		}
	}
	if err := check.Compare(r.db.Connect("")); err != nil {
		r.t.Error(err)
	}
	committed := int64(0)
	for _, w := range ws {
		committed += w.Changes
	}
	if int64(len(rows)) != committed {
		r.t.Errorf("%d row changes committed, %d arrived", committed, len(rows))
	}
	r.t.Logf("%d row changes committed, %d messages", committed, len(all))
}

// noise changes rows of a table that nobody checks, until stop is called: whether it is captured
// changes all ordinals.
func (r *run) noise() (stop func()) {
	r.db.Exec("CREATE TABLE `" + r.schema + "`.noise (id INT PRIMARY KEY AUTO_INCREMENT, v INT)")
	c := r.db.Connect(r.schema)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			if _, err := c.Execute("INSERT INTO noise (v) VALUES (1), (2), (3)"); err != nil {
				r.t.Error(err)
				return
			}
			time.Sleep(50 * time.Millisecond)
		}
	}()
	stop = func() { cancel(); <-done }
	r.t.Cleanup(stop)
	return stop
}

// widen sets the partition count of a target's topics. A table has no topic before its first change.
func widen(t *testing.T, to target, partitions int) {
	t.Helper()
	widened := 0
	for _, table := range workload.Tables {
		if setPartitions(t, to, table.Name, partitions) {
			widened++
		}
	}
	if widened == 0 {
		t.Fatal("no table has a topic")
	}
}

func setPartitions(t *testing.T, to target, table string, partitions int) (topicExists bool) {
	t.Helper()
	switch to := to.(type) {
	case *sequencedTarget:
		res, err := to.cluster.Admin().UpdatePartitions(t.Context(), partitions, to.prefix+"."+table)
		if err == nil {
			err = res.Error()
		}
		if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Fatal(err)
		}
		return err == nil
	case *pulsarTarget:
		url := fmt.Sprintf("%s/admin/v2/persistent/public/default/%s.%s/partitions", to.broker.AdminURL, to.prefix, table)
		res, err := http.Post(url, "application/json", strings.NewReader(strconv.Itoa(partitions)))
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(res.Body)
		res.Body.Close()
		http.DefaultClient.CloseIdleConnections()
		if res.StatusCode/100 != 2 && res.StatusCode != http.StatusNotFound {
			t.Fatalf("%s: %s %s", url, res.Status, body)
		}
		return res.StatusCode != http.StatusNotFound
	}
	return false
}

// TestChangedAfterKill proves I5 and I7: killed in the middle of the work, and started again with other topics, another codec, other
// tables, another topic for DDL or more partitions, the program sends each change once, under the old or the new configuration.
func TestChangedAfterKill(t *testing.T) {
	t.Parallel()
	for name, make := range map[string]func(t *testing.T, codec string) target{
		"kafka": func(t *testing.T, codec string) target {
			return &sequencedTarget{&kafkaTarget{testenv.Kafka(t), testenv.Name(t), codec}, ", topics: { partitions: 3 }"}
		},
		"pulsar": func(t *testing.T, codec string) target {
			return &pulsarTarget{testenv.Pulsar(t), testenv.Name(t), codec, "producer: client,"}
		},
		"pulsar-wire": func(t *testing.T, codec string) target {
			return &pulsarTarget{testenv.Pulsar(t), testenv.Name(t), codec, "producer: wire, batching: true,"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "kafka" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			rng := rand.New(rand.NewPCG(*seed, 4))
			first, second := make(t, "canal-json"), make(t, "maxwell")
			r := newRun(t, testenv.MySQL(t, "mysql84"), first)
			quiet := r.noise()
			ws := r.writers(500)
			p := process.Start(t, r.config)
			p.AwaitReady()
			finished := 0
			change := func(what string, f func()) {
				// Writers that outpace the sink would make each replay longer than the last, so they stop soon after the restart.
				stop := r.writeOn(ws, testenv.ByTier(100*time.Millisecond, 20*time.Millisecond))
				// An epoch that has published nothing has no partition counts that could change.
				before := int64(-1)
				p.Await("rows in the current epoch", patience, func(rep *admin.Report) bool {
					s := rep.Destinations[0].Sinks[0]
					if before < 0 && !s.Replaying {
						before = s.Rows
					}
					return before >= 0 && s.Rows > before
				})
				time.Sleep(time.Duration(rng.IntN(700)) * time.Millisecond)
				p.Kill()
				f()
				p = process.Start(t, r.config)
				defer time.AfterFunc(3*time.Second, stop).Stop()
				p.Await(what+": a new epoch", patience, func(*admin.Report) bool { return strings.Contains(p.Log(), "starting a new epoch") })
				stop()
				if strings.Contains(p.Log(), "replay with previous settings complete") {
					finished++
				}
			}
			replace := func(old, new string) func() {
				return func() {
					if !strings.Contains(r.config, old) {
						t.Fatalf("no %q in the configuration", old)
					}
					r.config = strings.Replace(r.config, old, new, 1)
				}
			}
			tables := fmt.Sprintf("tables: [\"%s.*\"]", r.schema)
			change("topic and codec", func() {
				replace("codec: "+first.codec(), "codec: "+second.codec())()
				replace(first.sink(), second.sink())()
			})
			change("tables", replace(tables, fmt.Sprintf("tables: [\"%s.*\", \"!%s.noise\"]", r.schema, r.schema)))
			change("partitions", func() { widen(t, second, 5) })
			change("a topic for DDL", replace("codec: ", "ddl_topic: ddl."+r.schema+"\n        codec: "))
			change("filter, back to all tables", func() {
				replace(fmt.Sprintf("tables: [\"%s.*\", \"!%s.noise\"]", r.schema, r.schema), tables)()
				replace("ddl_topic: ddl."+r.schema+"\n", fmt.Sprintf("tables: [\"!%s.noise\"]\n", r.schema))()
			})
			r.write(ws, 20, nil)
			quiet()
			r.settle(p)
			p.Stop()
			r.history(ws, first, second)
			if finished == 0 {
				t.Error("no old configuration had to be finished")
			}
			t.Logf("%d of 5 changes met messages beyond the cursor", finished)
		})
	}
}
