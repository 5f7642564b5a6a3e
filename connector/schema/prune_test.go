package schema

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// scripted reads statements into a history that compacts right behind it.
type scripted struct {
	*View
	at uint64
}

func newScripted(ruled ...string) *scripted {
	h := begun(nil, 100, 100)
	h.SetRules(Rules{Columns: ruled})
	return &scripted{h.View(positionAt(100), ViewOptions{Source: &present{}, Server: srv}), 100}
}

// run repeats a script, with the number of the round for each #.
func (s *scripted) run(rounds int, script string) {
	for i := range rounds {
		for sql := range strings.SplitSeq(strings.ReplaceAll(script, "#", fmt.Sprint(i)), "; ") {
			s.at += 20
			st := said(s.at, sql)
			st.Selected = strings.HasSuffix(sql, " START TRANSACTION")
			_ = s.Changed(st)
			s.h.Passed(positionAt(s.at))
		}
	}
}

// inherits reports whether a column has the alias t.a.
func (s *scripted) inherits(table, column string) bool {
	aliases := s.Lineage(tablename.Name{Schema: "shop", Table: table}).Aliases(column)
	return slices.ContainsFunc(aliases, func(a event.Alias) bool { return a.Table == "t" && a.Column == "a" && !a.Added })
}

func lowerMaxRememberedDrops(t *testing.T) {
	was := maxRememberedDrops
	maxRememberedDrops = 200
	t.Cleanup(func() { maxRememberedDrops = was })
}

const makeHeir = "CREATE TABLE gone LIKE t; ALTER TABLE gone CHANGE a z INT; CREATE TABLE w LIKE gone; DROP TABLE gone"

// I9: a job that copies or replaces a table every day does not fill the history.
func TestLineageIsPruned(t *testing.T) {
	for _, job := range []string{
		"CREATE TABLE day# LIKE w; DROP TABLE day#",
		"CREATE TABLE new# LIKE w; RENAME TABLE w TO old#, new# TO w; DROP TABLE old#",
		"DROP TABLE IF EXISTS backup; CREATE TABLE backup LIKE w",
		"DROP TABLE IF EXISTS backup; CREATE TABLE IF NOT EXISTS backup LIKE w",
		"CREATE TABLE new LIKE w; DROP TABLE IF EXISTS old; RENAME TABLE w TO old, new TO w",
		"CREATE TABLE new (z INT); RENAME TABLE w TO old, new TO w; DROP TABLE old",
		"DROP TABLE IF EXISTS old; RENAME TABLE w TO old; CREATE TABLE w LIKE old",
		"CREATE TABLE new LIKE t; DROP TABLE w; RENAME TABLE new TO w",
		"DROP TABLE w; CREATE TABLE w (z INT); ALTER TABLE w CHANGE z y INT; ALTER TABLE w CHANGE y z INT, ADD x INT",
		"DROP DATABASE shop; CREATE DATABASE shop; CREATE TABLE t (a INT); RENAME TABLE t TO w; ALTER TABLE w CHANGE a z INT",
	} {
		for _, ruled := range []string{"shop.t", "shop.u"} {
			protected := ruled == "shop.t"
			if protected && strings.Contains(job, "#") {
				continue // see TestRememberedDropsAreBounded
			}
			s := newScripted(ruled)
			s.run(1, makeHeir)
			s.run(pruneAbove+compactAfter, job)
			if n := s.h.lineage.len(); n > pruneAbove+compactAfter {
				t.Errorf("%s, with a rule for %s: %d steps", job, ruled, n)
			}
			if protected && !s.inherits("w", "z") {
				t.Errorf("%s: the rule is lost", job)
			}
		}
	}
}

