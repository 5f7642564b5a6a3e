package tablename

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestText(t *testing.T) {
	orders := Name{"Shop", "a`B"}
	stored, err := json.Marshal(orders)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ got, want string }{
		{string(stored), "{\"Schema\":\"Shop\",\"Table\":\"a`B\"}"}, // as the schema history of every release has it
		{orders.String(), "Shop.a`B"},
		{Name{Schema: "shop"}.String(), "shop"},
		{orders.Quoted(), "`Shop`.`a``B`"},
		{orders.WithCaseless(true).Folded().String(), "shop.a`b"},
		{orders.WithCaseless(false).Folded().String(), "Shop.a`B"},
	} {
		if c.got != c.want {
			t.Errorf("got %s, want %s", c.got, c.want)
		}
	}
}

// As texts, "a-.a" would come before "a.z".
func TestOrderIsBySchemaFirst(t *testing.T) {
	want := []Name{{"a", ""}, {"a", "z"}, {"a-", "a"}}
	got := []Name{want[2], want[1], want[0]}
	slices.SortFunc(got, Compare)
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
