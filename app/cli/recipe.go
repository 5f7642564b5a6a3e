package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/recipe"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

func (a *app) recipeCommand() *cobra.Command {
	var sink, tables string
	var request recipe.Request
	cmd := &cobra.Command{
		Use:   "recipe TARGET",
		Short: "Print the set-up of a consumer that copies a mirror's tables",
		Long: `Print the consumer's side of a mirror: SQL for clickhouse and flink, and the
set-up of a JDBC sink for postgres and mysql. "init --for" writes a sink that
fits a target.

With --sync, it prints SQL to run at the start and after each migration. In
ClickHouse, that rebuilds the tables. Flink does not need it.

Warnings on standard error name the tables that are left out or await a repair,
the values that the target cannot hold, and the placeholders to replace. With
--wait, it exits with 1 and prints no recipe unless those repairs finish.

recipe changes nothing, and connects to neither the broker nor the consumer.`,
		Example: `  binlogmq recipe clickhouse --sync --wait 30m | clickhouse-client --multiquery
  binlogmq recipe postgres --sync | psql -v ON_ERROR_STOP=1
  binlogmq recipe postgres --tables shop.orders > connector.json`,
		Args:      maxArgs(1),
		ValidArgs: recipe.Targets,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errcode.CLIUsage.Errorf("a target is required: %s", strings.Join(recipe.Targets, ", "))
			}
			target, err := recipe.ParseTarget(args[0])
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("wait") && request.Wait <= 0 {
				return errcode.CLIUsage.New("--wait needs a positive duration, such as 30m")
			}
			patterns := tablefilter.SplitList(tables)
			selection, err := tablefilter.New(patterns)
			if err := cmp.Or(err, tablefilter.Check(patterns)); err != nil {
				return errcode.CLIUsage.Errorf("--tables: %w", err)
			}
			return a.printRecipe(cmd.Context(), target, sink, selection, request)
		},
	}
	a.destinationFlag(cmd, "the pipeline with this `name`")
	cmd.Flags().StringVar(&sink, "sink", "", "the sink with this `name` (default: the only one that fits)")
	cmd.Flags().StringVar(&tables, "tables", "", "only these tables, as comma-separated `patterns`")
	cmd.Flags().BoolVar(&request.Sync, "sync", false, "print SQL that creates the copy's tables, or brings them up to date")
	cmd.Flags().DurationVar(&request.Wait, "wait", 0, "first wait up to this `duration` for the running mirror's repairs")
	a.adminFlags(cmd)
	a.completeSinks(cmd)
	return cmd
}

func (a *app) printRecipe(ctx context.Context, target recipe.Target, sink string, selection *tablefilter.Filter, request recipe.Request) error {
	cfg, err := config.LoadWithoutSecrets(a.configPath)
	if err != nil {
		return configError{err}
	}
	candidates, err := a.selectSinks(cfg, sink)
	if err != nil {
		return err
	}
	s, err := sinkFor(target, candidates)
	if err != nil {
		return err
	}
	if err := s.requireSecrets(cfg, ".columns"); err != nil {
		return err
	}
	request.Deployment = cfg.Deployment
	request.Destination = s.destination.Name
	request.Sink = s.sink
	r, err := a.newOperator(ctx, cfg).Recipe(ctx, s.destination, target, request, selection)
	if err == nil {
		_, err = fmt.Fprint(a.out, r.Text)
	}
	if othersFit(target, cfg, s.sink) {
		r.Warnings = append(r.Warnings, "other sinks fit this target too, and tables with the same name would share one copy; give each sink's copy a database of its own")
	}
	for _, warning := range r.Warnings {
		fmt.Fprintln(a.errs, "warning:", lineBreaks.Replace(warning))
	}
	return err
}

// lineBreaks keeps a warning on one line, whatever the names in it.
var lineBreaks = strings.NewReplacer("\n", `\n`, "\r", `\r`)

// sinkFor returns the only candidate that fits a target.
func sinkFor(target recipe.Target, candidates []selectedSink) (selectedSink, error) {
	if len(candidates) == 1 {
		return candidates[0], target.Check(candidates[0].sink)
	}
	var fitting []selectedSink
	var choices []string
	for _, s := range candidates {
		choices = append(choices, fmt.Sprintf("--destination %s --sink %s", s.destination.Name, s.sink.Name))
		if target.Check(s.sink) == nil {
			fitting = append(fitting, s)
		}
	}
	if len(fitting) != 1 {
		return selectedSink{}, errcode.CLIUsage.Errorf("%d sinks fit the target %s", len(fitting), target).WithFixf("pass one of: %s", strings.Join(choices, ", "))
	}
	return fitting[0], nil
}

// othersFit reports whether a second sink could feed the same consumer. A recipe does not know that sink's tables.
func othersFit(target recipe.Target, cfg *config.Config, chosen *config.Sink) bool {
	for _, d := range cfg.Destinations {
		for i := range d.Sinks {
			if other := &d.Sinks[i]; other != chosen && target.Check(other) == nil {
				return true
			}
		}
	}
	return false
}

// printRecipeCommands is the last advice of init --for.
func (a *app) printRecipeCommands(target recipe.Target) {
	path := errcode.ShellWord(a.configPath)
	// In ClickHouse, --sync refuses the tables of this command.
	if target != recipe.ClickHouse {
		a.printf("Print the consumer's side with: binlogmq recipe %s --config %s", target, path)
	}
	if target != recipe.Flink {
		fmt.Fprintf(a.errs, "To follow migrations, create the copy's tables with: binlogmq recipe %s --sync --config %s\n", target, path)
	}
}
