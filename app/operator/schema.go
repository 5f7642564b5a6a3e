package operator

import (
	"cmp"
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// SchemaReport summarizes saved schema histories.
type SchemaReport struct {
	Location     string          `json:"location"`
	Destinations []SchemaHistory `json:"destinations"`
}

// SchemaHistory summarizes the history of one destination.
type SchemaHistory struct {
	Destination string        `json:"destination"`
	From        string        `json:"from"` // position of the base definitions
	To          string        `json:"to"`   // position up to which DDL is applied
	Tables      []SchemaTable `json:"tables"`
}

// SchemaTable summarizes the definition of one table.
type SchemaTable struct {
	Name        string `json:"name"`
	State       string `json:"state"` // known, dropped or unknown
	Columns     int    `json:"columns"`
	Versions    int    `json:"versions"` // since the base definition
	RowsSkipped bool   `json:"rows_skipped"`
}

// Schemas reports on a destination, or on all for "".
func (o *Operator) Schemas(ctx context.Context, destination string) (report SchemaReport, err error) {
	report.Location, err = o.inspect(ctx, func(ctx context.Context, store state.Store) error {
		for _, name := range o.destinations(destination) {
			history := state.NewHistory(store, name)
			if err := history.Load(ctx); err != nil {
				return err
			}
			tables, from, to := history.Tables()
			summary := SchemaHistory{Destination: name, From: state.PositionText(from), To: state.PositionText(to), Tables: []SchemaTable{}}
			for _, t := range tables {
				summary.Tables = append(summary.Tables, SchemaTable{
					Name: t.Name.String(), State: cmp.Or(tableStateNames[t.State], "known"), Columns: t.Columns, Versions: t.Versions, RowsSkipped: t.Passed,
				})
			}
			report.Destinations = append(report.Destinations, summary)
		}
		return nil
	})
	return report, err
}

const definitionsDeleted = "saved table definitions were deleted"

const reloadNotice = `binlogmq will read the current definition from the source at the next row.
Make sure that the current columns match the rows that are not yet published.`

// ForgetSchemas deletes a destination's schema history, even if it is corrupt.
func (o *Operator) ForgetSchemas(ctx context.Context, d *config.Destination) error {
	return o.edit(ctx, d.Name, func(store meta.Backend, _ meta.Lease) error {
		o.printf("This deletes all saved table definitions of pipeline %s.\n%s", d.Name, reloadNotice)
		history := state.NewHistory(store, d.Name)
		loadErr := history.Load(ctx)
		if loadErr != nil {
			o.printf("%v", loadErr)
		}
		if skipped, _ := history.PassesOver(tablename.Name{}); skipped || loadErr != nil {
			o.printf(`It also deletes the record of rows skipped by on_table_error. If a sink replays
such rows, it can mistake them for published messages. Continue only if every
sink is past them, or reset the sinks afterwards with: binlogmq sink reset`)
		}
		if err := o.Confirm(); err != nil {
			return err
		}
		if err := state.VoidProofs(ctx, store, d.Name, definitionsDeleted); err != nil {
			return err
		}
		if err := state.ForgetHistory(ctx, store, d.Name, nil); err != nil {
			return err
		}
		o.printf("Schema history deleted.")
		return nil
	})
}

// ForgetTables deletes the selected tables from a destination's schema history.
func (o *Operator) ForgetTables(ctx context.Context, d *config.Destination, selected *tablefilter.Filter) error {
	return o.edit(ctx, d.Name, func(store meta.Backend, _ meta.Lease) error {
		history := state.NewHistory(store, d.Name)
		if err := history.Load(ctx); err != nil {
			return err
		}
		tables, _, _ := history.Tables()
		found, skipped := false, false
		for _, t := range tables {
			if !selected.MatchName(t.Name) {
				continue
			}
			found = true
			hasSkips, _ := history.PassesOver(t.Name)
			skipped = skipped || hasSkips
			history.Forget(t.Name)
			if _, still := history.PassesOver(t.Name); still {
				return errcode.CLIUncleanShutdown.Errorf("rows of table %s were skipped after the history was last saved", t.Name).
					WithFix("start binlogmq, stop it with SIGTERM, and rerun the command")
			}
			o.printf("This deletes the saved definition of table %s in pipeline %s.", t.Name, d.Name)
		}
		if !found {
			return errcode.CLINotFound.Errorf("the schema history has no table that matches %s", tablefilter.JoinList(selected.Patterns()...)).
				WithFix("list the tables with: binlogmq schema show")
		}
		o.printf(reloadNotice)
		if skipped {
			o.printf(`Rows skipped by on_table_error stay skipped; later rows are published.
Continue only if binlogmq shut down gracefully. Otherwise a replay can insert
the last skipped rows among messages that are already published.`)
		}
		if err := o.Confirm(); err != nil {
			return err
		}
		if err := state.VoidProofs(ctx, store, d.Name, definitionsDeleted); err != nil {
			return err
		}
		if err := history.Save(ctx, event.Position{}); err != nil {
			return err
		}
		o.printf("Table definitions deleted.")
		return nil
	})
}

var tableStateNames = map[ddl.State]string{ddl.Absent: "dropped", ddl.Unknown: "unknown"}
