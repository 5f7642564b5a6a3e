package migrate

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// translateTables combines the database and table lists. A table must pass both.
func (d *debezium) translateTables() {
	databases := product(d.includeList(d.takeList("tables", "database.include.list", "database.whitelist"), 1), ".", []string{"*"})
	include := d.takeList("tables", "table.include.list", "table.whitelist")
	databaseRanges := d.tableRanges(databases)
	for _, table := range d.includeList(include, 2) {
		if !d.spend(stepsPerMatch * len(databases)) {
			break
		}
		schema, name, _ := strings.Cut(table, ".")
		a := tableRange(schema + ".*")
		for i, b := range databaseRanges {
			switch {
			case a.Within(b):
				d.captured = append(d.captured, table)
			case b.Within(a):
				d.spend(stepsPerPattern)
				d.captured = append(d.captured, strings.TrimSuffix(databases[i], "*")+name)
			case a.Meets(b):
				include.reject(table + " partly overlaps the database list; name the databases in only one list")
			}
		}
	}
	if d.captured = unique(d.captured); len(d.captured) == 0 && len(databases) > 0 {
		include.reject("matches no table of the included databases")
	}
	excluded := product(d.patternList(d.takeList("tables", "database.exclude.list", "database.blacklist"), 1), ".", []string{"*"})
	excluded = append(excluded, d.patternList(d.takeList("tables", "table.exclude.list", "table.blacklist"), 2)...)
	d.destination.set("tables", anyCase(slices.Concat(d.captured, exclusions(excluded))))
}

func (d *debezium) translateStart() (err error) {
	start := "latest"
	mode := d.take("start", "snapshot.mode")
	if strings.EqualFold(mode.value, "initial_only") {
		mode.reject("binlogmq continues with the binlog after a snapshot; if that is acceptable, pass --set snapshot.mode=initial")
	}
	switch mode.choice("initial", "when_needed", "no_data", "schema_only", "recovery", "schema_only_recovery", "never") {
	case "initial":
		start = "snapshot"
	case "when_needed":
		start = "snapshot"
		d.destination.set("on_lost_position", "snapshot")
	case "never":
		start = "earliest"
	}
	if d.in.Offsets == nil {
		d.warn("start is %s, as for a new connector; pass --offsets to resume where Debezium stopped", start)
	} else if start, err = d.savedPosition(decodeText(d.in.Offsets.Data)); err != nil {
		return fmt.Errorf("%s: %w", d.in.Offsets.Name, err)
	}
	d.destination.set("start", start)
	d.snapshots = start == "snapshot"
	if o := d.take("snapshot.tables", "snapshot.include.collection.list"); o.value != "" {
		d.destination.child("snapshot").set("tables", anyCase(d.includeList(o, 2)))
	}
	const overrides = "snapshot.select.statement.overrides"
	for _, table := range d.take("snapshot.where", overrides).list(",") {
		o := d.take("snapshot.where", overrides+"."+table)
		m := simpleSelect.FindStringSubmatch(o.value)
		if m == nil || limitClause.MatchString(o.value) || !strings.HasSuffix("."+table, "."+strings.ReplaceAll(m[1], "`", "")) {
			o.reject("only SELECT * FROM the table, with WHERE and ORDER BY, is supported")
		} else if m[2] != "" {
			d.destination.child("snapshot").child("where").set(table, m[2])
		}
	}
	return nil
}

var (
	simpleSelect = regexp.MustCompile(`(?is)^select\s+\*\s+from\s+([^\s;]+)(?:\s+where\s+(.+?))?(?:\s+order\s+by\s[^()']+)?\s*;?$`)
	limitClause  = regexp.MustCompile(`(?i)\slimit\s+\d`)
	lengthOption = regexp.MustCompile(`^column\.(mask\.with|truncate\.to)\.(\d{1,9})\.chars$`)
	hashOption   = regexp.MustCompile(`(?i)^column\.mask\.hash\.(v2\.)?(md5|sha-(?:1|224|256|384|512))\.with\.salt\.(.+)$`)
)

