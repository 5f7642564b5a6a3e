package state

import (
	"errors"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
)

func TestRequestsOutsideTheCapturedTables(t *testing.T) {
	d := &config.Destination{Name: "shop", Tables: []string{"shop.*", "!shop.secret*", "Log.day_?"}, Snapshot: config.Snapshot{Tables: []string{"shop.order*"}, Where: map[string]string{"shop.item": "id > 1"}}}
	repair := func(table string, images ...[]byte) admin.SnapshotOrder {
		return admin.SnapshotOrder{Repair: &admin.SnapshotRepair{Schema: "shop", Table: table, Layout: "x", Keys: images}}
	}
	for name, c := range map[string]struct {
		o    admin.SnapshotOrder
		want string // "": it is taken
	}{
		"as configured":         {admin.SnapshotOrder{}, ""},
		"repair":                {repair("item", []byte{0}), ""},
		"repair, empty":         {repair("item"), "keys or deletes"},
		"repair, too large":     {repair("item", make([]byte, 1<<20)), "are allowed"},
		"repair, left out":      {repair("secret", []byte{0}), "shop.secret is not in"},
		"some":                  {admin.SnapshotOrder{Tables: []string{"*.item", "!shop.x", "log.DAY_1"}}, ""},
		"elsewhere":             {admin.SnapshotOrder{Tables: []string{"shop.a", "other.*"}}, "other.* is not in the pipeline's tables, shop.*, !shop.secret*, Log.day_?: add it there and reload first"},
		"expression":            {admin.SnapshotOrder{Tables: []string{`shop\..*`}}, "regular expression"},
		"left out":              {admin.SnapshotOrder{Tables: []string{"shop.secret_1"}}, "shop.secret_1 is not in"},
		"condition":             {admin.SnapshotOrder{Where: map[string]string{"shop.orders": "id > 5"}}, ""},
		"case":                  {admin.SnapshotOrder{Where: map[string]string{"SHOP.orders": "id > 5"}}, ""},
		"condition, not read":   {admin.SnapshotOrder{Where: map[string]string{"shop.item": "id > 5"}}, "condition for shop.item is for a table that the snapshot does not read, as its tables are shop.order*"},
		"condition, of another": {admin.SnapshotOrder{Tables: []string{"*.*"}, Where: map[string]string{"other.a": "id > 5"}}, "condition for other.a is for a table that is not in the pipeline's"},
	} {
		_, err := NewSnapshotRequest(d, &c.o)
		if (err == nil) != (c.want == "") || err != nil && (!errors.Is(err, admin.ErrOrder) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, not %q", name, err, c.want)
		}
	}
}
