//go:build integration

package consumers

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// pulsarCopy is the database that Pulsar's JDBC sinks fill.
type pulsarCopy struct {
	targetCopy // only the methods of requireCopy are needed
	db         database
	m          *mirror
}

func (c pulsarCopy) read() (results, error)     { return c.db.rows(), nil }
func (c pulsarCopy) queries() map[string]string { return nil }

func (c pulsarCopy) sources() map[string]sourceTable {
	all := c.m.sourceTables()
	delete(all, "User") // see expected_user_
	return all
}

// deploy runs the guide's commands, in the real pulsar-admin and function worker.
func (c pulsarCopy) deploy(tables string) {
	c.m.syncDatabase(c.db)
	script, _ := c.m.runRecipe("--tables", c.m.expand(tables))
	c.m.broker.(pulsarBroker).Shell(c.db.placeholders().Replace(script))
}

func newPulsarCopy(t *testing.T, server, script, settings string) pulsarCopy {
	testenv.FullOnly(t)
	broker := pulsarBroker{testenv.NewPulsarIO(t, "jdbc-postgres", withoutRetention...)}
	m := newMirror(t, server, readRecipe(t, guide, "PostgreSQL, from Pulsar"), broker)
	m.target = "postgres"
	m.exec(script)
	m.publish(settings)
	m.requireAnnouncedEdges()
	return pulsarCopy{db: startPostgres(t)(), m: m}
}

// awkwardTable starts empty, has only key columns, and its names need quotes.
const awkwardTable = "CREATE TABLE User (userId BINARY(2), `order` TIMESTAMP(3), `2 €` DECIMAL(30, 2), PRIMARY KEY (userId, `order`, `2 €`));" +
	"CREATE VIEW expected_user_ AS SELECT userId AS userid, `order` AS order_, `2 €` AS _2__ FROM User"

func TestPulsarJDBCSink(t *testing.T) {
	c := newPulsarCopy(t, "mysql", createTables+";"+createEveryType(mysqlTypes)+awkwardTable, "")
	m := c.m

	t.Log("starting late")
	m.broker.compact(m)
	m.broker.age(m)
	c.deploy("$DB.*")
	m.run("snapshot", "start", "--sinks", "pulsar", "--tables", m.expand("$DB.customers,$DB.orders,$DB.archive"))
	requireCopy(m, late, c)

	t.Log("changing rows and keys")
	m.exec("INSERT INTO User VALUES (0xff, '2024-10-27 00:30:00', 1), (0xff, '2024-10-27 01:30:00', 1), (0, '2024-01-01', 1e25); DELETE FROM User LIMIT 2")
	m.exec("UPDATE every_type SET id = id + 100")
	changes := beforePause
	changes.alter = ""
	m.change(changes)
	requireCopy(m, continuous, c)

	t.Log("adding a column")
	m.exec(beforePause.alter)
	m.settle()
	c.deploy("$DB.orders")
	m.run("snapshot", "start", "--tables", m.expand("$DB.orders"))
	requireCopy(m, continuous, c)

	t.Log("failing a change that a later one replaces")
	c.db.apply("ALTER TABLE customers ADD CONSTRAINT obstacle CHECK (name <> 'first')")
	m.exec("UPDATE customers SET name = 'first' WHERE id = 1")
	process.Retry(t, patience, func() error {
		if !strings.Contains(readFile(t, filepath.Join(m.broker.(pulsarBroker).Dir, "server.log")), "obstacle") {
			return errors.New("the sink has not failed")
		}
		return nil
	})
	m.exec("UPDATE customers SET name = 'second' WHERE id = 1; DELETE FROM customers WHERE id = 2")
	m.settle()
	c.db.apply("ALTER TABLE customers DROP CONSTRAINT obstacle")
	c.deploy("$DB.customers")
	m.mark()
	requireCopy(m, continuous, c)
}

func TestPulsarJDBCSinkOnMariaDB(t *testing.T) {
	c := newPulsarCopy(t, "mariadb11", createEveryType(mariaDBTypes), "flat: {booleans: true}")
	c.deploy("$DB.*")
	requireCopy(c.m, continuous, c)
}

func TestRecipeForPulsarKeepsRowsDistinct(t *testing.T) {
	address := process.FreeAddress(t)
	unused := pulsarBroker{&testenv.PulsarBroker{URL: address, AdminURL: address}}
	m := newMirror(t, "mysql", readRecipe(t, guide, "PostgreSQL, from Pulsar"), unused)
	m.target = "postgres"
	m.exec("CREATE TABLE masked (email CHAR(9) PRIMARY KEY); CREATE TABLE shard_1 LIKE masked; CREATE TABLE shard_2 LIKE masked;" +
		"CREATE TABLE clash (`a b` INT PRIMARY KEY, a_b INT)")
	m.recipe.flags += " --no-check"
	m.initialize(m.expand(`{columns: [{table: $DB.masked, mask: [email], clear_key: true}], routes: [{table: "$DB.shard_*", topic: shards}]}`))
	m.requireWarning("would merge rows", "masked")
	m.requireWarning("both become field", "clash")
	if script, _ := m.runRecipe(); !strings.Contains(script, `tableName: "shards"`) || !strings.Contains(script, `key: "email,__source"`) {
		t.Errorf("the merged tables lack their key:\n%s", script)
	}
}
