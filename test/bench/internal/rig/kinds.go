//go:build bench

package rig

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// Kind is a kind of row. Each table also has the columns id and email, which rules can name.
type Kind struct {
	Name, Title string

	// Scale is the relative size of its data sets. Long rows cost little per byte, so they need
	// more to outweigh the growth of the heap. MySQL is slow to write single rows.
	Scale float64

	columns        []column
	perTransaction int
	update         string // a SET clause, if the binlog has an update of each row instead of its insert
}

// column has a function that returns a random value in SQL.
type column struct {
	definition string
	value      func(*rand.Rand) string
}

// Kinds lists the kinds of rows. Only the columns whose names begin with optional_ hold NULL.
var Kinds = []Kind{
	{"mixed", "Eight mixed columns", 1, mixedColumns, 100, ""},
	{"single", "The same, one per transaction", 0.5, mixedColumns, 1, ""},
	{"updates", "The same, each updated", 1, mixedColumns, 100, "created_at = created_at + INTERVAL 1 HOUR"},
	{"json", "A JSON document", 2, []column{{"document JSON", document}}, 100, ""},
	{"utf8", "UTF-8 prose", 2, []column{{"body TEXT", prose(english, " ", 100, 400)}}, 100, ""},
	{"gbk", "Chinese in gbk", 2, []column{{"body TEXT CHARSET gbk", prose(chinese, "", 100, 500)}}, 100, ""},
	{"latin1", "Accented latin1", 2, []column{{"body TEXT CHARSET latin1", prose(accented, " ", 60, 300)}}, 100, ""},
	{"blob", "An 8 kB BLOB", 2, []column{{"content BLOB", blob}}, 20, ""},
	{"times", "16 times, decimals and doubles", 1, numbered(16, timeColumns), 100, ""},
	{"wide", "150 short columns", 1, numbered(148, shortColumns), 100, ""},
}

// KindNamed returns one of Kinds.
func KindNamed(name string) Kind {
	for _, k := range Kinds {
		if k.Name == name {
			return k
		}
	}
	panic("no kind of row is named " + name)
}

var mixedColumns = []column{
	{"customer_id INT", integer(5_000_000)},
	{"status ENUM('new','paid','packed','shipped','returned')", oneOf("new", "paid", "packed", "shipped", "returned")},
	{"total_price DECIMAL(12,2)", decimal(100_000, 2)},
	{"weight DOUBLE", double},
	{"created_at DATETIME(3)", moment("2006-01-02 15:04:05.000")},
	{"optional_note VARCHAR(400)", orNull(prose(english, " ", 3, 20))},
}

var timeColumns = []column{
	{"created_at_%d DATETIME(6)", moment("2006-01-02 15:04:05.000000")},
	{"amount_%d DECIMAL(12,2)", decimal(1_000_000, 2)},
	{"measured_%d DOUBLE", double},
	{"updated_at_%d TIMESTAMP", moment(time.DateTime)},
	{"due_on_%d DATE", moment(time.DateOnly)},
	{"rate_%d DECIMAL(20,8)", decimal(1000, 8)},
	{"optional_seen_at_%d DATETIME", orNull(moment(time.DateTime))},
	{"score_%d DOUBLE", decimal(1000, 3)},
}

var shortColumns = []column{
	{"item_count_%d INT", integer(100_000)},
	{"code_%d VARCHAR(16)", prose(english, "", 1, 1)},
	{"flag_%d TINYINT", integer(2)},
	{"optional_label_%d VARCHAR(8)", orNull(oneOf("a", "ok", "EUR", "north", "n/a"))},
	{"level_%d SMALLINT", integer(1000)},
}

var (
	english = strings.Fields(`the of and to in a is that for it with as was on be at by this had not are but from or have an they which
		parcel neighbor delivery morning customer ordered returned because quickly window although important question different
		yesterday, however, arrived. thanks. again.\n isn''t it’s "fragile" café — 42 2026`)
	accented = strings.Fields(`le la de et à un une où être été déjà très après français garçon élève fenêtre château hôtel naïve cœur
		der die und für über größer Straße Mädchen schön können año niño mañana también não ação coração pour dans avec livré. reçu, 12€`)
	chinese = strings.Fields(`的 了 在 是 我 有 和 就 不 人 都 一个 上 也 很 到 说 要 去 你 会 着 没有 看 好 自己 这 订单 已经 发货 客户 地址 北京 上海 深圳
		快递 包裹 明天 送达 谢谢 质量 非常 满意 退款 申请 仓库 库存 价格 优惠 活动 喆 堃 镕 ， ， ， 。 。 ！ 2026 iPhone A3`)
)

// numbered returns n columns, which repeat those of a pattern.
func numbered(n int, pattern []column) (columns []column) {
	for i := range n {
		c := pattern[i%len(pattern)]
		columns = append(columns, column{fmt.Sprintf(c.definition, i), c.value})
	}
	return columns
}

func integer(below int) func(*rand.Rand) string {
	return func(r *rand.Rand) string { return fmt.Sprint(r.IntN(below)) }
}

func decimal(below float64, scale int) func(*rand.Rand) string {
	return func(r *rand.Rand) string { return fmt.Sprintf("%.*f", scale, (r.Float64()-0.1)*below) }
}

