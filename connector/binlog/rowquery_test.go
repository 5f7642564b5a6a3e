package binlog

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/rowquery"
)

func queryMachine(length int, events *[]*event.Event) *Machine {
	return NewMachine(Options{
		Tables: oneColumn{}, RowQueryLength: length,
		Match: func(schema, _ string) bool { return schema == "shop" },
		Emit: func(e *event.Event) error {
			*events = append(*events, e)
			return nil
		},
	})
}

// runQueryScript runs commands of a script that are separated by semicolons. It adds "sql" and
// "annotate" for statements, and "more" for a row of table 1 that does not end its statement.
func runQueryScript(t *testing.T, length int, commands string) (events []*event.Event) {
	t.Helper()
	s := &script{t: t, b: newBuilder(), m: queryMachine(length, &events)}
	defer s.m.Close()
	for command := range strings.SplitSeq(commands, "; ") {
		switch name, text, _ := strings.Cut(command, " "); name {
		case "sql":
			s.feed(TypeRowsQuery, 0, append([]byte{byte(len(text))}, text...))
		case "annotate":
			s.feed(TypeAnnotateRows, 0, []byte(text))
		case "more":
			body := rowsBody(TypeWriteRows, 1, 1)
			body[6] = 0
			s.feed(TypeWriteRows, 0, body)
		default:
			s.line(command)
		}
	}
	if s.done {
		t.Fatal(&s.out)
	}
	return events
}

func queriesOf(events []*event.Event, length int) (queries []string) {
	for _, e := range events {
		var sql []byte
		if e.Stmt != nil {
			sql, _ = rowquery.Cut(e.Stmt.Query, length)
		}
		if e.Kind == event.Rows {
			queries = append(queries, string(sql))
		}
	}
	return queries
}

func TestRowQueryBelongsToItsRows(t *testing.T) {
	const begin, row = "gtid 1; query BEGIN; ", "map 1 shop.a; insert 1 1; "
	for name, c := range map[string]struct{ script, want string }{
		"several events":   {begin + "sql A; map 1 shop.a; more; insert 1 1; sql B; " + row + "xid 1", "A,A,B"},
		"no longer logged": {begin + "sql A; " + row + row + "xid 1", "A,"},
		"not captured":     {begin + "sql A; map 2 other.a; insert 2 1; " + row + "xid 1", ""},
		"empty last event": {begin + "sql A; map 1 shop.a; more; insert 0xffffff 0; " + row + "xid 1", "A,"},
		"next transaction": {begin + "sql A; xid 1; gtid 2; query BEGIN; " + row + "xid 2", ""},
		"MariaDB":          {"mariadb; maria 1 0; annotate A; " + row + row + "xid 1", "A,"},
		"compressed":       {"gtid 1; payload zstd; query BEGIN; sql A; " + row + "xid 1; end", "A"},
		"binary":           {begin + "sql \xff\xfe😀bcdef; " + row + "xid 1", "\ufffd\ufffd😀b"},
	} {
		on, off := runQueryScript(t, 4, c.script), runQueryScript(t, 0, c.script)
		if got := strings.Join(queriesOf(on, 4), ","); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		same := func(on, off *event.Event) bool {
			return show(on) == show(off) && *on.Txn == *off.Txn && off.Stmt == nil
		}
		if !slices.EqualFunc(on, off, same) {
			t.Errorf("%s: positions or fingerprints depend on the option", name)
		}
	}
}

// I9: the ring's bound includes a statement, and rows do not multiply it.
func TestRowQueryCountsOnce(t *testing.T) {
	commands := "gtid 1; query BEGIN; sql " + strings.Repeat("x", 50_000) + "; map 1 shop.a; more; more; insert 1 1; xid 1"
	on, off := runQueryScript(t, 4000, commands), runQueryScript(t, 0, commands)
	added := 0
	for i := range on {
		added += on[i].Size - off[i].Size
	}
	if added < 4000 || added > 4500 || on[1].Stmt != on[3].Stmt {
		t.Errorf("the statement adds %d bytes; want one shared copy of 4000", added)
	}
}

func TestRowQueryAboveEventLimit(t *testing.T) {
	b := newBuilder()
	b.format("log.000001")
	b.add(TypeMariaGTID, 0, mariaGTIDBody(0, 1, 0))
	b.add(TypeAnnotateRows, 0, bytes.Repeat([]byte("x"), 4<<20))
	b.add(TypeTableMap, 0, tableMapBody(1, "shop", "a"))
	b.add(TypeWriteRows, 0, rowsBody(TypeWriteRows, 1, 1))
	b.add(TypeXID, 0, xidBody(1))
	read := func(length int) (events []*event.Event, err error) {
		m, s := queryMachine(length, &events), NewStream(bytes.NewReader(b.out))
		s.Limit(1 << 20)
		for err == nil {
			var r Raw
			if err = m.Next(s, &r); err == nil {
				err = m.Feed(&r)
			}
		}
		return events, err
	}
	for _, length := range []int{0, 4096} {
		events, err := read(length)
		if !errors.Is(err, io.EOF) || !slices.Equal(queriesOf(events, length), []string{strings.Repeat("x", length)}) {
			t.Errorf("length %d: %d events, %v", length, len(events), err)
		}
	}
	if _, err := read(1 << 30); !errors.As(err, new(*TooLargeError)) {
		t.Errorf("a statement that is needed in full: %v", err)
	}
}

// I5: a sink's text must not depend on how much the reader keeps for other sinks.
func FuzzRowQuery(f *testing.F) {
	for _, collation := range []uint8{0, 8, 28, 248} {
		f.Add([]byte("\x00😀😀😀\x81\x30\x81\x30\xff'"), collation, uint8(1))
	}
	f.Fuzz(func(t *testing.T, body []byte, collation, n uint8) {
		length := int(n) + 1
		read := func(kept int) ([]byte, bool) {
			m := NewMachine(Options{RowQueryLength: kept})
			m.collation = uint16(collation)
			m.readRowQuery(&Raw{Type: TypeRowsQuery, Data: append(make([]byte, HeaderSize), body...)})
			return rowquery.Cut(m.out.query.statement.Query, length)
		}
		got, cut := read(length)
		want, wantCut := read(1 << 30)
		if !bytes.Equal(got, want) || cut != wantCut || !utf8.Valid(got) || utf8.RuneCount(got) > length {
			t.Fatalf("got %q (cut: %v), want %q (%v)", got, cut, want, wantCut)
		}
	})
}

func TestRowQueryCharset(t *testing.T) {
	const latin1 = 8
	for _, c := range []struct {
		sql       string
		truncated bool
		want      string
	}{
		{"'Müller'", false, "utf8mb4"},
		{"'M\xfcller'", false, "latin1"},
		{"'Müller' -- \xe9", false, "latin1"},
		{"'Müller', '\xf0\x9f\x98", true, "utf8mb4"},
		{"'M\xfcller', '\xe9", true, "latin1"},
	} {
		m := NewMachine(Options{Charsets: map[uint32]string{latin1: "latin1"}})
		m.collation = latin1
		if got := m.queryCharset([]byte(c.sql), c.truncated); got != c.want {
			t.Errorf("%q: got %s, want %s", c.sql, got, c.want)
		}
	}
}
