//go:build integration

package consumers

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// A sourceTable is the table or view that a table of the copy must equal.
type sourceTable struct {
	schema, name string
	types        map[string]string // DATA_TYPE by column
}

func quoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// sourceTables returns the current tables by their names in the copy.
func (m *mirror) sourceTables() map[string]sourceTable {
	all := map[string]sourceTable{}
	rows := m.db.Query(`SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, DATA_TYPE FROM information_schema.COLUMNS
		WHERE TABLE_SCHEMA IN (?, ?) ORDER BY TABLE_NAME LIKE 'expected%'`, m.schema, m.secondSchema)
	for _, r := range rows {
		name := strings.TrimPrefix(r[1], "expected_")
		if slices.Contains(leftOut[m.target], name) || strings.HasPrefix(name, "shard_") {
			continue
		}
		if m.secondSchema != "" {
			name = r[0] + "_" + name
		}
		if all[name].name != r[1] {
			all[name] = sourceTable{r[0], r[1], map[string]string{}}
		}
		all[name].types[r[2]] = r[3]
	}
	return all
}

// selection lists the columns. expressions has a format for each type that needs one.
func (s sourceTable) selection(quote func(string) string, expressions map[string]string) string {
	var list []string
	for _, column := range slices.Sorted(maps.Keys(s.types)) {
		entry := quote(column)
		if format := expressions[s.types[column]]; format != "" {
			entry = fmt.Sprintf(format+" AS %[1]s", entry)
		}
		list = append(list, entry)
	}
	return strings.Join(list, ", ")
}

// selectSources returns what the copy must hold: SELECT, apart from the edges, which it also returns.
func (m *mirror) selectSources(sources map[string]sourceTable) (want results, met []edge) {
	geometry := "CONCAT_WS(' ', NULLIF(ST_SRID(%[1]s), 0), ST_AsText(%[1]s, 'axis-order=long-lat'))"
	geometry = "NULLIF(" + geometry + ", '')"
	_, onPulsar := m.broker.(pulsarBroker)
	if m.target == "postgres" && !onPulsar || m.target == "mysql" {
		geometry = "HEX(%s)"
	}
	expressions := map[string]string{
		"binary": "HEX(%s)", "varbinary": "HEX(%s)", "blob": "HEX(%s)", "bit": "%s + 0", "float": "CAST(%s AS DOUBLE)",
		"vector": "VEC_ToText(%s)", "point": geometry, "geometry": geometry,
	}
	queries := map[string]string{}
	for name, s := range sources {
		queries[name] = fmt.Sprintf("SELECT %s FROM %s.%s", s.selection(quoteName, expressions), s.schema, quoteName(s.name))
	}
	want = normalize(selectAll(m.db, queries), sources)
	target := m.target
	if onPulsar {
		target = "pulsar"
	}
	for _, e := range edges {
		table, column, _ := strings.Cut(e.column, ".")
		for name, s := range sources {
			if s.name != table || s.types[column] == "" || !strings.Contains(e.targets, target) {
				continue
			}
			for _, r := range want[name] {
				if r[column] == e.source {
					r[column] = e.copy
					met = append(met, e)
				}
			}
		}
	}
	return want, met
}

// normalize keeps the sources' columns, and gives each value one notation.
func normalize(all results, sources map[string]sourceTable) results {
	for name, s := range sources {
		for i, r := range all[name] {
			all[name][i] = row{}
			for column, dataType := range s.types {
				if r[column] != nil {
					all[name][i][column] = normalizeValue(fmt.Sprint(r[column]), dataType)
				}
			}
		}
	}
	return all
}

func normalizeValue(text, dataType string) string {
	switch dataType {
	case "tinyint", "int", "bit", "year", "decimal":
		if n, ok := new(big.Rat).SetString(strings.NewReplacer("true", "1", "false", "0").Replace(text)); ok {
			return n.RatString()
		}
	case "float", "double":
		if n, err := strconv.ParseFloat(text, map[string]int{"float": 32, "double": 64}[dataType]); err == nil {
			return fmt.Sprint(n)
		}
	case "date": // a copy keeps the type of a former DATETIME
		return strings.TrimSuffix(normalizeValue(text, "datetime"), " 00:00:00")
	case "time", "datetime", "timestamp":
		text = strings.NewReplacer("T", " ", "Z", "", "+00", "").Replace(text)
		if strings.Count(text, ":") == 1 { // Java omits zero seconds
			return text + ":00"
		}
		if strings.Contains(text, ".") {
			return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
		}
	case "point", "geometry":
		return strings.NewReplacer(" (", "(", ", ", ",").Replace(text)
	case "vector":
		return strings.ReplaceAll(strings.Trim(text, "[]"), " ", ",")
	}
	return text
}
