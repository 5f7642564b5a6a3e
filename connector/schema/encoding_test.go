package schema

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func reload(t *testing.T, k Store) *History {
	t.Helper()
	h := NewHistory(k)
	if err := h.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	return h
}

func TestLargePlainHistoryMigratesToSharedFormat(t *testing.T) {
	columns := `{"name":"id","type":"int","key":1}`
	for i := range 100 {
		columns += fmt.Sprintf(`,{"name":"c%d","type":"int"}`, i)
	}
	var tables []string
	for i := range 250 {
		tables = append(tables, fmt.Sprintf(`{"schema":"shop","table":"t%d","definition":{"columns":[%s]}}`, i, columns))
	}
	const at = `{"file":"binlog.000001","offset":100,"gtids":"","server_uuid":"s"}`
	k := &box{data: fmt.Appendf(nil, `{"format":1,"tables_at":%s,"read":%s,"tables":[%s]}`, at, at, strings.Join(tables, ","))}
	plain := len(k.data)
	h := reload(t, k)
	v := h.View(positionAt(100), ViewOptions{Source: &present{}, Server: srv})
	for i := range uint64(250) {
		if err := v.Changed(said(200+20*i, fmt.Sprintf("ALTER TABLE t%d ADD z INT", i))); err != nil {
			t.Fatal(err)
		}
	}
	if err := h.Save(t.Context(), positionAt(9000)); err != nil {
		t.Fatal(err)
	}
	if !bytes.HasPrefix(k.data, []byte(`{"format":3,`)) || len(k.data) > plain/10 {
		t.Errorf("%d bytes became %d: %.20s", plain, len(k.data), k.data)
	}
	if again := reload(t, k); !reflect.DeepEqual(again.defs.base, h.defs.base) || !reflect.DeepEqual(again.defs.lists, h.defs.lists) {
		t.Error("the loaded history differs from the saved one")
	}
	if NewHistory(nil).decode(bytes.Replace(k.data, []byte(`"ref":1`), []byte(`"ref":3`), 1)) == nil {
		t.Error("a dangling reference was accepted")
	}
}

// smallBox is a Store with a size limit, like a ZooKeeper node.
type smallBox struct{ box }

func (b *smallBox) Save(ctx context.Context, data []byte) error {
	if len(data) > 2000 {
		return ErrTooLarge
	}
	return b.box.Save(ctx, data)
}

func TestFullHistoryOmitsUncapturedTables(t *testing.T) {
	k := &smallBox{box{cursors: []event.Position{positionAt(200)}}}
	h := begun(k, 100, 100)
	o := ViewOptions{Source: &present{}, Server: srv, Captured: func(n tablename.Name) bool { return n == shopT }}
	if err := h.View(positionAt(100), o).Changed(said(200, "CREATE TABLE big (e ENUM('"+strings.Repeat("x", 2000)+"'))")); err != nil {
		t.Fatal(err)
	}
	if err := h.Save(t.Context(), positionAt(200)); err != nil {
		t.Fatal(err)
	}
	v := reload(t, k).View(positionAt(200), o)
	if got := columnsOf(v, "t") + "," + columnsOf(v, "big") + "," + columnsOf(v, "never"); got != "a b,?,gone" {
		t.Errorf("got %s", got)
	}
}
