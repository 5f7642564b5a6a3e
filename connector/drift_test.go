package connector

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

func TestStatementDrift(t *testing.T) {
	captured, err := tablefilter.New([]string{"shop.*"})
	if err != nil {
		t.Fatal(err)
	}
	keyless, keyed, unsure := &event.Definition{}, &event.Definition{UniqueKey: []string{"a"}}, &event.Definition{UniqueKeyUnknown: true}
	for _, c := range []struct {
		sql           string
		before, after *event.Definition
		want          string
	}{
		{"CREATE INDEX i ON t (a)", nil, nil, ""},
		{"CREATE UNIQUE INDEX i ON t (a)", keyed, keyed, ""},
		{"CREATE UNIQUE INDEX i ON t (a)", keyless, keyed, "t alter"},
		{"DROP INDEX i ON t", unsure, unsure, "t alter"},
		{"ALTER TABLE t MODIFY a INT", nil, nil, "t alter"},
		{"ALTER TABLE t COMMENT 'x' /* never closed", keyed, keyed, "t alter"},
		{"FROBNICATE TABLE t", keyed, nil, "t alter"},
		{"REPAIR TABLE other.t, u QUICK", nil, nil, "u alter"},
		{"OPTIMIZE TABLE t", nil, nil, ""},
		{"CREATE OR REPLACE TABLE t (a INT)", keyed, keyless, "t drop for repairs"},
		{"CREATE OR REPLACE DATABASE shop", nil, nil, " drop for repairs"},
		{"CREATE OR REPLACE TEMPORARY TABLE t (a INT)", nil, nil, ""},
		{"CREATE OR REPLACE TABLE other.t (a INT)", nil, nil, ""},
	} {
		s := ddl.Describe(&ddl.Statement{Text: c.sql, Schema: "shop"}, ddl.Server{MariaDB: true, Version: 101106})
		s.Defined = []event.Defined{{Schema: "shop", Table: "t", Before: c.before, After: c.after}}
		var got []string
		for _, d := range statementDrift(s, captured) {
			if got = append(got, d.Table, string(d.Cause)); d.RepairOnly {
				got = append(got, "for repairs")
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.sql, got, c.want)
		}
	}
}

func TestAddedColumns(t *testing.T) {
	id, name, added := event.DefinedColumn{Name: "id", Key: 1}, event.DefinedColumn{Name: "name"}, event.DefinedColumn{Name: "added"}
	for what, c := range map[string]struct {
		after []event.DefinedColumn
		want  string
	}{
		"at the end":       {[]event.DefinedColumn{id, name, added}, "added"},
		"in the middle":    {[]event.DefinedColumn{id, added, name}, "added"},
		"with a drop":      {[]event.DefinedColumn{id, added}, ""},
		"with a new type":  {[]event.DefinedColumn{id, {Name: "name", Type: "text"}, added}, ""},
		"as part of a key": {[]event.DefinedColumn{id, name, {Name: "added", Key: 2}}, ""},
	} {
		s := &event.Statement{Whole: true}
		s.Defined = []event.Defined{{Table: "t", Before: &event.Definition{Columns: []event.DefinedColumn{id, name}}, After: &event.Definition{Columns: c.after}}}
		if got := strings.Join(addedColumns(s, &event.Change{Name: "t"}), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", what, got, c.want)
		}
	}
}
