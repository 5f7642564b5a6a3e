package bridge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

func built[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// userUpdate changes every column of a row. Its email is the primary key.
func userUpdate(t *testing.T, hidden string, bioBytes int, newEmail string) *event.Event {
	table := &event.Table{Schema: "shop", Name: "users", Key: []int{2}}
	for _, name := range []string{"password", "phone", "email", "bio"} {
		table.Columns = append(table.Columns, event.Column{Name: name, Type: event.TypeBlob, Meta: 2, Charset: "utf8mb4"})
	}
	image := func(email, hidden string) (cells []codectest.Cell) {
		for _, text := range []string{hidden, hidden, email, strings.Repeat("x", bioBytes) + hidden} {
			cells = append(cells, codectest.V([]byte(text)))
		}
		return cells
	}
	return codectest.Event(codectest.Compile(t, table), image("private@a", hidden), image(newEmail, hidden+"2"))
}

func userRules(secret string) transform.Rules {
	return transform.Rules{Columns: []transform.ColumnRule{{Table: "shop.users", Exclude: []string{"password"}, Mask: []string{"phone"},
		Hash: []string{"email"}, HashSecret: secret, Truncate: map[string]int{"bio": 5000}}}}
}

func TestReplayWithNewColumnRules(t *testing.T) {
	for name, c := range map[string]struct {
		saved, current transform.Rules
		bioBytes       int
		conflict       bool
	}{
		"new rules":          {transform.Rules{}, userRules("a"), 10, false},
		"same secret":        {userRules("a"), userRules("a"), 5000, false},
		"key secret changed": {userRules("a"), userRules("b"), 10, true},
		"size decides":       {transform.Rules{}, transform.Rules{Columns: []transform.ColumnRule{{Exclude: []string{"bio"}}}}, 5000, true},
		"grows too large":    {transform.Rules{}, transform.Rules{Columns: []transform.ColumnRule{{Mask: []string{"bio"}, MaskLength: 4000}}}, 10, true},
		"key masked":         {transform.Rules{}, transform.Rules{Columns: []transform.ColumnRule{{Mask: []string{"email"}}}}, 10, true},
	} {
		options := func(rules transform.Rules) Options {
			return testOptions(func(o *Options) {
				o.Codec, o.Sink = built(debezium.New(debezium.Options{Prefix: "p"})), nullSink{1000}
				o.Rules, o.Tombstones, o.Oversize, o.MaxMessageBytes = rules, true, encode.SplitOversize, 3000
			})
		}
		output := func(b *Bridge) (routing, content string, err error) {
			_, err = b.encoder.NewPreviewer(true, nil).Preview(t.Context(), userUpdate(t, "private", c.bioBytes, "private@b"), func(m *sink.Message) {
				routing += fmt.Sprintln(m.Topic, m.Partition, m.Sequence, m.SubIndex)
				content += fmt.Sprintf("%s %s %s\n", m.Key, m.Value, m.Headers)
			})
			return routing, content, err
		}
		saved, current, o := built(New(options(c.saved))), built(New(options(c.current))), options(c.current)
		if err := built(ParseRecipe(saved.Recipe().encode())).Follow(&o); err != nil {
			t.Fatal(err)
		}
		o.Successor = current.Recipe()
		wantRouting, _, _ := output(saved)
		_, wantContent, _ := output(current)
		switch routing, content, err := output(built(New(o))); {
		case c.conflict:
			if errcode.Of(err) != errcode.SinkReplayConflict || content != "" || !(&heldError{error: err}).late() {
				t.Errorf("%s: %v after %s", name, err, content)
			}
		case err != nil || routing != wantRouting || content != wantContent:
			t.Errorf("%s: %v\n%s%s", name, err, routing, content)
		}
	}
}

func TestReplayRefusesNewerSemantics(t *testing.T) {
	r := *testBridge(t, func(o *Options) { o.Rules = userRules("") }).Recipe()
	r.Semantics = transform.Semantics + 1
	if _, err := ParseRecipe(r.encode()); !errors.Is(err, ErrRecipe) {
		t.Error(err)
	}
}

// countedTopic has one partition, with some messages stored and none acknowledged.
type countedTopic struct {
	nullSink
	sinktest.Inert
	stored int64
}

func (countedTopic) AcknowledgedCounts() map[string][]int64 { return map[string][]int64{"all": {0}} }

func (c countedTopic) StoredCounts(context.Context) (map[string][]int64, error) {
	return map[string][]int64{"all": {c.stored}}, nil
}

// Each replay must begin with the stored messages, or the broker would miscount.
func TestWithheldRowsStayWithheldAfterAnotherCrash(t *testing.T) {
	var h history
	h.begin()
	for id := range int64(10) {
		h.rows(testTable(t, "ab"[id%2:][:1], true), change{nil, &testRow{id: id}})
	}
	state := NewState(testOptions(nil).Born)
	for _, run := range []struct {
		successor    *Recipe
		stored, rows int64
		want         string
	}{
		{&Recipe{Filter: "!shop.b"}, 2, 6, "a/0 b/1 a/2 a/4"},
		{&Recipe{Tables: []string{"shop.b"}}, 3, 8, "a/0 b/1 a/2 b/7"},
		{nil, 4, 10, "a/0 b/1 a/2 b/7 a/8 b/9"},
	} {
		b := testBridge(t, func(o *Options) {
			o.Topic, o.Sink, o.Successor = "all", countedTopic{nullSink: nullSink{1}, stored: run.stored}, run.successor
		})
		b.saved.state = *state.clone()
		s := newSession(b)
		must(t, s.startEncoding(t.Context()))
		c := &task{session: s}
		for _, e := range h.events[1 : 1+run.rows] {
			part, _, err := s.encoding.Plan(t.Context(), e, run.rows)
			must(t, err)
			c.parts = append(c.parts, part)
		}
		var keys []string
		x := &taskEncoder{writer: s.encoding.NewWriter(t.Context()), yield: func(sl *slab) bool {
			for i := range sl.Len() {
				keys = append(keys, string(sl.At(i).Key()))
			}
			return true
		}}
		if err := x.encode(c); err != nil || !slices.Equal(keys, strings.Fields(run.want)) {
			t.Fatalf("got %v (%v), want %s", keys, err, run.want)
		}
		state = built(ParseState(built(b.saved.state.Encode())))
	}
}
