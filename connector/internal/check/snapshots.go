package check

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// CheckSnapshots checks at every address that the captured tables matching
// tables can be read for a snapshot. It changes nothing on the source.
func (c *Checker) CheckSnapshots(ctx context.Context, tables *tablefilter.Filter) []Finding {
	return c.eachAddress(func(k *inspection) {
		if err := k.connect(ctx); err != nil {
			k.failed(err)
		} else if err := k.snapshots(ctx, tables); err != nil {
			k.problem(Error, errcode.SourceUnreachable, retryHint, "could not check the tables selected for snapshots: %v", err)
		}
	})
}

func (k *inspection) snapshots(ctx context.Context, tables *tablefilter.Filter) error {
	k.s.Timeout = source.CatalogTimeout
	k.commitVisibility()
	r, err := k.s.Query(ctx, "SELECT t.TABLE_SCHEMA, t.TABLE_NAME, e.TRANSACTIONS FROM information_schema.TABLES t LEFT JOIN information_schema.ENGINES e ON e.ENGINE=t.ENGINE "+
		"WHERE t.TABLE_TYPE IN ('BASE TABLE','SYSTEM VERSIONED') ORDER BY 1, 2")
	if err != nil {
		return err
	}
	captured, wanted := k.captured(k.sv), tables.For(k.sv.Caseless())
	seen := map[string]bool{}
	var selected []tablename.Name
	var plain []string
	for i := range r.Rows() {
		name := r.TableName(i)
		if !captured.MatchName(name) || !wanted.MatchName(name) {
			continue
		}
		seen[strings.ToLower(name.Schema)] = true
		selected = append(selected, name)
		if r.Text(i, 2) == "NO" {
			plain = append(plain, name.String())
		}
	}
	readable, err := k.readableForSnapshots(ctx, selected)
	if err != nil {
		return err
	}
	keyless, err := k.keyless(ctx, selected)
	if err != nil {
		return err
	}
	may, err := k.s.Privileges(ctx, k.sv)
	if err != nil {
		return err
	}
	for _, name := range k.Tables.Schemas() {
		if !seen[strings.ToLower(name)] && wanted.MatchSchema(name) {
			k.nothingToSnapshot(ctx, name, may)
		}
	}
	if unseen := may.MissingGrants(captured, wanted, k.Diag.AccountName()); len(unseen) > 0 {
		sev := Warning
		forOneTable := func(grant string) bool { return !strings.Contains(grant, ".* TO ") }
		if len(selected) == 0 || slices.ContainsFunc(unseen, forOneTable) {
			sev = Error
		}
		k.problem(sev, errcode.SourcePrivilegeMissing, k.spellingOr(ctx, firstGrants(unseen)), "user %s may not read all tables that the snapshot patterns can match; snapshots fail for a named table, and omit the others", k.User)
	}
	if len(keyless) > 0 {
		k.keylessConnections(keyless)
		k.warn("add a primary key or a unique NOT NULL key, or exclude them in snapshot.tables",
			"tables without a key repeat their rows if a snapshot is interrupted: %s", diagnose.Names(keyless))
	}
	if len(plain) > 0 {
		k.warn("convert them (ALTER TABLE ... ENGINE=InnoDB), or pause writes during the snapshot",
			"%d tables are not transactional; rows written during a snapshot may be duplicated: %s", len(plain), diagnose.Names(plain))
	}
	if readable > 0 {
		k.ok("%s can be read for snapshots", countTables(readable))
	}
	return nil
}

// readableForSnapshots reports the tables that cannot be opened, and counts those that can.
func (k *inspection) readableForSnapshots(ctx context.Context, tables []tablename.Name) (readable int, err error) {
	var grants []string
	err = k.probe(ctx, tables, func(name tablename.Name, err error) {
		switch {
		case err == nil:
			readable++
		case source.Denied(err):
			grants = append(grants, k.Diag.GrantOn(name))
		default:
			k.problem(Error, errcode.SnapshotTableUnreadable, "repair the table, or exclude it in snapshot.tables", "table %s cannot be read: %v", name, err)
		}
	})
	if len(grants) > 0 {
		k.problem(Error, errcode.SourcePrivilegeMissing, firstGrants(grants), "user %s may not read %d of the tables selected for snapshots", k.User, len(grants))
	}
	return readable, err
}

// nothingToSnapshot explains why no table of a database was listed, unless it has none.
func (k *inspection) nothingToSnapshot(ctx context.Context, database string, may *source.Privileges) {
	switch empty, err := k.s.EmptyDatabase(ctx, k.sv, database); {
	case err != nil:
		k.failed(err)
	case empty:
	case may.CanReadDatabase(k.sv.Folded(database)):
		k.warn("check tables and snapshot.tables", "no table of database %s is selected for snapshots: none matches, or the database does not exist", database)
	default:
		k.warn(k.spellingOr(ctx, "GRANT SELECT ON "+tablename.Quote(database)+".* TO "+k.Diag.AccountName()+";"),
			"no table of database %s is visible for snapshots: none matches, or user %s lacks SELECT", database, k.User)
	}
}

// commitVisibility warns where snapshots have weak evidence that commits are visible.
func (k *inspection) commitVisibility() {
	problem, remedy := k.sv.MissingEvidence()
	switch {
	case problem == "":
	case k.sv.Dialect().Version < 50706:
		k.warn(remedy, "%s: a commit that takes over a second can make a snapshot publish an outdated row", problem)
	default:
		k.warn(remedy, "%s: each snapshot chunk waits for a moment without commits", problem)
	}
}

// keyless returns the tables without a key that allows reading in chunks.
func (k *inspection) keyless(ctx context.Context, tables []tablename.Name) (names []string, err error) {
	listed := map[string]bool{}
	keyed := map[tablename.Name]bool{}
	for _, n := range tables {
		if !listed[n.Schema] {
			listed[n.Schema] = true
			query := "SELECT MIN(TABLE_NAME), INDEX_NAME FROM information_schema.STATISTICS WHERE NON_UNIQUE=0 AND TABLE_SCHEMA=" + source.Literal(n.Schema) +
				" GROUP BY HEX(TABLE_NAME), INDEX_NAME HAVING SUM(NULLABLE='YES')=0 AND (INDEX_NAME='PRIMARY' OR SUM(SUB_PART IS NOT NULL)=0)"
			err := k.s.Each(ctx, query, func(table string) bool {
				keyed[tablename.Name{Schema: n.Schema, Table: table}] = true
				return true
			})
			if err != nil {
				return nil, err
			}
		}
		if !keyed[n] {
			names = append(names, n.String())
		}
	}
	return names, nil
}
