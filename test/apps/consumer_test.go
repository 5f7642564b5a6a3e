//go:build integration

package apps

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/binlogmq/binlogmq/test/workload"
)

// row has a string or nil for each column.
type row map[string]any

type table struct {
	types   map[string]string // by column
	keyless bool
	rows    []row
}

// message is a message in canal-json. A tombstone has no Type.
type message struct {
	Type      string
	Data, Old [1]row

	key    string // with the partition
	logged bool   // it is neither a snapshot row nor a repair
}

func decode(raw workload.Message) (m message, err error) {
	m.key = fmt.Sprintf("%d %s", raw.Partition, raw.Key)
	m.logged = raw.Headers["snapshot"] == "" && raw.Headers["repair"] == ""
	if raw.Value != nil {
		err = json.Unmarshal(raw.Value, &m)
	}
	return m, err
}

// lastValues returns what compaction leaves. Only a tombstone removes a key.
func lastValues(messages []message) map[string]message {
	last := map[string]message{}
	for _, m := range messages {
		last[m.key] = m
	}
	maps.DeleteFunc(last, func(_ string, m message) bool { return m.Type == "" })
	return last
}

// loggedChanges returns the messages that come from the binlog, as text.
func loggedChanges(messages []message) (changes []string) {
	for _, m := range messages {
		if m.logged {
			changes = append(changes, fmt.Sprint(m))
		}
	}
	return changes
}

// compare rebuilds the table from its messages: from each key's last one, or from all if it has no key.
func (t table) compare(messages []message) error {
	var added, removed, stored []string
	if !t.keyless {
		messages = slices.Collect(maps.Values(lastValues(messages)))
	}
	for _, m := range messages {
		if m.Type == "INSERT" || m.Type == "UPDATE" {
			added = append(added, t.text(m.Data[0]))
		}
		if m.Type == "DELETE" && !t.keyless {
			return fmt.Errorf("the delete of key %s has no tombstone", m.key)
		}
		if m.Type == "DELETE" || m.Type == "UPDATE" && t.keyless {
			before := maps.Clone(m.Data[0])
			maps.Copy(before, m.Old[0])
			removed = append(removed, t.text(before))
		}
	}
	for _, r := range t.rows {
		stored = append(stored, t.text(r))
	}
	want := slices.Concat(stored, removed)
	if missing, extra := without(want, added), without(added, want); len(missing)+len(extra) > 0 {
		return fmt.Errorf("of %d rows\nmissing: %s\nextra: %s", len(stored), summary(missing), summary(extra))
	}
	return nil
}

// text is equal for equal rows. A consumer reads an absent column as NULL, so NULLs are left out.
func (t table) text(r row) string {
	values := map[string]string{}
	for column, value := range r {
		if value == nil {
			continue
		}
		values[column] = fmt.Sprint(value)
		if bits := floatBits[t.types[column]]; bits > 0 {
			if number, err := strconv.ParseFloat(values[column], bits); err == nil {
				values[column] = fmt.Sprint(number)
			}
		}
	}
	return fmt.Sprintf("%q", values)
}

var floatBits = map[string]int{"float": 32, "double": 64}

// without subtracts one multiset from another.
func without(all, others []string) (left []string) {
	counts := map[string]int{}
	for _, item := range others {
		counts[item]++
	}
	for _, item := range all {
		if counts[item]--; counts[item] < 0 {
			left = append(left, item)
		}
	}
	return left
}

func summary(items []string) string {
	if len(items) == 0 {
		return "none"
	}
	return fmt.Sprintf("%d, such as %.600s", len(items), slices.Min(items))
}

func TestConsumer(t *testing.T) {
	one, two := row{"v": "1"}, row{"v": "2"}
	change := func(kind, key string, r row) message { return message{Type: kind, key: key, Data: [1]row{r}} }
	update := message{Type: "UPDATE", key: "a", Data: [1]row{one}, Old: [1]row{two}}
	for name, c := range map[string]struct {
		keyless, equal bool
		messages       []message
	}{
		"updated":              {equal: true, messages: []message{change("INSERT", "a", two), update}},
		"deleted":              {equal: true, messages: []message{update, change("INSERT", "b", two), {key: "b"}}},
		"missing":              {messages: []message{update, {key: "a"}}},
		"stale":                {messages: []message{update, change("INSERT", "a", two)}},
		"under two keys":       {messages: []message{update, change("INSERT", "b", one)}},
		"no tombstone":         {messages: []message{update, change("DELETE", "b", two)}},
		"dropped column":       {messages: []message{change("INSERT", "a", row{"v": "1", "w": ""})}},
		"replayed":             {keyless: true, equal: true, messages: []message{change("INSERT", "a", two), update}},
		"duplicate":            {keyless: true, messages: []message{change("INSERT", "a", one), change("INSERT", "a", one)}},
		"update without a row": {keyless: true, messages: []message{update}},
	} {
		if err := (table{keyless: c.keyless, rows: []row{one}}).compare(c.messages); (err == nil) != c.equal {
			t.Errorf("%s: %v", name, err)
		}
	}
}
