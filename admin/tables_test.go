package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"testing"
)

func someTables(context.Context) ([]Table, error) {
	table := func(name, topic, state string, rate float64) Table {
		return Table{SinkTableState{"shop", "out", TableState{Table: name, Topic: topic, State: state}}, 0, rate}
	}
	return []Table{table("c", "Orders", TableEqual, 1), table("a", "users", "", 0), table("b", "orders", TableRepairing, 5)}, errors.New("no answer")
}

func TestTableQueries(t *testing.T) {
	s := serve(t, Options{Controller: new(controller), Tables: someTables})
	for query, want := range map[string]string{
		"": "abc of 3", "sort=rate": "bca of 3", "search=ORD": "bc of 2", "search=ord+c": "c of 1", "search=.*": " of 0",
		"state=equal": "c of 1", "offset=1&limit=1": "b of 3", "offset=9": " of 3",
	} {
		var page tablePage
		err, names := json.Unmarshal(call(s, "GET /api/tables?"+query).Body.Bytes(), &page), ""
		for _, table := range page.Tables {
			names += table.Table
		}
		if got := fmt.Sprint(names, " of ", page.Matched); err != nil || got != want || page.Tables == nil || page.Warning != "no answer" {
			t.Errorf("%s: got %q, want %q: %+v, %v", query, got, want, page, err)
		}
	}
	for _, query := range []string{"offset=-1", "limit=1001", "limit=x", "sort=size", "state=fine"} {
		if code := call(s, "GET /api/tables?"+query).Code; code != 400 {
			t.Errorf("%s: status %d", query, code)
		}
	}
}

func FuzzTableQuery(f *testing.F) {
	f.Add("search=o&sort=rate&offset=2147483647&limit=1")
	f.Fuzz(func(t *testing.T, query string) {
		values, _ := url.ParseQuery(query)
		all, _ := someTables(t.Context())
		if q, err := parseTableQuery(values, maxPageSize); err == nil && len(q.page(all).Tables) > q.limit {
			t.Error("the page exceeds its limit")
		}
	})
}
