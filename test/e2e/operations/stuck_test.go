//go:build integration

package operations

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/client"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const stuckMessage = `msg="pipeline is stuck"`

// TestStuckPipeline uses the real threshold of a minute. Its cases mostly wait, so they all
// run at once, whatever the limit on parallel tests.
func TestStuckPipeline(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	binary := testenv.KillableBinary(t, testenv.RaceFlags()...)
	var cases sync.WaitGroup
	defer cases.Wait()
	for name, test := range map[string]func(*testing.T, *stuckCase){
		"blocked reader": func(t *testing.T, c *stuckCase) {
			c.blocked(t, "connector.put", "ENGINE_READER_STUCK", "binlogmq_destination_up")
		},
		"blocked sink": func(t *testing.T, c *stuckCase) {
			c.blocked(t, "bridge.acknowledge", "SINK_STUCK", "binlogmq_sink_up")
		},
		"idle source":           idleSource,
		"frozen process":        frozenProcess,
		"paused sink":           pausedSink,
		"stalled Canal client":  stalledCanalClient,
		"rate-limited snapshot": rateLimitedSnapshot,
	} {
		cases.Go(func() {
			t.Run(name, func(t *testing.T) {
				db := testenv.MySQL(t, "mysql")
				s := newSetup(t, db)
				test(t, &stuckCase{setup: s, db: db, table: s.table(t, db), binary: binary})
			})
		})
	}
}

type stuckCase struct {
	*setup
	db            *testenv.Server
	table, binary string
	inserted      int
}

func (c *stuckCase) run(t *testing.T, env ...string) *process.Child {
	p := process.StartWith(t, c.text(), process.Options{Binary: c.binary, Env: env})
	// Readiness may never show, because a write of another test can reach the kill point.
	awaitLogged(t, p, `msg="reading the source"`)
	return p
}

func awaitLogged(t *testing.T, p *process.Child, text string) {
	t.Helper()
	process.Eventually(t, text+" in the log", patience, func() bool {
		return strings.Contains(p.Log(), text)
	})
}

// insert commits rows of 10 kB, one by one.
func (c *stuckCase) insert(rows int) {
	for range rows {
		c.inserted++
		c.db.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, REPEAT('%s', 1000))", c.table, c.inserted, secret))
	}
}

func (c *stuckCase) succeed(t *testing.T, p *process.Child, args ...string) {
	t.Helper()
	if r := command(t, patience, "", append(args, "-c", p.ConfigFile())...); r.code != 0 {
		t.Fatalf("%v: %+v", args, r)
	}
}

// finish requires health, each row once, and that many reports.
func (c *stuckCase) finish(t *testing.T, p *process.Child, reports int) {
	t.Helper()
	p.Await("all rows", patience, func(r *admin.Report) bool { return r.Healthy() && r.Destinations[0].Sinks[0].Rows >= int64(c.inserted) })
	p.Stop()
	if got := len(c.rows(t, "t")); got != c.inserted {
		t.Errorf("%d of %d rows", got, c.inserted)
	}
	if got := strings.Count(p.Log(), stuckMessage); got != reports || strings.Contains(p.Log(), secret) {
		t.Errorf("want %d reports and no row data, got %d:\n%s", reports, got, p.Log())
	}
}

func (c *stuckCase) blocked(t *testing.T, point, code, metric string) {
	p := c.run(t, "BINLOGMQ_KILLPOINT=block:"+point+":1")
	c.insert(20)
	if text := awaitUnhealthy(t, p, patience, "["+code+"]"); !regexp.MustCompile(`after \S+\.\d+:\d+`).MatchString(text) {
		t.Errorf("no position in %q", text)
	}
	answers(t, "http://"+p.Admin(), 503, 200)
	p.Get("/livez")
	if up, found := p.Metrics()[metric]; !found || up != 0 {
		t.Errorf("%s is %v (found: %t)", metric, up, found)
	}
	holds(t, "the dashboard's status", p.Get("/api/status"), code)
	holds(t, "status", command(t, patience, "", "status", "-c", p.ConfigFile()).out, code)
	holds(t, "recover", command(t, patience, "", "recover", "-c", p.ConfigFile()).out, code)
	holds(t, "the log", p.Log(), "killpoint.Hit")
	p.Signal(syscall.SIGUSR1)
	c.finish(t, p, 1)
}

// outlastThreshold gives a false alarm the time to appear.
func outlastThreshold() { time.Sleep(80 * time.Second) }

func idleSource(t *testing.T, c *stuckCase) {
	p := c.run(t)
	outlastThreshold()
	c.insert(1)
	c.finish(t, p, 0)
}

func frozenProcess(t *testing.T, c *stuckCase) {
	p := c.run(t, "BINLOGMQ_KILLPOINT=stop:connector.put:1") // outside any wait
	c.insert(20)
	awaitLogged(t, p, "killpoint connector.put")
	outlastThreshold()
	p.Signal(syscall.SIGCONT)
	c.finish(t, p, 0)
}

func pausedSink(t *testing.T, c *stuckCase) {
	c.more = "ring: { bytes: 1MiB }"
	p := c.run(t)
	p.AwaitReady()
	c.succeed(t, p, "pause", "--sink", "out")
	c.insert(300)
	outlastThreshold()
	c.succeed(t, p, "resume", "--sink", "out")
	c.finish(t, p, 0)
}

func stalledCanalClient(t *testing.T, c *stuckCase) {
	address := process.FreeAddress(t)
	c.top, c.more = fmt.Sprintf("canal: { listen: %q }", address), "ring: { bytes: 1MiB }\n    detach_after: 1h"
	p := c.run(t)
	p.AwaitReady()
	canal, err := client.NewTCP(client.TCPOptions{Address: address, Destination: c.name})
	if err == nil {
		err = canal.Connect(t.Context())
	}
	if err == nil {
		err = canal.Subscribe(t.Context(), "")
	}
	if err != nil {
		t.Fatal(err)
	}
	// If the ring moved on during Subscribe, the client has a reader of its own until it catches up.
	p.Await("the client to share the ring", patience, func(r *admin.Report) bool {
		if _, err := canal.Get(t.Context(), 1000, client.NoWait); err != nil {
			t.Fatal(err)
		}
		subscribers := r.Destinations[0].Sinks
		return len(subscribers) == 2 && !subscribers[0].CatchingUp && !subscribers[1].CatchingUp
	})
	c.insert(300)
	outlastThreshold()
	if got := len(c.rows(t, "t")); got == c.inserted {
		t.Error("the client has not held up the reader")
	}
	if err := canal.Disconnect(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.finish(t, p, 0)
}

func rateLimitedSnapshot(t *testing.T, c *stuckCase) {
	c.insert(80)
	c.start, c.more = "snapshot", "snapshot: { rows_per_second: 1 }"
	p := c.run(t)
	outlastThreshold()
	c.finish(t, p, 0)
}
