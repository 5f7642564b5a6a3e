package tableread

import (
	"context"
	"errors"
	"fmt"
	"strings"

	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Limits of one query for sort keys.
const (
	maxSortKeys     = 500
	maxSortKeyBytes = 256 << 10
)

func (r *Reader) queryMetadata(ctx context.Context, sql string) (rows [][]string, err error) {
	err = r.use(ctx, "", func(l *link) error {
		if err := l.forMetadata(ctx); err != nil {
			return err
		}
		rows, err = l.Query(ctx, sql)
		return err
	})
	return rows, err
}

// Collations returns the collations of a table's columns, by lowercase name.
func (r *Reader) Collations(ctx context.Context, table tablename.Name) (map[string]string, error) {
	rows, err := r.queryMetadata(ctx, "SELECT COLUMN_NAME, COLLATION_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA="+
		Literal(table.Schema)+" AND TABLE_NAME="+Literal(table.Table))
	collations := map[string]string{}
	for _, row := range rows {
		collations[strings.ToLower(row[0])] = row[1]
	}
	return collations, err
}

// SortKeys returns a key for each UTF-8 text. Keys are equal if the collation equates their texts.
func (r *Reader) SortKeys(ctx context.Context, collation string, texts []string) (keys []string, _ error) {
	charset, _, _ := strings.Cut(collation, "_")
	collated := func(text string) string {
		return "CONVERT(" + Literal(text) + " USING " + tablename.Quote(charset) + ") COLLATE " + tablename.Quote(collation)
	}
	weight := func(text string) string { return "WEIGHT_STRING(" + collated(text) + ")" }
	ignoresPadding := collated("a") + "=" + collated("a ")
	for len(keys) < len(texts) {
		list, size := []string{ignoresPadding, weight(" ")}, 0
		for _, text := range texts[len(keys):] {
			term := weight(text)
			if trimmed := strings.TrimRight(text, " "); trimmed != text {
				term = "IF(" + ignoresPadding + "," + weight(trimmed) + "," + term + ")"
			}
			list = append(list, term+" w")
			if size += len(term); size > maxSortKeyBytes || len(list) == maxSortKeys {
				break
			}
		}
		rows, err := r.queryMetadata(ctx, "SELECT "+strings.Join(list, ","))
		if errors.Is(err, ErrConnect) {
			return nil, err
		}
		if err != nil || len(rows) != 1 || len(rows[0]) != len(list) { // the error may quote row values
			return nil, fmt.Errorf("the source returned no sort keys for collation %s (error %d)", collation, mysqldial.ServerCode(err))
		}
		pads, space := rows[0][0] == "1", rows[0][1]
		for _, key := range rows[0][2:] {
			// Other characters can have the weight of a space.
			for trimmed := pads && space != ""; trimmed; {
				key, trimmed = strings.CutSuffix(key, space)
			}
			keys = append(keys, key)
		}
	}
	return keys, nil
}
