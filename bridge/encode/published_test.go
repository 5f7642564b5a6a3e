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
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/codec/maxwell"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

func oneColumnRule(rule transform.ColumnRule) transform.Rules {
	return transform.Rules{Columns: []transform.ColumnRule{rule}}
}

// encodeChange returns the messages of one change of a testTable.
func encodeChange(t *testing.T, c change, options func(*Options)) ([]*record, error) {
	var h history
	h.begin()
	h.rows(testTable(t, "t", true), c)
	h.end()
	return encodeAll(t, testEncoder(t, options), h.events)
}

func TestPublishedColumnsInCodecs(t *testing.T) {
	rule := transform.ColumnRule{Rename: map[string]string{"id": "order_id"}, Compute: map[string]string{"region": "'europe'", "n": "n * 1111"}}
	canal := built(canaljson.New(canaljson.Options{}))
	for _, format := range []codec.Codec{canal, built(canalpb.New(canalpb.Options{}, canal)),
		built(maxwell.New(maxwell.Options{Maxwell: configtest.Sink("").Maxwell})), built(debezium.New(debezium.Options{Prefix: "p"}))} {
		got, err := encodeChange(t, change{nil, &testRow{1, "a", 7}}, func(o *Options) {
			o.Codec = format
			o.Rules = oneColumnRule(rule)
		})
		if err != nil || len(got) != 1 {
			t.Fatalf("%T: got %v, %v", format, got, err)
		}
		for _, part := range []string{"order_id", "region", "europe", "7777"} {
			if !bytes.Contains(got[0].value, []byte(part)) {
				t.Errorf("%T lacks %s: %s", format, part, got[0])
			}
		}
		if !bytes.Contains(got[0].key, []byte("order_id")) {
			t.Errorf("%T has the key %s", format, got[0].key)
		}
	}
}

// I5: only what hides a value takes effect during a replay.
func TestReplayKeepsPublishedColumns(t *testing.T) {
	twice := transform.ColumnRule{Compute: map[string]string{"x": "n * 2"}}
	for name, c := range map[string]struct {
		saved, current transform.ColumnRule
		want           string
	}{
		"added":        {transform.ColumnRule{}, twice, "1,a,7"},
		"removed":      {twice, transform.ColumnRule{}, "1,a,7,14"},
		"edited":       {twice, transform.ColumnRule{Compute: map[string]string{"x": "n / 0"}}, "1,a,7,14"},
		"input hidden": {twice, transform.ColumnRule{Exclude: []string{"n"}}, "1,a"},
		"other hidden": {twice, transform.ColumnRule{Exclude: []string{"v"}}, "1,7,14"},
	} {
		got, err := encodeChange(t, change{nil, &testRow{1, "a", 7}}, func(o *Options) {
			o.Rules = oneColumnRule(c.saved)
			o.Successor = new(o.Settings)
			o.Successor.Rules = oneColumnRule(c.current)
		})
		if err != nil || len(got) != 1 || string(got[0].value) != "insert t ->"+c.want {
			t.Errorf("%s: got %v (%v), want %s", name, got, err, c.want)
		}
	}

	got, err := encodeChange(t, change{nil, &testRow{1, "a", 7}}, func(o *Options) {
		o.Codec = built(debezium.New(debezium.Options{Prefix: "p"}))
		o.Rules = oneColumnRule(transform.ColumnRule{Rename: map[string]string{"id": "saved_id"}})
		o.Successor = new(o.Settings)
		o.Successor.Rules = oneColumnRule(transform.ColumnRule{Rename: map[string]string{"id": "new_id"}})
	})
	if text := fmt.Sprint(got); err != nil || !strings.Contains(text, "saved_id") || strings.Contains(text, "new_id") {
		t.Errorf("got %s, %v", text, err)
	}
}

func TestFailingExpressionStopsTheSink(t *testing.T) {
	options := func(o *Options) {
		o.Rules = oneColumnRule(transform.ColumnRule{Compute: map[string]string{"x": "100 / n"}})
	}
	got, err := encodeChange(t, change{nil, &testRow{1, "a", 0}}, options)
	if errcode.Of(err) != errcode.SinkComputeFailed || !strings.Contains(err.Error(), "columns[0].compute.x: division by zero") || len(got) > 0 {
		t.Errorf("got %v, %v", got, err)
	}
	// The first sample has n = 0.
	if _, err := testEncoder(t, options).NewPreviewer(true, nil).SampleKeys(t.Context(), testTable(t, "t", true)); err != nil {
		t.Errorf("sample keys: %v", err)
	}
}

func TestChangedInputIsPublishedDespiteSkipUnchanged(t *testing.T) {
	got, err := encodeChange(t, change{&testRow{1, "a", 1}, &testRow{1, "a", 2}}, func(o *Options) {
		o.SkipUnchanged = true
		o.Rules = oneColumnRule(transform.ColumnRule{Exclude: []string{"n"}, Compute: map[string]string{"x": "n * 2"}, Keep: []string{"x"}})
	})
	if err != nil || len(got) != 1 || string(got[0].value) != "update t 1,a,2>1,a,4" {
		t.Errorf("got %v, %v", got, err)
	}
}
