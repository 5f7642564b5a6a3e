package verify

import (
	"bytes"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec/codectest"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

func TestPublishedColumnsInRepairs(t *testing.T) {
	cfg := configtest.Parse("", "", `codec: flat, columns: [{table: shop.item, rename: {id: item_id, name: title}, compute: {qty: "qty * 2"}}]`)
	d := &cfg.Destinations[0]
	s := &d.Sinks[0]
	previewer, err := factory.NewPreviewer(cfg, d, s, bridge.UniqueKeys, func(string) int32 { return 0 })
	if err != nil {
		t.Fatal(err)
	}
	item := &table{definition: codectest.Shop(t)}
	if item.layout, err = previewer.Layout(t.Context(), item.definition); err != nil {
		t.Fatal(err)
	}
	if err := CheckIndexable(s, &item.layout, []string{"id", "name"}); err != nil {
		t.Errorf("renamed columns: %v", err)
	}
	if err := CheckIndexable(s, &item.layout, []string{"qty"}); err != NotIndexed("column rules hide qty") {
		t.Errorf("a replaced column: %v", err)
	}

	f := new(format)
	if f.Format, err = messageFormat(s); err != nil {
		t.Fatal(err)
	}
	item.imager = message.NewImager(&f.Format, item.definition, []string{"item_id", "title", "", "note"}, item.layout.KeyNames.Of)
	qty := &item.layout.Value.Columns[2]
	item.computed = []computedField{{qty, "qty"}}
	row := []codectest.Cell{codectest.V(codectest.Le(1, 4)), codectest.V([]byte("p}n")), codectest.V(codectest.Le(21, 4)), codectest.Null}
	var e entry
	err = f.preview(t.Context(), previewer, codectest.Event(item.definition, nil, row), func(_ *sink.Message, key *message.Key, value *message.Value) error {
		item.keepImage(&e, &f.Format, key, value.Row)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	var request Request
	if err := request.addDelete(item, slices.Concat(e.computed, e.image)); err != nil {
		t.Fatal(err)
	}
	id := transform.ResultID([]event.Value{event.NewValue(&item.definition.Columns[0], codectest.Le(1, 4))}, qty)
	if !bytes.Equal(request.Computed[id], codectest.Le(42, 8)) || !bytes.Equal(request.Deletes[0], e.image) || !bytes.Contains(e.image, []byte("p}n")) {
		t.Errorf("got %+v", request)
	}
}