// I9: neither does one that makes backups, even in a database that is not followed.
func TestBackupsArePruned(t *testing.T) {
	lowerMaxRememberedDrops(t)
	for job, name := range map[string]string{
		"DROP TABLE IF EXISTS backup; CREATE TABLE backup (a INT) START TRANSACTION": "backup",
		"CREATE TABLE work.day# (a INT) START TRANSACTION; DROP TABLE work.day#":     "kept",
	} {
		s := newScripted("shop.t")
		s.scope = func(schema string) bool { return schema == "shop" }
		s.run(1, "CREATE TABLE kept (a INT) START TRANSACTION")
		s.run(pruneAbove, job)
		const stepsPerBackup = 3
		if n := s.h.lineage.len(); n > stepsPerBackup*(maxRememberedDrops+1)+compactAfter || !s.inherits(name, "a") {
			t.Errorf("%s: %d steps; inherits: %t", job, n, s.inherits(name, "a"))
		}
	}
}

func TestRestoresRecordNothing(t *testing.T) {
	const restore = "DROP TABLE IF EXISTS w; CREATE TABLE w (z INT, c# INT); ALTER TABLE w DISABLE KEYS"
	s := newScripted("shop.t")
	s.run(1, makeHeir+"; "+restore)
	before := s.h.lineage.len()
	s.run(10_000, restore)
	if after := s.h.lineage.len(); after != before || !s.inherits("w", "z") {
		t.Errorf("%d steps became %d; inherits: %t", before, after, s.inherits("w", "z"))
	}
}

// I16: pruning keeps the steps that carry a rule.
func TestPruningLosesNoRule(t *testing.T) {
	lowerMaxRememberedDrops(t)
	for _, c := range []struct{ before, after string }{
		{"DROP TABLE w", "CREATE TABLE w (a INT)"},
		{"CREATE TABLE new LIKE w; RENAME TABLE w TO old, new TO w; DROP TABLE old", "ALTER TABLE w ADD c INT"},
	} {
		s := newScripted("shop.t")
		s.run(1, "RENAME TABLE t TO w; "+c.before)
		s.run(maxRememberedDrops+pruneAbove, "CREATE TABLE day# LIKE u; DROP TABLE day#")
		s.run(1, c.after)
		if !s.inherits("w", "a") {
			t.Errorf("%s: the rule is lost", c.before)
		}
	}
}

func TestWorkNameSpreadsNoRuleAfterPruning(t *testing.T) {
	s := newScripted("shop.t")
	s.run(2, "CREATE TABLE new# LIKE t; RENAME TABLE t TO old, new# TO t; DROP TABLE old")
	s.run(pruneAbove, "CREATE TABLE day# LIKE u; DROP TABLE day#")
	s.run(1, "CREATE TABLE new0 LIKE u; RENAME TABLE u TO old, new0 TO u")
	if s.inherits("u", "a") {
		t.Error("an unrelated table has the rule")
	}
}

func TestRememberedDropsAreBounded(t *testing.T) {
	lowerMaxRememberedDrops(t)
	s := newScripted("shop.t")
	s.run(1, makeHeir)
	s.run(maxRememberedDrops+1000, "CREATE TABLE day# LIKE w; DROP TABLE day#")
	for table, want := range map[string]bool{"w": true, "day0": false, "day1001": true} {
		if s.inherits(table, "z") != want {
			t.Errorf("%s: want %t", table, want)
		}
	}
}

// I5: 0.7 has published the rows after its create step without the rule, and so must a replay.
func TestStoredCreateEndsInheritance(t *testing.T) {
	const stored = `{"format":3,"blank":true,"lineage":[
		{"kind":"rename","from":{"Schema":"shop","Table":"t"},"to":{"Schema":"shop","Table":"w"},"at":{"server":"s","file":"binlog.000001","start":110,"end":120}},
		{"kind":"create","to":{"Schema":"shop","Table":"w"},"at":{"server":"s","file":"binlog.000001","start":150,"end":160}}]}`
	h := reload(t, &box{data: []byte(stored)})
	s := &scripted{h.View(positionAt(100), ViewOptions{Source: &present{}, Server: srv}), 100}
	s.run(1, "RENAME TABLE t TO w")
	if !s.inherits("w", "a") {
		t.Error("the rename is not followed")
	}
	s.run(2, "DROP TABLE w; CREATE TABLE w (a INT)")
	if s.inherits("w", "a") {
		t.Error("the stored step has changed its meaning")
	}
}
