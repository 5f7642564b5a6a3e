package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/migrate"
)

func (a *app) migrateCommand() *cobra.Command {
	var in migrate.Input
	var offsets string
	cmd := &cobra.Command{
		Use:        "migrate FILE...",
		SuggestFor: []string{"convert"},
		Short:      "Translate a Debezium, Maxwell or Canal configuration",
		Long: `Print the binlogmq configuration that publishes the same messages as a Debezium
connector, Maxwell or Canal. Passwords become environment variables, as does
the token of a loopback admin listener. The command connects to nothing. The
file name - means standard input.

Standard error lists each option as mapped, unnecessary or unsupported. If an
unsupported option would change messages, the command fails.`,
		Example: `  binlogmq migrate connector.json connect-distributed.properties > config.yaml
  binlogmq migrate connector.json --offsets offsets.json --debezium-version 2.7
  mysql -e 'SELECT * FROM maxwell.positions' |
    binlogmq migrate config.properties --offsets -
  binlogmq migrate canal/conf/canal.properties`,
		Args: cobra.ArbitraryArgs,
		RunE: func(_ *cobra.Command, paths []string) error { return a.migrate(in, paths, offsets) },
	}
	f := cmd.Flags()
	f.StringVar(&offsets, "offsets", "", "`file` with Debezium's offsets or Maxwell's positions")
	f.StringVar(&in.Brokers, "kafka", "", "publish to these comma-separated Kafka `brokers`")
	f.StringArrayVar(&in.Set, "set", nil, "override an original `option=value` (repeatable)")
	f.StringSliceVar(&in.Ignore, "ignore", nil, "leave out these `options`; * is a wildcard")
	f.StringVar(&in.Connector, "connector", "", "`name` of the connector, if the file has several")
	f.StringVar(&in.DebeziumVersion, "debezium-version", "", "the running `version`, which decides some defaults")
	f.BoolVar(&in.Widen, "widen", false, `turn expressions such as \d+ into wider wildcards`)
	return cmd
}

func (a *app) migrate(in migrate.Input, paths []string, offsets string) (err error) {
	if len(paths) == 0 {
		return errcode.CLIUsage.New("a configuration file of Debezium, Maxwell or Canal is required")
	}
	if offsets == "-" && slices.Contains(paths, "-") {
		return errcode.CLIUsage.New("only one file can come from standard input")
	}
	if in.Files, err = a.readInputs(paths...); err != nil {
		return err
	}
	if len(paths) == 1 {
		related, err := a.readInputs(migrate.RelatedFiles(in.Files[0])...)
		if err != nil {
			return err
		}
		in.Files = append(in.Files, related...)
	}
	if offsets != "" {
		files, err := a.readInputs(offsets)
		if err != nil {
			return err
		}
		in.Offsets = &files[0]
	}
	result, err := migrate.Translate(in)
	printMigrationReport(a.errs, result)
	if errcode.Of(err) == errcode.MigrateUnreadable {
		return configError{err}
	} else if err != nil {
		return err
	}
	_, err = a.out.Write(result.Config)
	return err
}

func (a *app) readInputs(paths ...string) (files []migrate.File, err error) {
	for _, path := range paths {
		f := migrate.File{Name: path}
		if path == "-" {
			f.Data, err = io.ReadAll(a.stdin)
		} else {
			f.Data, err = os.ReadFile(path)
		}
		if err != nil {
			return nil, configError{errcode.MigrateUnreadable.Errorf("%w; fix: pass the path of a readable file", err)}
		}
		files = append(files, f)
	}
	return files, nil
}

// printMigrationReport puts the lines that need attention last.
func printMigrationReport(w io.Writer, result migrate.Result) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	defer table.Flush()
	for _, status := range []migrate.Status{migrate.Mapped, migrate.Unnecessary, migrate.Ignored, migrate.Unsupported} {
		for _, f := range result.Findings {
			if f.Status == status && !f.Fatal {
				fmt.Fprintf(table, "%s\t%s\t%s\n", f.Status, f.Option, f.Detail)
			}
		}
	}
	for _, f := range result.Findings {
		if f.Fatal {
			fmt.Fprintf(table, "%s\t%s\terror: %s\n", f.Status, f.Option, f.Detail)
		}
	}
	if result.Config == nil {
		return
	}
	fmt.Fprintln(table)
	for _, warning := range result.Warnings {
		fmt.Fprintln(table, "warning:", warning)
	}
	fmt.Fprintf(table, "\nWhile binlogmq runs, the dashboard is at %s. Give each process its own admin.listen.\n", dashboardURL(migrate.AdminListen))
	fmt.Fprintln(table, "\nSet these environment variables:")
	for _, v := range result.Variables {
		fmt.Fprintf(table, "  %s\t%s\n", v.Name, v.Purpose)
	}
}
