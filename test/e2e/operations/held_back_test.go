//go:build integration

package operations

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/client"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// releaseWithoutInheritance is the last one whose exclusions and filters followed no copy.
const releaseWithoutInheritance = "c59c06bf"

// shop has an excluded table, a filtered one and an ordinary one. Only hidden rows have the secret.
type shop struct {
	t        *testing.T
	db       *testenv.Server
	database string
	dir      string

	tables, more, sink string // of the configuration
}

func newShop(t *testing.T, kind string) *shop {
	db := testenv.MySQL(t, kind)
	s := &shop{t: t, db: db, database: db.Database(), dir: t.TempDir()}
	s.tables = `"$DB.*", "!$DB.cards", "!$DB.tmp_*"`
	s.sink = `filters: [{table: $DB.orders, where: "tenant == 1"}]`
	s.exec("CREATE TABLE $DB.cards (id INT PRIMARY KEY, pan VARCHAR(30))", "INSERT INTO $DB.cards VALUES (1, '"+secret+"')",
		"CREATE TABLE $DB.orders (id INT PRIMARY KEY, tenant INT, note VARCHAR(30))", "INSERT INTO $DB.orders VALUES (1, 1, 'ours'), (2, 2, '"+secret+"')",
		"CREATE TABLE $DB.items (id INT PRIMARY KEY, sku VARCHAR(30))")
	return s
}

func (s *shop) expand(text string) string { return strings.ReplaceAll(text, "$DB", s.database) }

func (s *shop) exec(statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		s.db.Exec(s.expand(statement))
	}
}

func (s *shop) text() string {
	return s.expand(fmt.Sprintf(`
meta: {file: {directory: %q}, save_interval: 100ms}
destinations:
  - name: $DB
    source: {address: %q, user: %q, password: %q}
    tables: [%s]
    %s
    sinks:
      - name: out
        codec: maxwell
        file: {path: %q, sync: false}
        %s
`, filepath.Join(s.dir, "state"), s.db.Addr, s.db.ReplUser, s.db.ReplPassword, s.tables, s.more, filepath.Join(s.dir, "lines"), s.sink))
}

func (s *shop) start(o process.Options) *process.Child {
	p := process.StartWith(s.t, s.text(), o)
	p.AwaitReady()
	return p
}

// rows returns the data of a table's messages so far.
func (s *shop) rows(table string) (all []string) {
	data, _ := os.ReadFile(filepath.Join(s.dir, "lines"))
	for _, m := range regexp.MustCompile(`"table":"`+table+`".*"data":(\{[^}]*\})`).FindAllStringSubmatch(string(data), -1) {
		all = append(all, m[1])
	}
	return all
}

func (s *shop) expectRows(table string, want ...string) {
	s.t.Helper()
	if got := s.rows(table); !slices.Equal(got, want) {
		s.t.Errorf("%s has the rows %q instead of %q", table, got, want)
	}
}

func (s *shop) awaitRow(p *process.Child, table, data string) {
	s.t.Helper()
	p.Await("a row of "+table, patience, func(*admin.Report) bool { return slices.Contains(s.rows(table), data) })
}

// heldBack waits until the sink's drift records are those of these tables, and returns their texts.
func (s *shop) heldBack(p *process.Child, tables ...string) (text string) {
	s.t.Helper()
	p.Await(fmt.Sprint("the records of ", tables), patience, func(r *admin.Report) bool {
		var found []string
		text = ""
		for _, d := range r.Destinations[0].Sinks[0].Notes().Drift {
			if d.Cause == "held_back" {
				found = append(found, strings.TrimPrefix(d.Table, s.database+"."))
				text += d.Detail + "; " + d.Fix + "\n"
			}
		}
		slices.Sort(found)
		return slices.Equal(found, tables)
	})
	return text
}

// run runs a command with the file of a running process, or for nil with the current settings.
func (s *shop) run(p *process.Child, code int, line string) string {
	s.t.Helper()
	file := writeFile(s.t, s.text())
	if p != nil {
		file = p.ConfigFile()
	}
	return process.Command(s.t, append(strings.Fields(s.expand(line)), "-c", file)...).Expect(code)
}

const ourOrder = `{"id":1,"tenant":1,"note":"ours"}`

