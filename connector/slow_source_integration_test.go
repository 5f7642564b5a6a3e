//go:build integration

package connector

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
)

func TestSlowGTIDSearch(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s := testenv.NewMySQL(t, "mariadb")
	s.Exec("CREATE DATABASE shop")
	network := link.Start(t, s.Addr)
	const readTimeout = 400 * time.Millisecond
	c := newConnectorWith(t, s, func(o *Options) {
		o.Config.Source.Address, o.Config.Source.Heartbeat, o.ReadTimeout = []string{network.Addr}, config.Duration(readTimeout/8), readTimeout
	}, "shop.*")
	from := start(t, c)
	s.Exec("CREATE TABLE shop.done (id INT)")
	readUntil(t, c, from, marker("shop.done"))

	// The search outlasts its first limit, but not the second.
	const byGTID = "SET @slave_connect_state"
	searched := 0
	var mu sync.Mutex
	network.Reset()
	network.Set(link.Faults{Silence: func(command string) time.Duration {
		mu.Lock()
		defer mu.Unlock()
		if command != link.Dump || network.Traffic().Count(byGTID) == searched {
			return 0
		}
		searched++
		return 12 * readTimeout
	}})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	var reader sync.WaitGroup
	defer reader.Wait()
	defer cancel()
	reader.Go(func() { _ = c.Read(ctx, from, func(context.Context, []*event.Event) error { return nil }) })
	await := func(what string, done func(Status) bool) {
		for !done(c.Status()) {
			if ctx.Err() != nil {
				t.Fatalf("waiting for %s: %+v", what, c.Status())
			}
			time.Sleep(5 * time.Millisecond)
		}
	}
	before := c.Status().Events
	await("the search to show", func(st Status) bool { return st.Scan != nil && strings.Contains(st.Scan.Purpose, "GTID") })
	await("the events", func(st Status) bool { return st.Events > before })
	if dumps := network.Traffic().Count(byGTID); dumps != 2 {
		t.Errorf("%d searches, want 2", dumps)
	}

	network.Set(link.Faults{Mute: true})
	await("the usual timeout", func(st Status) bool {
		return st.Err != nil && strings.Contains(st.Err.Error(), "for "+readTimeout.String())
	})
}

func TestEndOfALargeMariaDBFile(t *testing.T) {
	t.Parallel()
	s := testenv.NewMySQL(t, "mariadb")
	s.Exec("CREATE DATABASE shop")
	s.Exec("CREATE TABLE shop.t (b LONGTEXT) ENGINE=MyISAM")
	s.Exec("INSERT INTO shop.t VALUES (REPEAT('x', 9 << 20))")
	network := link.Start(t, s.Addr)
	c := newConnectorWith(t, s, func(o *Options) { o.Config.Source.Address = []string{network.Addr} }, "shop.*")
	writer, writes := s.Connect("shop"), 0
	writeBeforeEachQuery := func(command string) time.Duration {
		if strings.Contains(command, "gtid_binlog_pos") || strings.Contains(command, "MASTER STATUS") {
			for range 3 {
				writes++
				_, _ = writer.Execute(fmt.Sprintf("SET gtid_domain_id=%d, server_id=%d", writes%2, writes))
				if _, err := writer.Execute("INSERT INTO t VALUES ('')"); err != nil {
					t.Error(err)
				}
			}
		}
		return 0
	}
	for _, faults := range []link.Faults{{}, {Silence: writeBeforeEachQuery}} {
		network.Set(faults)
		end, err := c.End(t.Context())
		want, _ := event.ParseGTIDSet(s.Query(fmt.Sprintf("SELECT BINLOG_GTID_POS('%s', %d)", end.File, end.Offset))[0][0])
		if err != nil || !end.GTIDs.Equal(want) {
			t.Errorf("End: %s, %v; want %s", end.GTIDs, err, want)
		}
	}
	if n := network.Traffic().Count("BINLOG_GTID_POS"); n > 0 {
		t.Errorf("the server has read the file %d times", n)
	}
}

// A scan yields the same events wherever its connections end, also inside a transaction.
func TestScanResumesAfterCuts(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mysql"}, kinds) {
		t.Run(kind, func(t *testing.T) {
			s := testenv.NewMySQL(t, kind)
			network := link.Start(t, s.Addr)
			c := newConnectorWith(t, s, func(o *Options) { o.Config.Source.Address = []string{network.Addr} }, "shop.*")
			s.Exec("CREATE DATABASE first")
			from := start(t, c).Position
			workload(s)
			if s.MariaDB() { // it was read on another server, so the dump omits it
				from.GTIDs.Add(event.GTID{Domain: 5, Server: lastServerID(t, from), Seq: 1})
			}
			session, sv, err := c.servers.Connect(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			session.Close()
			scan := func() (events []string) {
				for step, err := range c.dumps.Events(t.Context(), dump.Scan{Address: network.Addr, Server: sv, From: from}) {
					if err != nil {
						t.Fatal(err)
					}
					if step.Machine.Open() || step.End() != nil {
						file, offset := step.Machine.Position()
						events = append(events, fmt.Sprint(step.Raw.Type, " ", file, ":", offset))
					}
				}
				return events
			}
			want := scan()
			for limit := int64(3500); limit < 6000; limit += 113 {
				network.Reset()
				network.Set(link.Faults{CutAfter: limit})
				if got := scan(); !slices.Equal(got, want) || network.Traffic().Cuts == 0 {
					t.Fatalf("%d cuts after %d bytes:\n got %v\nwant %v", network.Traffic().Cuts, limit, got, want)
				}
			}
		})
	}
}

func lastServerID(t *testing.T, pos event.Position) uint32 {
	g, err := event.ParseGTID(pos.GTIDs.ConnectState())
	if err != nil {
		t.Fatal(err)
	}
	return g.Server
}
