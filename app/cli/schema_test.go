package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/file"
)

// I6: the operator sees what is known of tables, and has it looked up again, of one table or of all.
func TestSchemaCommands(t *testing.T) {
	config, dir := settings(t)
	if code, out, errs := call(t, "", "schema", "show", "-c", config); code != 0 || !strings.Contains(out, "shop: no schema history") {
		t.Errorf("without a store: %d %s %s", code, out, errs)
	}
	const history = `{"format":1,"tables_at":{"file":"binlog.000001","offset":4,"gtids":"","server_uuid":"s"},"read":{"file":"binlog.000002","offset":900,"gtids":"","server_uuid":"s"},` +
		`"tables":[{"schema":"shop","definition":{"charset":"utf8mb4"}},{"schema":"shop","table":"t","definition":{"columns":[{"name":"a","type":"int"},{"name":"b","type":"int"}]}},` +
		`{"schema":"shop","table":"u","definition":{"columns":[{"name":"x","type":"int"}]}}],` +
		`"versions":[{"schema":"shop","table":"u","server":"s","file":"binlog.000001","start":100,"end":200,"state":0}]}`
	save := func(data string) {
		t.Helper()
		s, err := file.Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = s.Close() }()
		if err := s.SaveDocument(t.Context(), "shop", meta.SchemaHistory, []byte(data)); err != nil {
			t.Fatal(err)
		}
	}
	save(history)
	expect := func(code int, words string, args ...string) {
		t.Helper()
		got, out, errs := call(t, "", append(args, "-c", config)...)
		if got != code || !strings.Contains(out+errs, words) {
			t.Errorf("%v: exit code %d, %s%s; want %q", args, got, out, errs, words)
		}
	}
	expect(0, "shop: schema history from binlog.000001:4 to binlog.000002:900\n  shop.t: 2 columns; changes: 0\n  shop.u: dropped; changes: 1\naudit: no schema history", "schema", "show")
	expect(2, "is not SCHEMA.TABLE", "schema", "forget", "--destination", "shop", "--table", "t")
	expect(1, "CLI_NOT_FOUND", "schema", "forget", "--destination", "shop", "--table", "shop.x", "--yes")
	expect(1, "", "schema", "forget", "--destination", "shop", "--table", "shop.t") // nobody confirms it
	expect(0, "definition of table shop.t", "schema", "forget", "--destination", "shop", "--table", "shop.t", "--yes")
	if _, out, _ := call(t, "", "schema", "show", "-c", config); strings.Contains(out, "shop.t") || !strings.Contains(out, "shop.u") {
		t.Errorf("after it was forgotten: %s", out)
	}
	save(history)
	expect(2, "names no table", "schema", "forget", "--destination", "shop", "--tables", "", "--yes")
	expect(1, "CLI_NOT_FOUND", "schema", "forget", "--destination", "shop", "--table", "shop.*", "--yes")
	expect(0, "definition of table shop.u", "schema", "forget", "--destination", "shop", "--tables", "shop.*,!shop.t", "--yes")
	expect(0, "shop.t: 2 columns; changes: 0\n  shop.u: unknown", "schema", "show")
	// I5: skipped rows stay skipped, and the operator is warned about forgetting that.
	passed := strings.Replace(history, `"versions":`, `"passed_over":[{"schema":"shop","table":"t","definition":"d","from":{"file":"binlog.000001","offset":50,"gtids":"","server_uuid":"s"}}],"versions":`, 1)
	save(strings.Replace(passed, `"binlog.000001","offset":50`, `"binlog.000003","offset":50`, 1))
	expect(1, "CLI_UNCLEAN_SHUTDOWN", "schema", "forget", "--destination", "shop", "--table", "shop.t", "--yes")
	save(passed)
	expect(0, "shop.t: 2 columns, rows skipped", "schema", "show")
	expect(1, "record of rows skipped", "schema", "forget", "--destination", "shop")
	expect(0, "stay skipped", "schema", "forget", "--destination", "shop", "--table", "shop.t", "--yes")
	save(`{"format":99}`)
	expect(1, "from a backup", "schema", "show")
	expect(0, "Schema history deleted", "schema", "forget", "--destination", "shop", "--yes")
	expect(0, "shop: no schema history", "schema", "show")
	expect(2, "CLI_USAGE", "schema")
}

// narrow is a store whose documents must be small.
type narrow struct{ state.Store }

func (narrow) SaveDocument(context.Context, string, string, []byte) error {
	return fmt.Errorf("it does not fit: %w", meta.ErrTooLarge)
}

// If the store rejects a history, the error has a fix, and the reader can identify it.
func TestHistoryStoreTooSmall(t *testing.T) {
	err := (&state.HistoryStore{Store: narrow{}, Name: "shop"}).Save(t.Context(), []byte("{}"))
	var stop *connector.StopError
	if !errors.As(err, &stop) || stop.Destination != "shop" || stop.Fix == "" || !errors.Is(err, schema.ErrTooLarge) {
		t.Error(err)
	}
}
