package keyform

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

func keyTable(t *testing.T, columns ...event.Column) (*event.Table, Form) {
	table := &event.Table{Schema: "shop", Name: "t", Columns: columns}
	for i := range columns {
		table.Key = append(table.Key, i)
	}
	if err := table.Compile(); err != nil {
		t.Fatal(err)
	}
	return table, Of(table, table.Key, false)
}

func TestOldestFormThatHoldsTheValue(t *testing.T) {
	_, other := keyTable(t, event.Column{Name: "a", Type: event.TypeLong}, event.Column{Name: "b", Type: event.TypeLong})
	_, tiny := keyTable(t, event.Column{Name: "id", Type: event.TypeTiny})
	_, renamed := keyTable(t, event.Column{Name: "nr", Type: event.TypeLong})
	table, current := keyTable(t, event.Column{Name: "tenant", Type: event.TypeLong}, event.Column{Name: "NR", Type: event.TypeLongLong})
	converters := Converters([]Form{other, tiny, renamed}, current, table)
	for number, want := range map[string]string{"-128": "id tinyint -128", "128": "nr int 128", "3000000000": "none"} {
		tenant, _ := sqlvalue.Parse(&table.Columns[0], []byte("9"))
		id, _ := sqlvalue.Parse(&table.Columns[1], []byte(number))
		got := "none"
		for _, c := range slices.Backward(converters) {
			if values, ok := c.Convert([]event.Value{tenant, id}, new(Buffer)); ok {
				text, _ := values[0].AppendText(nil)
				got = fmt.Sprintf("%s %s %s", c.Table.Columns[0].Name, c.Table.Columns[0].SQLType, text)
			}
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", number, got, want)
		}
	}
}

func TestLengthAndCharacterSetAreNoNewForm(t *testing.T) {
	_, narrow := keyTable(t, event.Column{Name: "id", Type: event.TypeString, Meta: 4, Charset: "latin1"})
	_, wide := keyTable(t, event.Column{Name: "id", Type: event.TypeVarchar, Meta: 400, Charset: "utf8mb4"})
	if Index([]Form{narrow}, wide) != 0 {
		t.Errorf("%+v differs from %+v", wide, narrow)
	}
}

func TestSetIsStoredAndBounded(t *testing.T) {
	const stored = `{"forms":[{"columns":[{"name":"id","type":3}]}],"by_name":{"PiPoFgA5":[0],"ypeBEsob":[0]}}`
	_, form := keyTable(t, event.Column{Name: "id", Type: event.TypeLong})
	var s, loaded Set
	s.Add("a", form)
	s.Add("b", form)
	if text, err := json.Marshal(s); err != nil || string(text) != stored {
		t.Errorf("got %s, %v", text, err)
	}
	if err := json.Unmarshal([]byte(stored), &loaded); err != nil || Index(loaded.Get("b"), form) != 0 || loaded.Get("c") != nil {
		t.Errorf("loaded %+v, %v", loaded, err)
	}
	clone := s.Clone()
	for i := 1; i <= MaxPerName; i++ {
		form.Columns[0].Name = fmt.Sprint("c", i)
		if added := s.Add("a", form); added != (i < MaxPerName) {
			t.Errorf("form %d: added is %t", i, added)
		}
	}
	if len(clone.Get("a")) != 1 {
		t.Error("the clone changed")
	}
}

func TestCurrentForm(t *testing.T) {
	var s Set
	if _, known := s.CurrentForm("t"); known || s.Has("t") {
		t.Error("an empty set knows a form")
	}
	first, second := Form{Columns: []column{{Name: "id"}}}, Form{Columns: []column{{Name: "nr"}}}
	s.Add("t", first)
	s.Add("t", second)
	for _, f := range []Form{first, {}, second} {
		changed := s.SetCurrent("t", f)
		if got, known := s.CurrentForm("t"); !changed || !known || Index([]Form{f}, got) != 0 {
			t.Errorf("set %v (%t), got %v (%t)", f, changed, got, known)
		}
	}
	if len(s.Current) > 0 {
		t.Errorf("the newest form takes space: %v", s.Current)
	}
}