func double(r *rand.Rand) string { return fmt.Sprintf("%e", r.NormFloat64()*1000) + " / 7" }

func moment(layout string) func(*rand.Rand) string {
	return func(r *rand.Rand) string {
		return "'" + time.Unix(1_500_000_000+r.Int64N(300_000_000), r.Int64N(1e9)).UTC().Format(layout) + "'"
	}
}

func oneOf(values ...string) func(*rand.Rand) string { return prose(values, "", 1, 1) }

func orNull(value func(*rand.Rand) string) func(*rand.Rand) string {
	return func(r *rand.Rand) string {
		if r.IntN(8) == 0 {
			return "NULL"
		}
		return value(r)
	}
}

func prose(words []string, space string, least, most int) func(*rand.Rand) string {
	return func(r *rand.Rand) string {
		text := make([]string, least+r.IntN(most-least+1))
		for i := range text {
			text[i] = words[r.IntN(len(words))]
		}
		return "'" + strings.Join(text, space) + "'"
	}
}

func blob(r *rand.Rand) string {
	content := make([]byte, 8192)
	for i := range content {
		content[i] = byte(r.Uint32())
	}
	return "x'" + hex.EncodeToString(content) + "'"
}

func document(r *rand.Rand) string {
	var items []string
	for range 1 + r.IntN(8) {
		items = append(items, fmt.Sprintf("JSON_OBJECT('sku', 'SKU-%d', 'name', %s, 'quantity', %d, 'price', %.2fe0, 'gift', %t)",
			r.IntN(1e8), prose(english, " ", 2, 6)(r), 1+r.IntN(9), r.Float64()*200, r.IntN(4) == 0))
	}
	return fmt.Sprintf("JSON_OBJECT('order', %d, 'placed', %s, 'coupon', NULL, 'address', JSON_OBJECT('street', %s, 'zip', '%05d'), 'items', JSON_ARRAY(%s))",
		r.Int64N(1e12), moment(time.RFC3339)(r), prose(accented, " ", 2, 4)(r), r.IntN(1e5), strings.Join(items, ", "))
}

// kindSeedBytes of SQL give the distinct rows, which are then repeated with new keys.
const kindSeedBytes = 2 << 20

// Workload inserts rows of this kind into bench.orders. Its size counts kilobytes of binlog,
// instead of rows. The size 0 gives one row.
func (k Kind) Workload() Workload {
	create := func(db DB, kilobytes int) {
		definitions, names := "email VARCHAR(60) NOT NULL", "email"
		for _, c := range k.columns {
			name, _, _ := strings.Cut(c.definition, " ")
			definitions += ", " + c.definition
			if !strings.HasPrefix(name, "optional_") {
				definitions += " NOT NULL"
			}
			names += ", " + name
		}
		db.Exec("CREATE TABLE seed.orders (id BIGINT PRIMARY KEY, %s)", definitions)
		db.Exec("CREATE TABLE bench.orders LIKE seed.orders")
		seeds := k.insertSeeds(db, min(kindSeedBytes, kilobytes*1000))
		db.Exec(`CREATE PROCEDURE seed.fill(n INT, last INT) WHILE n < last DO
			INSERT INTO bench.orders SELECT id + n - n MOD %[1]d, %[2]s FROM seed.orders WHERE id > n MOD %[1]d AND id <= n MOD %[1]d + LEAST(%[3]d, last - n);
			SET n = n + ROW_COUNT(); END WHILE`, seeds, names, k.perTransaction)
	}
	write := func(db DB, kilobytes int) (rows, remaining int) {
		for start := db.binlogBytes(); rows == 0 || db.binlogBytes()-start < kilobytes*1000; {
			step := max(1, min(rows, 500))
			k.writeRows(db, rows, rows+step)
			rows += step
		}
		return rows, rows
	}
	return Workload{name: "kind_" + k.Name, create: create, write: write, light: true}
}

// writeRows writes the rows whose keys are after the first one, up to the last.
func (k Kind) writeRows(db DB, after, last int) {
	if k.update == "" {
		db.Exec("CALL seed.fill(%d, %d)", after, last)
		return
	}
	db.Exec("SET sql_log_bin = 0")
	db.Exec("CALL seed.fill(%d, %d)", after, last)
	db.Exec("SET sql_log_bin = 1")
	for id := after; id < last; id += k.perTransaction {
		db.Exec("UPDATE bench.orders SET %s WHERE id > %d AND id <= %d", k.update, id, id+k.perTransaction)
	}
}

// insertSeeds fills seed.orders with a statement of about the given size, and returns the number of rows.
func (k Kind) insertSeeds(db DB, bytes int) int {
	r := rand.New(rand.NewPCG(1, 1))
	var rows []string
	for size := 0; size <= bytes; {
		values := []string{fmt.Sprint(len(rows) + 1), fmt.Sprintf("'user%d@example.com'", r.IntN(1e7))}
		for _, c := range k.columns {
			values = append(values, c.value(r))
		}
		row := "(" + strings.Join(values, ", ") + ")"
		rows = append(rows, row)
		size += len(row)
	}
	return db.Exec("INSERT INTO seed.orders VALUES %s", strings.Join(rows, ", "))
}
