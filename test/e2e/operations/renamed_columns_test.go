//go:build integration

package operations

import (
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// Each file must fit the rows on both sides of a rename that happened while binlogmq was down.
func TestRulesFollowARenamedColumn(t *testing.T) {
	t.Parallel()
	quickColumn := map[string]string{"key": "parent", "filter": "owner"}
	for name, c := range map[string]struct {
		rule     string
		messages int
		want     []string
	}{
		"key":          {`key_columns: [{table: $DB.items, columns: [$COLUMN]}]`, 4, []string{`\"parent\":7}`, `\"owner\":7}`}},
		"partitioning": {`partitioning: [{table: $DB.items, columns: [$COLUMN]}]`, 4, nil},
		"filter":       {`filters: [{table: $DB.items, where: "$COLUMN == 7"}]`, 2, nil},
		"outbox": {`outbox: [{table: $DB.items, key: $COLUMN, payload: id, route_by: id, topic: events.items, fields: [{column: $COLUMN, name: origin}]}]`,
			4, []string{`"origin":"7"`}},
	} {
		for _, column := range []string{"parent", "owner"} {
			t.Run(name+" names "+column, func(t *testing.T) {
				if column != quickColumn[name] {
					testenv.FullOnly(t)
				}
				t.Parallel()
				s := newRuledSink(t, "mysql")
				s.exec("CREATE TABLE $DB.items (id INT PRIMARY KEY, parent INT NOT NULL)")
				s.set("codec: flat", strings.ReplaceAll(c.rule, "$COLUMN", "parent"))
				p := process.Start(t, s.text())
				settled(t, s.db, p)
				p.Stop()

				s.exec("INSERT INTO $DB.items VALUES (1, 7), (2, 8)", "ALTER TABLE $DB.items CHANGE parent owner INT NOT NULL", "INSERT INTO $DB.items VALUES (3, 7), (4, 8)")
				s.set("codec: flat", strings.ReplaceAll(c.rule, "$COLUMN", column))
				s.expect(t, 0, "check")
				s.expect(t, 0, "run --once")
				text, err := os.ReadFile(s.lines)
				if err != nil {
					t.Fatal(err)
				}
				if len(s.rows(t, "items")) != c.messages {
					t.Errorf("want %d messages, got:\n%s", c.messages, text)
				}
				holds(t, "the file", string(text), c.want...)
			})
		}
	}
}