func (d *debezium) translateColumns() {
	include := d.takeList("columns.include", "column.include.list", "column.whitelist")
	tables := d.addColumnRules(include, func(rule *section, columns []string) { rule.set("include", columns) })
	if include.value != "" && !d.covers(tables, d.captured) {
		include.reject("Debezium publishes empty rows for captured tables that are not in this list; remove those with table.include.list")
	}
	d.addColumnRules(d.takeList("columns.exclude", "column.exclude.list", "column.blacklist"), func(rule *section, columns []string) { rule.set("exclude", columns) })
	var salts []string
	changed := map[string]bool{}
	for _, o := range d.pending("column.mask.* column.truncate.*") {
		d.take("columns", o.key)
		for _, column := range d.patternList(o, 3) {
			if changed[strings.ToLower(column)] {
				o.reject(column + " has two rules, of which Debezium applies only one; remove the other")
			}
			changed[strings.ToLower(column)] = true
		}
		if m := lengthOption.FindStringSubmatch(o.key); m != nil {
			length, _ := strconv.Atoi(m[2]) // at most nine digits
			d.addLengthRules(o, m[1] == "mask.with", length)
		} else if m := hashOption.FindStringSubmatch(o.key); m != nil {
			salts = lists.AppendNew(salts, m[3])
			d.addHashRules(o, m[1] != "", strings.ToLower(m[2]), slices.Index(salts, m[3]))
		} else {
			o.reject("unknown mask or hash algorithm")
		}
	}
}

func (d *debezium) addLengthRules(o *option, mask bool, length int) {
	d.addColumnRules(o, func(rule *section, columns []string) {
		if mask {
			rule.set("mask", columns).set("mask_length", length)
			return
		}
		for _, column := range columns {
			rule.child("truncate").set(column, length)
		}
		rule.set("truncate_utf16", true)
	})
}

func (d *debezium) addHashRules(o *option, v2 bool, algorithm string, saltIndex int) {
	name, format := "HASH_SALT", "debezium"
	if saltIndex > 0 {
		name += "_" + strconv.Itoa(saltIndex+1)
	}
	if v2 {
		format += "_v2"
	}
	d.addColumnRules(o, func(rule *section, columns []string) {
		rule.set("hash", columns).set("hash_format", format).set("hash_algorithm", algorithm).
			set("hash_secret", d.variable(name, "the salt of the option for "+o.value, "salt"))
	})
}

// addColumnRules adds one rule for each table pattern of a column list, and returns the patterns.
func (d *debezium) addColumnRules(o *option, fill func(rule *section, columns []string)) (tables []string) {
	columns := map[string][]string{}
	for _, pattern := range d.patternList(o, 3) {
		table, column, _ := strings.CutLast(pattern, ".")
		tables, columns[table] = append(tables, table), append(columns[table], column)
	}
	tables = unique(tables)
	for _, table := range tables {
		rule := d.sink.add("columns").set("table", tablefilter.IgnoreCase(table))
		fill(rule, columns[table])
		// A key that Connect copied from the masked value must not reveal the original.
		rule.set("if_exists", true).set("clear_key", !d.keyFromValue)
	}
	return tables
}

func (d *debezium) translateKeyColumns() {
	o := d.take("key_columns", "message.key.columns")
	for _, entry := range o.list(";") {
		tables, list, _ := strings.Cut(entry, ":")
		columns := splitAny(list, ",")
		if len(columns) == 0 || strings.ContainsAny(list, `*+?([\|`) {
			o.reject("expected TABLE:COLUMN,COLUMN with plain column names")
		}
		for _, table := range d.patterns(o, strings.TrimSpace(tables), 2) {
			d.sink.add("key_columns").set("table", tablefilter.IgnoreCase(table)).set("columns", columns)
		}
	}
}
