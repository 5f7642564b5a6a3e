package encode

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/codec/canaljson"
	"github.com/binlogmq/binlogmq/codec/canalpb"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/codec/maxwell"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

func TestRulesDecideMessages(t *testing.T) {
	positive := []transform.FilterRule{{Where: "n > 0"}}
	archived := []transform.FilterRule{{Skip: []string{"insert", "delete"}, SkipWhere: "v == 'old'"}}
	byN := []transform.PartitionRule{{By: "columns", Columns: []string{"n"}, Hash: "maxwell"}}
	for name, c := range map[string]struct {
		filters       []transform.FilterRule
		before, after *testRow
		want          string
	}{
		"enters":           {positive, &testRow{1, "a", 0}, &testRow{2, "a", 1}, "1 t/2 insert t ->2,a,1;"},
		"leaves":           {positive, &testRow{1, "a", 1}, &testRow{2, "a", 0}, "1 t/1 delete t 1,a,1>-;1 t/1 ;"},
		"stays inside":     {positive, &testRow{1, "a", 1}, &testRow{1, "b", 1}, "1 t/1 update t 1,a,1>1,b,1;"},
		"stays outside":    {positive, &testRow{1, "a", 0}, &testRow{1, "b", 0}, ""},
		"partition change": {nil, &testRow{1, "a", 1}, &testRow{1, "a", 2}, "1 t/1 delete t 1,a,1>-;1 t/1 ;2 t/1 insert t ->1,a,2;"},
		"skipped delete":   {[]transform.FilterRule{{Skip: []string{"delete"}}}, &testRow{1, "a", 1}, nil, ""},
		"skipped half":     {[]transform.FilterRule{{Skip: []string{"delete"}}}, &testRow{1, "a", 1}, &testRow{2, "a", 1}, "1 t/2 insert t ->2,a,1;"},
		"archived delete":  {archived, &testRow{1, "old", 1}, nil, ""},
		"other delete":     {archived, &testRow{1, "a", 1}, nil, "1 t/1 delete t 1,a,1>-;1 t/1 ;"},
		"archiving update": {archived, &testRow{1, "a", 1}, &testRow{1, "old", 1}, "1 t/1 update t 1,a,1>1,old,1;"},
		"archived old key": {archived, &testRow{1, "old", 1}, &testRow{2, "a", 1}, "1 t/2 insert t ->2,a,1;"},
		"archived new key": {archived, &testRow{1, "a", 1}, &testRow{2, "old", 1}, "1 t/1 delete t 1,a,1>-;1 t/1 ;"},
		"not a snapshot":   {[]transform.FilterRule{{Skip: []string{"snapshot"}}}, nil, &testRow{1, "a", 0}, "0 t/1 insert t ->1,a,0;"},
	} {
		var h history
		h.begin()
		enc := testEncoder(t, func(o *Options) { o.Tombstones, o.Rules = true, transform.Rules{Filters: c.filters, Partitioning: byN} })
		got := ""
		_, err := enc.NewPreviewer(true, nil).Preview(t.Context(), h.rows(testTable(t, "t", true), change{c.before, c.after}), func(m *sink.Message) {
			got += fmt.Sprintf("%d %s %s;", m.Partition, m.Key, m.Value)
		})
		if got != c.want || err != nil {
			t.Errorf("%s: got %s (%v), want %s", name, got, err, c.want)
		}
	}
}

func TestRoutes(t *testing.T) {
	enc := testEncoder(t, func(o *Options) {
		o.Names, o.Topic = PulsarNames, "persistent://a/b/p.{schema}.{table}"
		o.Rules.Routes = []transform.Route{
			{Table: "shop.t_0", Topic: "c/d/first"},
			{Regex: `shop\.(\S+)_(\d)`, Topic: "$1_all", Lowercase: true, KeyField: "shard", KeyValue: "{destination}-$2"},
			{TopicRegex: `p\.shop\.log.*`, Topic: "logs", KeyField: "shard", KeyValue: "$1", KeyRegex: `.*(\d)`},
		}
	})
	for table, want := range map[string]string{
		"t_0": "c/d/first t_0/1", "T_2": "persistent://a/b/t_all T_2/1/d-2", "t_2x": "persistent://a/b/p.shop.t_2x t_2x/1",
		"log7": "persistent://a/b/logs log7/1/7", "log": "persistent://a/b/logs log/1/p.shop.log",
		"{/_3": "persistent://a/b/" + naming{}.Escape("{/") + "_all {/_3/1/d-3",
	} {
		var h history
		h.begin()
		got := ""
		_, err := enc.NewPreviewer(true, nil).Preview(t.Context(), h.rows(testTable(t, table, true), change{nil, &testRow{id: 1}}), func(m *sink.Message) { got = m.Topic + " " + string(m.Key) })
		if got != want || err != nil {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	}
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

// Output that does not depend on a hidden value cannot leak it, not even in a stub's digest.
func TestColumnRulesCoverEveryMessagePart(t *testing.T) {
	canal := built(canaljson.New(canaljson.Options{}))
	for _, format := range []codec.Codec{canal, built(canalpb.New(canalpb.Options{}, canal)),
		built(maxwell.New(maxwell.Options{PrimaryKeys: true})), built(debezium.New(debezium.Options{Prefix: "p"}))} {
		for _, policy := range []string{StubOversize, SplitOversize, DeadLetterOversize} {
			enc := testEncoder(t, func(o *Options) {
				o.Codec, o.Rules, o.Tombstones, o.Oversize, o.MaxMessageBytes = format, userRules(""), true, policy, 3000
				if policy == DeadLetterOversize {
					o.DeadLetterTopic = "dead"
				}
			})
			output := func(hidden string) (all []byte) {
				for _, email := range []string{"private@a", "private@b"} {
					built(enc.NewPreviewer(true, nil).Preview(t.Context(), userUpdate(t, hidden, 5000, email), func(m *sink.Message) { all = fmt.Appendf(all, "%s %s %s\n", m.Key, m.Value, m.Headers) }))
				}
				return all
			}
			if first := output("private"); len(first) == 0 || bytes.Contains(first, []byte("private")) || bytes.Contains(first, []byte("password")) || !bytes.Equal(first, output("other")) {
				t.Errorf("%T, %s: %s", format, policy, first)
			}
		}
	}
}