// I16: migrations and backups publish nothing that an exclusion or a filter hides.
func TestExclusionsAndFiltersFollowCopies(t *testing.T) {
	t.Parallel()
	for _, name := range testenv.ByTier([]string{"mysql57"}, []string{"mysql84", "mysql84 log", "mysql57", "mariadb"}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kind, fromLog := strings.CutSuffix(name, " log")
			s := newShop(t, kind)
			if fromLog {
				s.more = "schema: log"
			}
			p := s.start(process.Options{})
			s.exec("CREATE TABLE $DB._cards_gho LIKE $DB.cards", "INSERT INTO $DB._cards_gho SELECT * FROM $DB.cards")
			p.CatchUp(s.db, patience)
			s.heldBack(p) // a work table is left out anyway, so it needs no person
			s.exec("RENAME TABLE $DB.cards TO $DB._cards_del, $DB._cards_gho TO $DB.cards", "DROP TABLE $DB._cards_del",
				"CREATE TABLE $DB.cards_bak AS SELECT * FROM $DB.cards",
				"CREATE TABLE $DB.archive LIKE $DB.orders", "INSERT INTO $DB.archive SELECT * FROM $DB.orders",
				"CREATE TABLE $DB.notes LIKE $DB.orders", "ALTER TABLE $DB.notes DROP tenant", "INSERT INTO $DB.notes SELECT id, note FROM $DB.orders",
				"CREATE TABLE $DB.tmp_items (id INT PRIMARY KEY, sku TEXT)", "DROP TABLE $DB.items", "RENAME TABLE $DB.tmp_items TO $DB.items",
				"INSERT INTO $DB.items VALUES (1, 'a')")
			s.awaitRow(p, "items", `{"id":1,"sku":"a"}`)
			held := []string{"cards_bak", "notes"}
			holds(t, "the records", s.heldBack(p, held...), s.expand("excluded table $DB.cards"), s.expand(`"!$DB.cards_bak"`), s.expand(`or "$DB.cards_bak"`))

			p.Kill()
			s.exec("UPDATE $DB.cards_bak SET id = 2", "RENAME TABLE $DB.cards_bak TO $DB.vault", "UPDATE $DB.vault SET id = 3")
			if out := s.run(nil, 0, "preview"); strings.Contains(out, secret) {
				t.Errorf("preview leaked:\n%s", out)
			}
			holds(t, "check", s.run(nil, 0, "check"), s.expand("table $DB.vault is held back"))
			p = s.start(process.Options{})
			s.heldBack(p, append(held[1:], "vault")...)
			s.run(p, 0, "snapshot start --wait")
			p.CatchUp(s.db, patience)
			if data, _ := os.ReadFile(filepath.Join(s.dir, "lines")); strings.Contains(string(data), secret) || !slices.Contains(s.rows("archive"), ourOrder) {
				t.Fatalf("the sink has published:\n%s", data)
			}

			t.Log("the printed lines release the tables")
			s.tables += `, "$DB.vault"`
			s.sink = `filters: [{table: $DB.orders, where: "tenant == 1"}, {table: $DB.notes, inherit: false}]`
			p.WriteConfig(s.text())
			s.run(p, 0, "reload")
			s.awaitRow(p, "notes", `{"id":1,"note":"ours"}`)
			s.exec("INSERT INTO $DB.notes VALUES (3, 'new')")
			s.awaitRow(p, "vault", `{"id":3,"pan":"`+secret+`"}`)
			s.awaitRow(p, "notes", `{"id":3,"note":"new"}`)
			s.heldBack(p)
			p.Stop()
		})
	}
}

// I16: a backup counts whatever its name, engine and columns, although some servers log it like a plain CREATE TABLE.
func TestBackupsUnderAnyName(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"mysql", "mysql57"} {
		s := newShop(t, kind)
		p := s.start(process.Options{})
		s.exec("CREATE TABLE $DB.a AS SELECT * FROM $DB.cards", "CREATE TABLE $DB.b ENGINE=MyISAM AS SELECT pan FROM $DB.cards",
			"CREATE TABLE $DB.c AS SELECT id, tenant, 7 AS day FROM $DB.orders",
			"CREATE TABLE $DB.twin (id INT PRIMARY KEY, pan VARCHAR(30))", "INSERT INTO $DB.twin VALUES (1, 'clear')")
		s.awaitRow(p, "twin", `{"id":1,"pan":"clear"}`)
		s.heldBack(p, "a", "b")
		s.expectRows("a")
		s.expectRows("b")
		s.expectRows("c", `{"id":1,"tenant":1,"day":7}`)
		p.Stop()
	}
}

