package jsonvalue

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// The reference has the general writers, no spare capacity, and records spans.
func TestShortcutsEqualTheGeneralPath(t *testing.T) {
	table := event.Table{Columns: []event.Column{
		{Type: event.TypeLong}, {Type: event.TypeLong, Unsigned: true},
		{Type: event.TypeLongLong}, {Type: event.TypeLongLong, Unsigned: true},
		{Type: event.TypeEnum, Meta: 1, Members: []string{"a", "\u00e9"}},
		{Type: event.TypeEnum, Meta: 1, Members: []string{"a", `"`}},
		{Type: event.TypeEnum, Meta: 1, Members: []string{"a", "\u2028"}},
		{Type: event.TypeVarchar, Meta: 200, Charset: "utf8mb4"}, {Type: event.TypeVarchar, Meta: 200, Charset: "latin1"},
	}}
	if err := table.Compile(); err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		var fast, general Object
		var values []event.Value
		for i := range table.Columns {
			c, name := &table.Columns[i], strings.Repeat("n", random.IntN(40))
			chosen, reference := String(c), escaped(jsonwrite.Close)
			if c.Class == event.ClassInt && random.IntN(2) == 0 {
				chosen = AppendQuotedInt
			} else if c.Class == event.ClassInt || c.Class == event.ClassUint {
				chosen, reference = Bare(c), appendBare
			}
			fast, general = append(fast, NewMember(name, chosen)), append(general, NewMember(name, reference))
			values = append(values, event.NewValue(c, randomRaw(random, c)))
		}
		got, err := fast.Append(make([]byte, 0, random.IntN(1000)), &Image{Values: values})
		want, wantErr := general.Append(nil, &Image{Values: values, Spans: new(codec.Spans)})
		if err != nil || wantErr != nil || !bytes.Equal(got, want) {
			t.Fatalf("got %s (%v), want %s (%v)", got, err, want, wantErr)
		}
	}
}

func randomRaw(random *rand.Rand, c *event.Column) (raw []byte) {
	switch c.Type {
	case event.TypeEnum:
		return []byte{byte(random.IntN(3))}
	case event.TypeVarchar:
		return []byte(strings.Repeat("x", random.IntN(70)) + string(random.Int32N(200)) + strings.Repeat("y", random.IntN(70)))
	}
	for range map[byte]int{event.TypeLong: 4, event.TypeLongLong: 8}[c.Type] {
		raw = append(raw, byte(random.Uint32()))
	}
	return raw
}
