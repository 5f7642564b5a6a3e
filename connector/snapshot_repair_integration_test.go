//go:build integration

package connector

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestSnapshotRepair(t *testing.T) {
	s := testenv.MySQL(t, "mysql")
	db := s.Database()
	write := executor(t, s.Connect(db))
	write("CREATE TABLE t (id VARCHAR(9) PRIMARY KEY, v INT)", "INSERT INTO t VALUES ('a', 1), ('b', 2), ('c', 3), ('d', 4)")
	log := snapshot.NewLog(nil)
	c := minimalConnector(t, s, db, func(o *Options) { o.Snapshots, o.ChunkRows = log, 2 })
	reader := c.NewTableReader()
	defer reader.Close()
	repair := snapshot.Repair{Table: snapshot.SavedName{Schema: db, Table: "t"}}
	err := reader.Scan(t.Context(), tablename.Ref{Schema: db, Table: "t"}, "v < 4", 1, func(e *event.Event) error {
		image := bytes.Clone(e.Raw)
		repair.Layout = snapshot.Layout(e.Table)
		repair.Keys = append(repair.Keys, image)
		repair.Deletes = append(repair.Deletes, image)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	write("UPDATE t SET v=10 WHERE id='a'", "DELETE FROM t WHERE id='b'", "UPDATE t SET id='C' WHERE id='c'")
	outdated, invalid := repair, repair
	outdated.Layout, invalid.Deletes = "other", [][]byte{{0, 200}}
	for i, r := range []*snapshot.Repair{&outdated, &invalid, &repair} {
		if err := log.Order(t.Context(), snapshot.Request{ID: fmt.Sprint(i), Reason: snapshot.ReasonRepair, Repair: r}); err != nil {
			t.Fatal(err)
		}
	}
	from := start(t, c)
	// The second read is a replay from the saved chunks.
	for _, events := range [][]*event.Event{snapshotEvents(t, s, db, c, from, func() {}), readUntil(t, c, from, marker(db+".done_"))} {
		if got := rowsOf(events, "t"); !slices.Equal(got, []string{"db", "dc", "ia", "iC"}) {
			t.Errorf("rows: %q", got)
		}
	}
	if e := log.Status().Ended; !e[0].Cancelled || !e[1].Cancelled || e[2].Cancelled {
		t.Errorf("ended: %+v", e)
	}
}

// The deletes of a request take one chunk, and so one guard, however many statements look them up.
func TestSnapshotRepairOfManyDeletes(t *testing.T) {
	s := testenv.MySQL(t, "mysql84")
	for _, keyType := range []string{"INT", "VARCHAR(9)"} {
		db := s.Database()
		write := executor(t, s.Connect(db))
		write("CREATE TABLE t (id "+keyType+" PRIMARY KEY)",
			"INSERT INTO t WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n+1 FROM s WHERE n < 99) SELECT 100*a.n + b.n FROM s a, s b WHERE a.n < 50")
		log := snapshot.NewLog(nil)
		c := minimalConnector(t, s, db, func(o *Options) { o.Snapshots = log })
		reader := c.NewTableReader()
		defer reader.Close()
		repair := snapshot.Repair{Table: snapshot.SavedName{Schema: db, Table: "t"}}
		err := reader.Scan(t.Context(), tablename.Ref{Schema: db, Table: "t"}, "", 0, func(e *event.Event) error {
			repair.Layout = snapshot.Layout(e.Table)
			var scanner event.Scanner
			for scanner.Reset(e); scanner.Next(); {
				repair.Deletes = append(repair.Deletes, snapshot.KeyImage(e.Table, scanner.Row().After))
			}
			return scanner.Err()
		})
		if err == nil {
			write("DELETE FROM t WHERE id MOD 10 > 0")
			err = log.Order(t.Context(), snapshot.Request{ID: "repair", Reason: snapshot.ReasonRepair, Repair: &repair})
		}
		if err != nil {
			t.Fatal(err)
		}
		deletes := rowsOf(snapshotEvents(t, s, db, c, start(t, c), func() {}), "t")
		isLive := func(row string) bool { return strings.HasSuffix(row, "0") }
		if chunks, _ := log.Pending(); chunks != 1 || len(deletes) != 4500 || slices.ContainsFunc(deletes, isLive) {
			t.Errorf("%s: %d deletes in %d chunks", keyType, len(deletes), chunks)
		}
	}
}

// Over 256 integer keys are looked up as a list.
func TestLookupOfManyIntegerKeys(t *testing.T) {
	s := testenv.MySQL(t, "mysql")
	db := s.Database()
	write := executor(t, s.Connect(db))
	reader := minimalConnector(t, s, db, func(*Options) {}).NewTableReader()
	defer reader.Close()
	for name, c := range map[string]struct{ columns, id string }{
		"signed":   {"id INT PRIMARY KEY", "n-500"},
		"unsigned": {"id BIGINT UNSIGNED PRIMARY KEY", "IF(n%4=0, CAST(n AS UNSIGNED), 18446744073709551615-n)"},
		"promoted": {"id INT(8) ZEROFILL NOT NULL, UNIQUE KEY u (id)", "n"},
	} {
		write(fmt.Sprintf("CREATE TABLE `%s` (v INT, %s)", name, c.columns),
			fmt.Sprintf("INSERT INTO `%s` WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n+1 FROM s WHERE n < 999) SELECT n, %s FROM s", name, c.id))
		table := tablename.Ref{Schema: db, Table: name}
		var definition *event.Table
		var images [][]byte
		var want, got []byte
		err := reader.Scan(t.Context(), table, "v % 10 > 0 OR v < 100", 0, func(e *event.Event) error {
			definition, want = e.Table, append(want, e.Raw...)
			var scanner event.Scanner
			for scanner.Reset(e); scanner.Next(); {
				images = append(images, snapshot.KeyImage(e.Table, scanner.Row().After))
			}
			return scanner.Err()
		})
		if err == nil {
			err = reader.Lookup(t.Context(), table, definition, images, func(e *event.Event) error {
				got = append(got, e.Raw...)
				return nil
			})
		}
		if err != nil || len(images) != 910 || !slices.Equal(got, want) {
			t.Errorf("%s: %d keys gave %d bytes, want %d: %v", name, len(images), len(got), len(want), err)
		}
	}
}

func TestScanOfKeys(t *testing.T) {
	t.Parallel()
	s := testenv.MySQL(t, "mysql84")
	db := s.Database()
	write := executor(t, s.Connect(db))
	reader := minimalConnector(t, s, db, func(*Options) {}).NewTableReader()
	defer reader.Close()
	for name, c := range map[string]struct {
		keys      string
		readsRows bool
	}{
		"covered":  {keys: "PRIMARY KEY (id), KEY (v)"},
		"promoted": {keys: "UNIQUE KEY u (id)", readsRows: true},
	} {
		write(fmt.Sprintf("CREATE TABLE `%s` (v INT, id VARCHAR(9) NOT NULL, %s)", name, c.keys),
			fmt.Sprintf("INSERT INTO `%s` WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n+1 FROM s WHERE n < 999) SELECT n, n FROM s", name))
		table := tablename.Ref{Schema: db, Table: name}
		var rows, keys, got []byte
		err := reader.Scan(t.Context(), table, "v > 9", 0, func(e *event.Event) error {
			rows = append(rows, e.Raw...)
			var scanner event.Scanner
			for scanner.Reset(e); scanner.Next(); {
				keys = append(keys, snapshot.KeyImage(e.Table, scanner.Row().After)...)
			}
			return scanner.Err()
		})
		if err != nil {
			t.Fatal(err)
		}
		err = reader.ScanKeys(t.Context(), table, "v > 9", func(e *event.Event) error {
			got = append(got, e.Raw...)
			return nil
		})
		want := keys
		if c.readsRows {
			want = rows
		}
		if err != nil || len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s: %d bytes, want %d: %v", name, len(got), len(want), err)
		}
	}
}
