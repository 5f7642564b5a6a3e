package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/cascade"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// tables checks the table patterns and the tables that they capture.
func (k *inspection) tables(ctx context.Context) error {
	k.s.Timeout = source.CatalogTimeout
	all, err := k.s.TableNames(ctx)
	if err != nil {
		return err
	}
	privileges, err := k.s.Privileges(ctx, k.sv)
	if err != nil {
		return err
	}
	filter := k.captured(k.sv)
	missingGrants := privileges.MissingGrants(filter, filter, k.Diag.AccountName())
	namesGrantedDatabases := len(filter.Schemas()) > 0 && len(missingGrants) == 0
	var captured []tablename.Name
	seesTables := false
	for database, table := range all {
		seesTables = seesTables || !tablefilter.IsSystem(database)
		if filter.Match(database, table) {
			captured = append(captured, tablename.Name{Schema: database, Table: table})
		}
	}
	unmet := filter.Unmet(all)
	views := k.s.MatchingViews(ctx, k.sv, unmet)
	for _, pattern := range unmet {
		switch {
		case slices.Contains(views, pattern):
			k.warn(ViewHint, "tables: %s matches a view, but no table", pattern)
		case isExclusion(pattern):
			k.warn(patternHint, "tables: exclusion %s matches no table", pattern)
		case k.s.OnlyEmptyDatabases(ctx, k.sv, pattern):
			k.ok("the database of %s has no tables yet", pattern)
		case seesTables, namesGrantedDatabases: // otherwise the cause is a missing grant, reported below
			k.warn(patternHint, "tables: %s matches no table", pattern)
		}
	}
	if err := k.selectPrivileges(ctx, privileges, captured, missingGrants); err != nil {
		return err
	}
	if err := k.historySize(ctx); err != nil {
		return err
	}
	return k.cascades(ctx)
}

// historySize checks that the table definitions fit into the schema history.
func (k *inspection) historySize(ctx context.Context) error {
	if k.SchemaFrom == schema.FromLog {
		return nil
	}
	cat := k.Definitions.Catalog(ctx, k.addr, k.sv)
	defer cat.Close()
	err := cat.CheckSize()
	if !errors.Is(err, schema.ErrTooLarge) {
		return err
	}
	if k.sv.Vars["binlog_row_metadata"] == "FULL" {
		k.warn("narrow tables to keep the history", "the schema history is too large to save: definitions are looked up again after each restart")
	} else {
		k.failed(err)
	}
	return nil
}

const patternHint = "check spelling, letter case, spaces and quotes (the only wildcards are * and ?), unless the table does not exist yet or the account cannot see it"

// ViewHint is the advice for a pattern that matches only views.
const ViewHint = "name the tables that the view reads, because the binlog has no rows of a view"

func isExclusion(pattern string) bool { return strings.HasPrefix(strings.TrimSpace(pattern), "!") }

// selectPrivileges checks that the account can see complete definitions. The
// server silently omits other tables and columns from information_schema.
func (k *inspection) selectPrivileges(ctx context.Context, privileges *source.Privileges, captured []tablename.Name, missingGrants []string) error {
	severity, effect := Warning, "types that the binlog does not record (tinyint(1); on MariaDB UUID, INET and JSON) are published as their storage types"
	if k.SchemaFrom == schema.FromHistory && k.sv.Vars["binlog_row_metadata"] != "FULL" {
		severity, effect = Error, "column names cannot be read, so a change to such a table stops the pipeline"
	}
	var visible []tablefilter.Range
	var partial, grants []string
	var uncovered []tablename.Name
	for _, name := range captured {
		table := tablefilter.One(k.sv.Folded(name.Schema), k.sv.Folded(name.Table))
		visible = append(visible, table)
		if !privileges.CanRead(table) {
			uncovered = append(uncovered, name)
		}
	}
	err := k.probe(ctx, uncovered, func(name tablename.Name, err error) {
		if source.Denied(err) {
			partial = append(partial, name.String())
			grants = append(grants, k.Diag.GrantOn(name))
		}
	})
	if err != nil {
		return err
	}
	if len(partial) > 0 {
		k.problem(severity, errcode.SourcePrivilegeMissing, firstGrants(grants), "user %s lacks SELECT on some or all columns of %s: %s", k.User, diagnose.Names(partial), effect)
	}
	if len(missingGrants) == 0 {
		return nil
	}
	// If each pattern has a visible table, narrower grants may cover all that exist.
	if !slices.ContainsFunc(k.captured(k.sv).Ranges(), func(r tablefilter.Range) bool {
		return !privileges.CanRead(r) && !slices.ContainsFunc(visible, r.Meets)
	}) {
		severity = Warning
	}
	k.problem(severity, errcode.SourcePrivilegeMissing, k.spellingOr(ctx, firstGrants(missingGrants)), "user %s lacks SELECT on tables that the patterns can match: %s", k.User, effect)
	return nil
}

// spellingOr returns grants, unless a pattern has a database's name in the wrong letter case. No grant would help then.
func (k *inspection) spellingOr(ctx context.Context, grants string) string {
	visible, _ := k.s.Databases(ctx) // without them, the grants are the best advice
	for _, written := range k.Tables.Schemas() {
		i := slices.IndexFunc(visible, func(name string) bool { return strings.EqualFold(name, written) })
		if i >= 0 && !k.sv.Caseless() && !slices.Contains(visible, written) && strings.Contains(grants, tablename.Quote(written)+".") {
			return fmt.Sprintf("write %s instead of %s in tables; the source's names are case-sensitive", visible[i], written)
		}
	}
	return grants
}

func firstGrants(grants []string) string {
	return strings.Join(grants[:min(len(grants), diagnose.MostNamed)], "; ")
}

// cascades warns about foreign key actions, which InnoDB applies without
// logging the changed rows.
func (k *inspection) cascades(ctx context.Context) error {
	var parents, hidden []cascade.Denial
	graph, err := k.Definitions.UnloggedCascades(ctx, k.s, k.sv, func(_ *source.SQLSession, d cascade.Denial) {
		if d.Readable {
			hidden = append(hidden, d)
		} else {
			parents = append(parents, d)
		}
	})
	if err != nil {
		return err
	}
	k.deniedKeys(parents, "cascades through parent tables that the account cannot read go unnoticed")
	k.deniedKeys(hidden, "column grants hide foreign keys, so cascades into these tables go unnoticed")
	var affected []string
	for _, key := range graph.All {
		if k.captured(k.sv).MatchName(key.Child) {
			affected = append(affected, key.Child.String())
		}
	}
	if len(affected) == 0 || k.RepairsCascades {
		return nil
	}
	condition := ""
	if catalog.LogsCascades(k.sv) {
		condition = "unless this replica's primary logs them, "
	}
	k.warn("set auto_repair: true on the sinks, or change the child rows with explicit statements",
		"%srows changed by foreign key cascades (CASCADE, SET NULL) are not in the binlog and are not published: %s", condition, diagnose.Names(slices.Compact(affected)))
	return nil
}

func (k *inspection) deniedKeys(denials []cascade.Denial, problem string) {
	var tables, grants []string
	for _, d := range denials {
		tables = append(tables, d.Table.String())
		grants = append(grants, d.Grant(k.Diag.AccountName()))
	}
	if len(tables) > 0 {
		k.warn(firstGrants(grants)+"; then restart binlogmq", "%s: %s", problem, diagnose.Names(tables))
	}
}
