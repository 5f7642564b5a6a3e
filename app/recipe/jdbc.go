package recipe

import (
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

const (
	keyColumnLength  = 255 // of text and bytes, as the JDBC sink creates them in MySQL
	maxMySQLKeyBytes = 3072
	maxMySQLRowBytes = 8100 // half of an InnoDB page, less the row's header
)

// unusableColumn matches the names that the JDBC sink fails to escape, or takes for quoted already.
var unusableColumn = map[Target]*regexp.Regexp{
	Postgres: regexp.MustCompile("[\"\\\\]|^[`[].*[]`]$"),
	MySQL:    regexp.MustCompile("[`\\\\{}?:]|^[\"[].*[]\"]$"),
}

func (w *writer) checkForJDBC(t *table) error {
	for _, c := range t.Columns {
		if w.Sink.Debezium.FieldNames == "none" && unusableColumn[w.Target].MatchString(c.Name) {
			return errcode.Errorf("the connector cannot quote column %q", c.Name).WithFix("set debezium.field.name.adjustment.mode: avro, or exclude the column")
		}
		if w.Target == Postgres && len(c.Name) > maxNameBytes {
			return errcode.Errorf("the name of column %q is too long for PostgreSQL", c.Name).WithFix("rename or exclude the column")
		}
	}
	keyBytes := 0
	for _, c := range t.Key {
		keyBytes += mysqlKeyBytes(c)
	}
	if w.Target == MySQL && keyBytes > maxMySQLKeyBytes {
		return errcode.New("the connector would create a key that is too long for MySQL").
			WithFix("choose key_columns with at most two text columns, " +
				"or create the table yourself and add its topic to the connector")
	}
	if w.Target == MySQL && w.Sync && mysqlRowBytes(t) > maxMySQLRowBytes { // its CREATE TABLE would end the script
		return errcode.New("the copy's rows would be too large for MySQL").WithFix("exclude some text columns, or create and alter the table yourself")
	}
	return nil
}

// mysqlRowBytes returns an upper bound for the part of a row that InnoDB keeps in its page.
func mysqlRowBytes(t *table) int {
	const offPageBytes = 41
	total := len(t.Columns) / 8 // the flags for NULL
	for _, c := range t.Columns {
		longValue := strings.HasPrefix(c.Type, "long") && !c.inKey
		if longValue || c.Type == "json" {
			total += offPageBytes
		} else {
			total += mysqlKeyBytes(c)
		}
	}
	return total
}

// mysqlKeyBytes returns an upper bound for a column's part of the copy's key.
func mysqlKeyBytes(c *column) int {
	switch {
	case c.Type == "longtext":
		return 4 * keyColumnLength
	case c.Type == "longblob":
		return keyColumnLength
	case strings.HasPrefix(c.Type, "decimal"):
		return 18
	}
	return 8
}

// warnAboutKey names the values with which a key column fails in Flink or a database.
func (w *writer) warnAboutKey(c *column) {
	rank := len(Limits) + 1 // keys rarely have such values
	if c.Nullable {
		w.warnings.addRisk(rank, "NULL in these key columns stops the consumer", c)
	}
	temporal := c.sourceType == "TIME(n)" || slices.Contains(dateTypes, c.sourceType)
	if w.onPulsar() && slices.Contains(dateTypes, c.sourceType) {
		w.warnings.addRisk(rank, "a zero or invalid date in these key columns stalls the sink", c)
	}
	if w.Target.usesJDBC() && !w.onPulsar() && temporal {
		w.warnings.addRisk(rank, "an invalid date or a time outside one day in these key columns stops the sink", c)
	}
	if c.Type == "longtext" && !w.Sync {
		w.warnings.addRisk(1, "create the copy's database with COLLATE utf8mb4_0900_bin, or keys that differ only in case or accents become one row", c)
	}
	unbounded := c.source.Class == event.ClassText || c.source.Class == event.ClassBlob
	if w.Target == MySQL && (unbounded || sqlvalue.Argument(c.source.SQLType, 0, 0) > keyColumnLength) {
		w.warnings.addRisk(rank, "a key value longer than 255 stops the connector until you widen the copy's column", c)
	}
}

// TopicPattern matches the topics. With a list, the consumer could create those of empty tables.
func (w *writer) TopicPattern() string {
	var topics []string
	for _, t := range w.Tables {
		topics = append(topics, regexp.QuoteMeta(t.Topic))
	}
	return strings.Join(topics, "|")
}

// router is a RegexRouter that turns topics into the names of their tables, by replacing a prefix.
type router struct {
	topicPrefix, namePrefix string
	endings                 []string
}

// Routers usually returns one router for each database.
func (w *writer) Routers() (routers []*router) {
	for _, t := range w.Tables {
		ending := t.sources[0].Table
		if !strings.HasSuffix(t.Topic, ending) || !strings.HasSuffix(t.Name, ending) {
			ending = ""
		}
		own := &router{topicPrefix: strings.TrimSuffix(t.Topic, ending), namePrefix: strings.TrimSuffix(t.Name, ending)}
		i := slices.IndexFunc(routers, func(r *router) bool { return r.topicPrefix == own.topicPrefix && r.namePrefix == own.namePrefix })
		if i < 0 {
			i = len(routers)
			routers = append(routers, own)
		}
		routers[i].endings = append(routers[i].endings, regexp.QuoteMeta(ending))
	}
	return routers
}

// Pattern is anchored, or the router would replace only "order" in "order_items".
func (r *router) Pattern() string {
	return regexp.QuoteMeta(r.topicPrefix) + "(" + strings.Join(r.endings, "|") + ")$"
}

// Replacement quotes the name, so that it can have spaces, and no later router matches it.
func (r *router) Replacement() string {
	return `"` + strings.ReplaceAll(r.namePrefix, "$", `\$`) + `$1"`
}
