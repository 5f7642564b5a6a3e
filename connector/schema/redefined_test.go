package schema

import (
	"testing"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// I6: a later MODIFY is undone only with evidence of the earlier column.
func TestDefinitionBeforeModify(t *testing.T) {
	const ansi = 1 << 18
	// An unsigned INT and a VARCHAR(10) in gbk.
	minimal, bare := tableMap(t, "\x03\x0f", "\x14\x00", "\x03", "\x01", "\x80", "\x02", "\x1c"), tableMap(t, "\x03\x0f", "\x14\x00", "\x03")
	table := func(sql string) *ddl.Table {
		return ddl.Apply(&ddl.Statement{Text: sql, Schema: "shop"}, srv, nameless{&View{h: NewHistory(nil)}})[0].Table
	}
	template := tablename.Name{Schema: "template", Table: "t"}
	for name, c := range map[string]struct {
		create   string
		mode     uint64
		template bool
		m        *binlog.TableMap
		ok       bool
	}{
		"the table map has the type": {create: "CREATE TABLE t LIKE template.t", m: minimal, ok: true},
		"it lacks the character set": {create: "CREATE TABLE t LIKE template.t", m: bare},
		"the original has it":        {create: "CREATE TABLE t LIKE template.t", template: true, m: bare, ok: true},
		"the table's default has it": {create: "CREATE TABLE \"t\" (\n  \"n\" int unsigned,\n  \"s\" varchar(10)\n)", mode: ansi | 1<<2, m: bare, ok: true},
	} {
		src := &present{}
		v := knowing(src, false, nil)
		v.nameless, v.scope = true, func(schema string) bool { return schema == "shop" }
		create := said(200, c.create)
		create.SQLMode = c.mode
		src.now, src.log = positionAt(400), []*binlog.Statement{create, said(400, "ALTER TABLE t CHANGE s text VARCHAR(200) CHARSET utf8mb4")}
		src.tables = map[tablename.Name]*ddl.Table{shopT: table("CREATE TABLE t (n INT UNSIGNED, text VARCHAR(200) CHARSET utf8mb4) CHARSET gbk")}
		if c.template {
			src.tables[template] = table("CREATE TABLE t (n INT UNSIGNED, s VARCHAR(10)) CHARSET gbk")
		}
		b := New(Options{Version: "8.0.36", Charsets: charsets, View: v})
		if err := b.Changed(create); err != nil {
			t.Fatal(err)
		}
		src.at = positionAt(200)
		got, err := b.Table(c.m)
		if !c.ok {
			if errcode.Of(err) != errcode.SchemaAlteredLater {
				t.Errorf("%s: got %v", name, err)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if s := got.Columns[1]; s.Name != "s" || s.SQLType != "varchar(10)" || s.Charset != "gbk" || !got.Columns[0].Unsigned {
			t.Errorf("%s: got %s", name, describe(got))
		}
	}
}
