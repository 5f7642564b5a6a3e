package verify

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// rowKey is a followed key, in the types of one table.
type rowKey struct {
	table     *table
	image     []byte // of a row with nothing but the key
	condition string // in SQL; its values are numbers or hexadecimal literals

	digests map[keyDigest]bool // of its message keys
	exists  bool               // the last lookup found a row
}

// parseRowKey takes a text for each column of the message key.
func parseRowKey(t *table, texts []string) (*rowKey, error) {
	if len(texts) != len(t.layout.Key) {
		return nil, errcode.CLIUsage.Errorf("the message key is (%s)", strings.Join(t.keyColumnNames(), ", ")).
			WithFix("give one --key for each of these columns, in this order")
	}
	image, values, err := message.ParseKey(t.definition, t.layout.Key, texts)
	if err != nil {
		return nil, errcode.CLIUsage.Errorf("--key: %w", err)
	}
	var k keyColumns
	for _, i := range t.layout.Key {
		c := &t.definition.Columns[i]
		if c.Class == event.ClassFloat && !t.usesOwnKey() {
			return nil, errcode.VerifyNotComparable.Errorf("a lookup may miss the exact value of the FLOAT column %s", c.Name).WithFix("verify the table without --key")
		}
		k.columns = append(k.columns, keyColumn{Column: c})
	}
	condition, err := k.condition(&Parents{Types: k.types(), Values: []foreignkey.Tuple{foreignkey.NewTuple(values)}})
	if err != nil {
		return nil, errcode.CLIUsage.Errorf("--key: %w", err).WithFix("write it as SELECT shows it")
	}
	return &rowKey{table: t, image: image, condition: condition, digests: map[keyDigest]bool{}}, nil
}

// usesOwnKey reports whether the message key has exactly the columns of the table's key.
func (t *table) usesOwnKey() bool {
	return t.keyIsUnique() && !slices.ContainsFunc(t.layout.Key, func(i int) bool { return !slices.Contains(t.definition.WithUniqueKey().Key, i) })
}

func (k *rowKey) asRow() *event.Event {
	t := k.table.definition
	return &event.Event{Kind: event.Rows, Op: event.Insert, Rows: 1, Table: t, Images: event.Images{After: t.AllColumns()}, Raw: k.image}
}

// find visits the rows that the server equates with the key.
func (k *rowKey) find(ctx context.Context, from source, visit func(*event.Event) error) error {
	t := k.table
	k.exists = false
	found := func(rows *event.Event) error {
		k.exists = true
		return visit(rows)
	}
	if t.usesOwnKey() {
		return from.Lookup(ctx, t.name, t.definition, [][]byte{k.image}, found)
	}
	indexes, err := from.Indexes(ctx, map[tablename.Ref][]string{t.name: t.keyColumnNames()})
	if err != nil {
		return err
	}
	if t.keyIsUnique() || indexes[t.name] != "" {
		return from.Select(ctx, t.name, k.condition, found)
	}
	return from.Scan(ctx, t.name, k.condition, 0, found) // in chunks, so that no statement takes long
}
