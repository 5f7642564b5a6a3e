package tablefilter

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func TestNearMiss(t *testing.T) {
	for want, cases := range map[bool][][2]string{
		true: {
			{"shop.card", "shop.cards"}, {"shop.cards", "shop.card"}, {"shop.crads", "shop.cards"}, {"shop.carts", "shop.cards"},
			{"shop.category", "shop.categories"}, {"shop.address", "shop.addresses"}, {"shop.box", "shop.boxes"}, {"shop.log", "shop.logs"},
			{"shop.OrderItem", "shop.order_items"}, {"shop.credit_crd", "shop.credit_cards"}, {"shop.users2", "shop.users"},
			{"shpo.cards", "shop.cards"}, {"shops.*", "shop.cards"}, {"*.card", "shop.cards"}, {"(?i)SHOP.Card", "shop.cards"},
			{"shop.`cards`", "shop.cards"},
		},
		false: {
			{"shop.cards", "shop.cards"}, {"(?-i)shop.Cards", "shop.cards"}, {"shop.log_2027", "shop.log_2026"}, {"shard_10.t", "shard_9.t"},
			{"shop.products", "shop.projects"}, {"shop.users", "shop.orders"}, {"shop.customers_v2", "shop.customers"}, {"shop.a", "shop.b"},
			{"hr.card", "shop.cards"}, {"shpo.card", "shop.cards"}, {"shop.tmp_*", "shop.tmp"},
			{"shop._users_gho", "shop._users_ghc"}, {"", "shop.cards"},
		},
	} {
		for _, c := range cases {
			schema, table, _ := strings.Cut(c[1], ".")
			if NearMiss(c[0], tablename.Name{Schema: schema, Table: table}) != want {
				t.Errorf("NearMiss(%s, %s) is not %t", c[0], c[1], want)
			}
		}
	}
}