// A new exclusion must not silence a topic that consumers rely on.
func TestNewExclusionStopsAtAPublishedCopy(t *testing.T) {
	t.Parallel()
	s := newShop(t, "mysql84")
	excluding := s.tables
	s.tables = `"$DB.*"`
	p := s.start(process.Options{})
	s.exec("CREATE TABLE $DB.vault LIKE $DB.cards", "INSERT INTO $DB.vault VALUES (1, 'old')")
	s.awaitRow(p, "vault", `{"id":1,"pan":"old"}`)

	s.tables = excluding
	lines := []string{"SINK_RULE_ESCAPED", s.expand(`"!$DB.vault"`)}
	p.WriteConfig(s.text())
	holds(t, "reload", s.run(p, 1, "reload"), lines...)
	p.Stop()
	holds(t, "check", s.run(nil, 1, "check"), lines...)
	holds(t, "the log", strings.ReplaceAll(s.run(nil, 1, "run"), `\"`, `"`), lines...)
}

// Neither may an upgrade.
func TestPublishedCopyStopsItsSink(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	_, earlier := testenv.Release(t, releaseWithoutInheritance)
	s := newShop(t, "mysql84")
	p := s.start(process.Options{Binary: earlier})
	s.exec("CREATE TABLE $DB.vault LIKE $DB.cards", "INSERT INTO $DB.vault VALUES (1, 'old')",
		"CREATE TABLE $DB.archive LIKE $DB.orders", "INSERT INTO $DB.archive VALUES (7, 2, 'old')",
		"CREATE TABLE $DB._cards_gho LIKE $DB.cards", "INSERT INTO $DB._cards_gho VALUES (1, 'old')", "DROP TABLE $DB._cards_gho",
		"CREATE TABLE $DB.unused LIKE $DB.cards",
		"CREATE TABLE $DB.tmp_items LIKE $DB.items", "RENAME TABLE $DB.items TO $DB.tmp_old, $DB.tmp_items TO $DB.items", "INSERT INTO $DB.items VALUES (1, 'a')")
	p.CatchUp(s.db, patience)
	p.Kill()
	s.exec("INSERT INTO $DB.vault VALUES (2, '"+secret+"')", "INSERT INTO $DB.archive VALUES (8, 2, 'kept')",
		"CREATE TABLE $DB.later LIKE $DB.cards", "INSERT INTO $DB.later SELECT * FROM $DB.cards", "INSERT INTO $DB.items VALUES (2, 'b')")

	lines := []string{"SINK_RULE_ESCAPED", s.expand(`"!$DB.vault"`), s.expand(`{table: "$DB.archive", inherit: false}`)}
	holds(t, "check", s.run(nil, 1, "check"), lines...)
	out := s.run(nil, 1, "run")
	holds(t, "the log", strings.ReplaceAll(out, `\"`, `"`), lines...)
	if named := regexp.MustCompile(`published table \w+\.(unused|items|_cards_gho)`).FindString(out); named != "" {
		t.Errorf("a needless stop: %s", named)
	}

	s.tables += `, "!$DB.vault"`
	s.sink = `filters: [{table: $DB.orders, where: "tenant == 1"}, {table: $DB.archive, inherit: false}]`
	p = s.start(process.Options{})
	s.awaitRow(p, "items", `{"id":2,"sku":"b"}`)
	s.awaitRow(p, "archive", `{"id":8,"tenant":2,"note":"kept"}`)
	s.heldBack(p, "later", "unused")
	s.expectRows("later")
	s.expectRows("archive", `{"id":7,"tenant":2,"note":"old"}`, `{"id":8,"tenant":2,"note":"kept"}`) // its release needs no snapshot
	if slices.ContainsFunc(s.rows("vault"), func(row string) bool { return strings.Contains(row, secret) }) {
		t.Error("the replay has published a newly excluded row")
	}

	t.Log("reload refuses an exclusion that would hold back a published copy")
	s.tables += `, "!$DB.orders"`
	p.WriteConfig(s.text())
	holds(t, "reload", s.run(p, 1, "reload"), "SINK_RULE_ESCAPED", s.expand(`"!$DB.archive"`))
	p.Stop()
}

