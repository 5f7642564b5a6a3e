package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func (a *app) schemaCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "schema", Short: "Show or reset the saved table definitions", Example: "  binlogmq schema show"}
	cmd.AddCommand(a.schemaShowCommand(), a.schemaForgetCommand())
	return cmd
}

func (a *app) schemaShowCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "show", Short: "List the tables in the schema history", Example: "  binlogmq schema show --destination shop"}
	a.jsonFlag(cmd)
	a.onState(cmd, func(ctx context.Context, o *operator.Operator) error {
		if err := a.checkDestinationFilter(o.Config); err != nil {
			return err
		}
		report, err := o.Schemas(ctx, a.destination)
		if err != nil {
			return err
		}
		if a.json {
			return a.printJSON(report)
		}
		a.printf("State: %s", report.Location)
		for _, history := range report.Destinations {
			a.printHistory(history)
		}
		return nil
	})
	return cmd
}

func (a *app) printHistory(h operator.SchemaHistory) {
	if h.From == "" && len(h.Tables) == 0 {
		a.printf("%s: no schema history", h.Destination)
		return
	}
	a.printf("%s: schema history from %s to %s", h.Destination, h.From, cmp.Or(h.To, h.From))
	for _, t := range h.Tables {
		summary := t.State
		if summary == "known" {
			summary = fmt.Sprintf("%d columns", t.Columns)
		}
		if t.RowsSkipped {
			summary += ", rows skipped by on_table_error"
		}
		a.printf("  %s: %s; changes: %d", t.Name, summary, t.Versions)
	}
}

func (a *app) schemaForgetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "forget",
		Short: "Reload table definitions from the source",
		Long: `Delete saved table definitions, so that binlogmq reads them from the source again.
Use this after DDL that is not in the binlog. Stop binlogmq first.`,
		Example: "  binlogmq schema forget --tables shop.orders",
	}
	patterns := cmd.Flags().String("tables", "", "only these tables, as comma-separated `patterns` (default: all)")
	name := cmd.Flags().String("table", "", "only this `schema.table`, which is not a pattern")
	cmd.Flag("table").Hidden = true
	a.yesFlag(cmd)
	a.onDestination(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		if *name == "" && !cmd.Flag("tables").Changed {
			return o.ForgetSchemas(ctx, d)
		}
		selected, err := selectedTables(*patterns, *name)
		if err != nil {
			return err
		}
		return o.ForgetTables(ctx, d, selected)
	})
	return cmd
}

// selectedTables combines the flags --tables and --table.
func selectedTables(list, name string) (*tablefilter.Filter, error) {
	patterns := tablefilter.SplitList(list)
	if name != "" {
		schema, table, _ := strings.Cut(name, ".")
		if schema == "" || table == "" {
			return nil, errcode.CLIUsage.Errorf("--table %q is not SCHEMA.TABLE", name)
		}
		patterns = append(patterns, tablefilter.Literal(tablename.Name{Schema: schema, Table: table}))
	}
	if len(patterns) == 0 { // an unset shell variable must not select everything
		return nil, errcode.CLIUsage.New("--tables names no table").WithFix("name some, or omit the flag for all")
	}
	filter, err := tablefilter.New(patterns)
	if err != nil {
		return nil, errcode.CLIUsage.Errorf("--tables: %w", err)
	}
	return filter, nil
}
