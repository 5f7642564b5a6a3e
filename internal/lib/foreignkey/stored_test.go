package foreignkey

import (
	"encoding/json"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestStoredKey(t *testing.T) {
	const stored = `{"child":{"schema":"shop","table":"items"},"parent":{"schema":"shop","table":"orders"},` +
		`"columns":["order_id"],"parent_columns":["id"],"on_delete":"CASCADE"}`
	want := &Key{
		Child:   tablename.Name{Schema: "shop", Table: "items"},
		Parent:  tablename.Name{Schema: "shop", Table: "orders"},
		Columns: []string{"order_id"}, ParentColumns: []string{"id"}, OnDelete: Cascade,
	}
	var got Key
	if err := json.Unmarshal([]byte(stored), &got); err != nil || !got.Equal(want) {
		t.Errorf("decoded %+v, %v", got, err)
	}
	if text, err := json.Marshal(want); err != nil || string(text) != stored {
		t.Errorf("encoded %s, %v", text, err)
	}
}
