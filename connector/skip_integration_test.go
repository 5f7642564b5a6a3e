//go:build integration

package connector

import (
	"errors"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestSkipWithoutGTIDs skips each transaction that a stop names, and no other.
func TestSkipWithoutGTIDs(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	s := testenv.NewMySQL(t, "mysql", "--gtid-mode=OFF")
	run := executor(t, s.Connect(""))
	run("CREATE DATABASE shop", "CREATE TABLE shop.t (id INT PRIMARY KEY, v LONGBLOB)")
	skips := map[event.TxnID]int64{}
	newReader := func() *Connector {
		return newConnectorWith(t, s, func(o *Options) { o.Config.Source.MaxEvent, o.SkipsAt = 1<<20, skips }, "shop.*")
	}
	from := start(t, newReader())
	run("INSERT INTO shop.t VALUES (1,'')",
		"SET binlog_format=STATEMENT", "UPDATE shop.t SET v='x'", "SET binlog_format=ROW",
		"INSERT INTO shop.t VALUES (2,'')",
		"INSERT INTO shop.t VALUES (3,REPEAT('x',2<<20))",
		"SET binlog_transaction_compression=ON", "INSERT INTO shop.t VALUES (4,REPEAT('x',2<<20))", "SET binlog_transaction_compression=OFF",
		"INSERT INTO shop.t VALUES (5,'')", "CREATE TABLE shop.done (id INT)")

	for _, code := range []errcode.Code{errcode.BinlogStatementFormat, errcode.SourceEventTooLarge, errcode.SourceEventTooLarge} {
		stop, _ := errors.AsType[*StopError](readError(t, newReader(), from))
		id, ok := stop.Transaction()
		if !ok || errcode.Of(stop) != code || skips[id] > 0 {
			t.Fatalf("transaction %v, %t, want a new one with %s: %v", id, ok, code, stop)
		}
		skips[id] = 1
	}
	all := readUntil(t, newReader(), from, marker("done"))
	numbered(t, all, 1)
	if ids := strings.Join(rowsOf(all, "t"), " "); ids != "i1 i2 i5" {
		t.Errorf("rows %s", ids)
	}
	for _, e := range all {
		if e.Kind == event.End {
			delete(skips, e.Txn.ID())
		}
	}
	if len(skips) > 0 {
		t.Errorf("no End for %v", skips)
	}
}
