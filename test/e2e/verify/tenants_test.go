//go:build integration

package verify

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// tenantRows is the size of each child table of a tenant.
const tenantRows = 12

// newTenant returns the statements for users_N <- kid_sessions_N <- kid_events_N. The children
// of all tenants have different keys. typ is the type of the users' key.
func newTenant(n int, typ string) []string {
	statements := []string{
		"CREATE TABLE users_N (id " + typ + " PRIMARY KEY)",
		"CREATE TABLE kid_sessions_N (id INT PRIMARY KEY, owner " + typ + ", FOREIGN KEY (owner) REFERENCES users_N (id) ON DELETE CASCADE)",
		"CREATE TABLE kid_events_N (id INT PRIMARY KEY, session INT, FOREIGN KEY (session) REFERENCES kid_sessions_N (id) ON DELETE CASCADE)",
		"INSERT INTO users_N SELECT n FROM " + numbers(6),
		fmt.Sprintf("INSERT INTO kid_sessions_N SELECT %d+n, 1+n%%6 FROM %s", 1000*n, numbers(tenantRows)),
		"INSERT INTO kid_events_N SELECT id+500, id FROM kid_sessions_N",
	}
	for i := range statements {
		statements[i] = strings.ReplaceAll(statements[i], "_N", fmt.Sprint("_", n))
	}
	return statements
}

// tenantSink returns a mirror that publishes the children of all tenants to one topic.
func (p *pipeline) tenantSink(name, settings, route string) string {
	return p.kafka(name, "sequenced", fmt.Sprintf(`%s, routes: [{table: "$DB.kid_*", topic: $DB.%s.kids, %s}], %s`, settings, name, route, quickMirror))
}

// indexBuilds returns how many messages a sink has read for each build of an index.
func (p *pipeline) indexBuilds(sink string) (messages []int) {
	built := regexp.MustCompile(`cascade index built.*\.` + sink + `\.kids.*messages\W+(\d+)`)
	for _, match := range built.FindAllStringSubmatch(p.child.Log(), -1) {
		n, _ := strconv.Atoi(match[1]) // they are digits
		messages = append(messages, n)
	}
	return messages
}

func TestTenantsShareOneReadOfTheirTopic(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), slices.Concat(newTenant(1, "INT"), newTenant(2, "INT"), newTenant(3, "VARCHAR(9)"))...)
	sinks := []string{
		p.tenantSink("named", "codec: maxwell, maxwell: {output_nulls: false}", ""),
		p.tenantSink("keyed", "codec: flat", "unique_keys: true"),
		// The descendants of a table in such a topic always need a full comparison.
		p.tenantSink("anonymous", `codec: flat, tables: ["$DB.kid_sessions_*"]`, "unique_keys: false"),
	}
	p.startMirrors(t.TempDir(), sinks...)
	expectBuilds := func(after string, named, anonymous int) {
		t.Helper()
		for sink, want := range map[string]int{"named": named, "keyed": named, "anonymous": anonymous} {
			if got := p.indexBuilds(sink); len(got) != want {
				t.Fatalf("after %s, sink %s has read %v messages; want %d builds", after, sink, got, want)
			}
		}
	}
	p.cascadeByKey("DELETE FROM users_1 WHERE id=1")
	p.cascadeByKey("DELETE FROM users_2 WHERE id=1", "DELETE FROM users_3 WHERE id=1")
	expectBuilds("a cascade in each tenant", 1, 1)

	// The index passes the new tenant's rows before it knows that tenant.
	p.exec(newTenant(4, "INT")...)
	for sink, lastCreated := range map[string]string{"named": "kid_events_4", "keyed": "kid_events_4", "anonymous": "kid_sessions_4"} {
		p.reach(sink, lastCreated, admin.TableEqual, "")
	}
	p.cascadeByKey("DELETE FROM users_1 WHERE id=2")
	p.cascadeByKey("DELETE FROM users_4 WHERE id=1")
	expectBuilds("a new tenant", 2, 1)
	for _, sink := range []string{"named", "keyed"} {
		if reads := p.indexBuilds(sink); reads[1] >= reads[0] {
			t.Errorf("sink %s has read %v messages, so the new tenant has cost the whole topic", sink, reads)
		}
	}

	for _, n := range []string{"1", "2"} {
		p.exec("ALTER TABLE kid_sessions_"+n+" ADD boss INT, ADD FOREIGN KEY (boss) REFERENCES users_"+n+" (id) ON DELETE CASCADE",
			"UPDATE kid_sessions_"+n+" SET boss=3")
	}
	p.cascadeByKey("DELETE FROM users_1 WHERE id=3")
	p.cascadeByKey("DELETE FROM users_2 WHERE id=4", "DELETE FROM users_3 WHERE id=4", "DELETE FROM users_4 WHERE id=4")
	expectBuilds("a migration", 3, 2)
	p.exec("INSERT INTO kid_sessions_1 (id) VALUES (1)", "INSERT INTO kid_events_1 (id) VALUES (2)") // expect rejects empty tables
	p.expect(0, "--strict", nil)

	proofs := p.awaitProofs()
	p.child.Stop()
	p.startMirrors(t.TempDir(), sinks...)
	if again := p.awaitProofs(); !maps.EqualFunc(proofs, again, time.Time.Equal) {
		t.Errorf("a restart has changed the proofs from %v to %v", proofs, again)
	}
}

// The index of all tenants does not fit, but that of the one with cascades does.
func TestTenantsWithTooLittleDisk(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), slices.Concat(newTenant(1, "INT"), newTenant(2, "INT"))...)
	p.exec("ALTER TABLE kid_sessions_2 ADD noise BLOB",
		"INSERT INTO kid_sessions_2 SELECT 10000+n, 1, CONCAT(''"+strings.Repeat(", RANDOM_BYTES(1024)", 32)+") FROM "+numbers(500))
	p.startMirrors(t.TempDir(), strings.Replace(p.tenantSink("k", "codec: flat", ""), "every: 0", "every: 0, temp_bytes: 2MiB", 1))
	p.cascadeByKey("DELETE FROM users_1 WHERE id=1")
	builds := len(p.indexBuilds("k"))
	p.cascadeByKey("DELETE FROM users_1 WHERE id=2")
	if n := strings.Count(p.child.Log(), "cascade index discarded"); n != 1 || builds == 0 || len(p.indexBuilds("k")) != builds {
		t.Errorf("%d indexes were discarded, and these were built: %v", n, p.indexBuilds("k"))
	}
	p.cascadeByKey("DELETE FROM users_2 WHERE id=1")
	p.expect(0, "--strict", nil)
}
