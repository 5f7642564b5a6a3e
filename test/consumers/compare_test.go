//go:build integration

package consumers

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// A row has each column's value as a string or a json.Number. NULL is nil or absent.
type row map[string]any

// results has the rows of each query, by its name.
type results map[string][]row

// text is equal for equal rows.
func (r row) text() string {
	values := map[string]string{}
	for column, value := range r {
		if value != nil {
			values[column] = strings.TrimSuffix(fmt.Sprint(value), ".000000") // the JDBC sink creates DATETIME(6)
		}
	}
	return fmt.Sprintf("%q", values)
}

// tableQueries selects each table, for a consumer that copies them all.
func tableQueries() map[string]string {
	queries := map[string]string{}
	for _, table := range tables {
		queries[table] = "SELECT * FROM " + table
	}
	return queries
}

func selectAll(db *testenv.Server, queries map[string]string) results {
	all := results{}
	for name, query := range queries {
		result := db.Exec(query)
		for i, values := range result.Values {
			r := row{}
			for j, field := range result.Fields {
				if values[j].Value() != nil {
					text, _ := result.GetString(i, j) // fails only for an index out of range
					r[string(field.Name)] = strings.Clone(text)
				}
			}
			all[name] = append(all[name], r)
		}
		result.Close()
	}
	return all
}

// A difference has the rows that a consumer lacks and those that it should not have, each after its query's name.
type difference struct{ missing, extra []string }

func compare(want, got results) (d difference) {
	surplus := map[string]int{}
	for sign, all := range map[int]results{-1: want, 1: got} {
		for name, rows := range all {
			for _, r := range rows {
				surplus[name+" "+r.text()] += sign
			}
		}
	}
	for _, text := range slices.Sorted(maps.Keys(surplus)) {
		d.missing = append(d.missing, slices.Repeat([]string{text}, max(0, -surplus[text]))...)
		d.extra = append(d.extra, slices.Repeat([]string{text}, max(0, surplus[text]))...)
	}
	return d
}

func (d difference) String() string {
	first := func(rows []string) string { return strings.Join(rows[:min(len(rows), 5)], "\n  ") }
	return fmt.Sprintf("%d missing rows\n  %s\n%d extra rows\n  %s", len(d.missing), first(d.missing), len(d.extra), first(d.extra))
}

// requireEqual is the judge of a correct recipe.
func requireEqual(m *mirror, when timing, c consumer) {
	m.t.Helper()
	want := selectAll(m.db, c.queries())
	if len(want["orders"]) == 0 {
		m.t.Fatal("there are no orders to compare")
	}
	process.Retry(m.t, patience, func() error {
		got, err := c.read()
		if err != nil {
			m.t.Fatalf("the %s consumer has stopped: %v", when, err)
		}
		if d := compare(want, got); len(d.missing)+len(d.extra) > 0 {
			return fmt.Errorf("the %s consumer %v differs from MySQL: %v", when, c, d)
		}
		return nil
	})
}

// catchUp waits until each consumer has read every partition to its end, or has stopped. Its copy may be wrong.
func (m *mirror) catchUp(consumers ...consumer) {
	m.t.Helper()
	mark := m.mark()
	want := selectAll(m.db, tableQueries())
	marked := func(all results) (n int) {
		for _, table := range tables {
			ids := map[string]bool{}
			for _, r := range all[table] {
				if strings.Contains(r.text(), mark) {
					ids[fmt.Sprint(r["id"])] = true
				}
			}
			n += len(ids)
		}
		return n
	}
	process.Retry(m.t, patience, func() error {
		for _, c := range consumers {
			if got, stopped := c.read(); stopped == nil && marked(got) < marked(want) {
				return fmt.Errorf("the consumer %v has read %d of the last %d rows", c, marked(got), marked(want))
			}
		}
		return nil
	})
}

func TestCompare(t *testing.T) {
	want := results{"t": {{"id": "1", "note": nil}}}
	for name, c := range map[string]struct {
		got            results
		missing, extra int
	}{
		"equal":          {results{"t": {{"id": "1"}}}, 0, 0},
		"empty":          {nil, 1, 0},
		"duplicate":      {results{"t": {{"id": "1"}, {"id": "1"}}}, 0, 1},
		"empty for NULL": {results{"t": {{"id": "1", "note": ""}}}, 1, 1},
		"another query":  {results{"u": {{"id": "1"}}}, 1, 1},
	} {
		if d := compare(want, c.got); len(d.missing) != c.missing || len(d.extra) != c.extra {
			t.Errorf("%s: %v", name, d)
		}
	}
}