// The replay after the upgrade follows the saved settings, but publishes no copy that is newer than the crash.
func TestUpgradeHoldsBackCopiesInTheBacklog(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	_, earlier := testenv.Release(t, releaseWithoutInheritance)
	s := newShop(t, "mysql84")
	p := s.start(process.Options{Binary: earlier})
	s.exec("INSERT INTO $DB.items VALUES (1, 'a')")
	s.awaitRow(p, "items", `{"id":1,"sku":"a"}`)
	p.Kill()
	s.exec("CREATE TABLE $DB.vault LIKE $DB.cards", "INSERT INTO $DB.vault SELECT * FROM $DB.cards",
		"CREATE TABLE $DB.archive LIKE $DB.orders", "INSERT INTO $DB.archive SELECT * FROM $DB.orders", "INSERT INTO $DB.items VALUES (2, 'b')")
	p = s.start(process.Options{})
	s.awaitRow(p, "items", `{"id":2,"sku":"b"}`)
	s.heldBack(p, "vault")
	s.expectRows("vault")
	s.expectRows("archive", ourOrder)
	p.Stop()
}

// I16: subscribers get no copy of a table that their destination excludes.
func TestClientsGetNoCopies(t *testing.T) {
	t.Parallel()
	s := newShop(t, "mysql84")
	address := process.FreeAddress(t)
	p := process.Start(t, fmt.Sprintf("canal: {listen: %q}\n%s", address, s.text()))
	p.AwaitReady()
	canal, err := client.NewTCP(client.TCPOptions{Address: address, Destination: s.database})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(canal.Connect(t.Context()), canal.Subscribe(t.Context(), "")); err != nil {
		t.Fatal(err)
	}
	defer canal.Disconnect(t.Context())
	s.exec("CREATE TABLE $DB.vault LIKE $DB.cards", "INSERT INTO $DB.vault SELECT * FROM $DB.cards")
	s.run(p, 0, "snapshot start --wait --tables $DB.vault,$DB.items")
	s.exec("INSERT INTO $DB.items VALUES (1, 'last')")
	var got string
	p.Await("the last row", patience, func(*admin.Report) bool {
		batch, err := canal.Get(t.Context(), 1000, client.NoWait)
		if err != nil {
			t.Fatal(err)
		}
		for _, entry := range batch.Entries {
			got += string(entry)
		}
		return strings.Contains(got, "last")
	})
	if strings.Contains(got, secret) {
		t.Errorf("the client got %q", got)
	}
	p.Stop()
}

// I16: an archive that is filled by INSERT ... SELECT keeps the masks, and so does a backup that the server logs like one.
func TestTableWithTheSameColumnsKeepsItsMasks(t *testing.T) {
	t.Parallel()
	s := newShop(t, "mysql57")
	s.exec("CREATE TABLE $DB.users (id INT PRIMARY KEY, email VARCHAR(30), ssn VARCHAR(30), age INT)", "INSERT INTO $DB.users VALUES (1, '"+secret+"', '"+secret+"', 7)")
	s.sink = "columns: [{table: $DB.users, mask: [email], exclude: [ssn]}]"
	p := s.start(process.Options{})
	s.exec("CREATE TABLE $DB.users_former (id INT PRIMARY KEY, email VARCHAR(50), ssn VARCHAR(50), age INT, year INT)", "INSERT INTO $DB.users_former SELECT *, 2027 FROM $DB.users",
		"CREATE TABLE $DB.saved AS SELECT * FROM $DB.users",
		"CREATE TABLE $DB.suppliers (id INT PRIMARY KEY, email VARCHAR(30))", "INSERT INTO $DB.suppliers VALUES (1, 'clear')")
	s.awaitRow(p, "suppliers", `{"id":1,"email":"clear"}`)
	s.expectRows("users_former", `{"id":1,"email":"********","age":7,"year":2027}`)
	s.expectRows("saved", `{"id":1,"email":"********","age":7}`)
	p.Stop()
}
