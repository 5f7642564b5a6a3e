package cli

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/migrate"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/userfile"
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
unsupported option would change messages, the command fails.

Further files may be the Connect worker's properties, a Compose file, a Strimzi
resource or a script that starts Maxwell. A script is never run.`,
		Example: `  binlogmq migrate connector.json connect-distributed.properties > config.yaml
  docker compose config | binlogmq migrate connector.json -
  binlogmq migrate connector.json --offsets offsets.json --debezium-version 2.7
  mysql -e 'SELECT * FROM maxwell.positions' |
    binlogmq migrate config.properties --offsets -
  binlogmq migrate start-maxwell.sh
  binlogmq migrate canal/conf/canal.properties`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, paths []string) error { return a.migrate(cmd.Context(), in, paths, offsets) },
	}
	f := cmd.Flags()
	f.StringVar(&offsets, "offsets", "", "`file` with Debezium's offsets or Maxwell's positions")
	f.StringVar(&in.Brokers, "kafka", "", "publish to these comma-separated Kafka `brokers`")
	f.StringArrayVar(&in.Set, "set", nil, "override an original `option=value` (repeatable)")
	f.StringSliceVar(&in.Ignore, "ignore", nil, "leave out these `options`; * is a wildcard")
	f.StringVar(&in.Connector, "connector", "", "`name` of the connector, Compose service or script line, if the file has several")
	f.StringVar(&in.DebeziumVersion, "debezium-version", "", "the running `version`, which decides the topic prefix and some defaults")
	f.BoolVar(&in.Widen, "widen", false, `turn expressions such as \d+ into wider wildcards`)
	return cmd
}

func (a *app) migrate(ctx context.Context, in migrate.Input, paths []string, offsets string) (err error) {
	if len(paths) == 0 {
		return errcode.CLIUsage.New("a configuration file of Debezium, Maxwell or Canal is required")
	}
	if offsets == "-" && slices.Contains(paths, "-") {
		return errcode.CLIUsage.New("only one file can come from standard input")
	}
	if in.Files, err = a.readInputs(ctx, paths); err != nil {
		return err
	}
	if offsets != "" {
		f, err := a.readInput(ctx, offsets, migrate.MaxOffsetsBytes)
		if err != nil {
			return err
		}
		in.Offsets = &f
	}
	in.CommandLine = migrateCommandLine(in, paths, offsets)
	result, err := migrate.Translate(in)
	printMigrationReport(a.errs, result)
	if code := errcode.Of(err); code == errcode.MigrateUnreadable || code == errcode.ConfigFileTooLarge {
		return configError{err}
	} else if err != nil {
		return err
	}
	_, err = a.out.Write(result.Config)
	return err
}

// migrateCommandLine repeats the command without --ignore. It hides the values of
// --set that may be secrets.
func migrateCommandLine(in migrate.Input, paths []string, offsets string) string {
	words := slices.Concat([]string{"binlogmq", "migrate"}, paths)
	for _, flag := range [][2]string{{"--offsets", offsets}, {"--kafka", in.Brokers}, {"--connector", in.Connector}, {"--debezium-version", in.DebeziumVersion}} {
		if flag[1] != "" {
			words = append(words, flag[:]...)
		}
	}
	for _, assignment := range in.Set {
		words = append(words, "--set", secretOption.ReplaceAllString(assignment, "${1}SECRET"))
	}
	if in.Widen {
		words = append(words, "--widen")
	}
	for i, word := range words {
		words[i] = errcode.ShellWord(word)
	}
	return strings.Join(words, " ")
}

var secretOption = regexp.MustCompile(`(?is)^([^=]*?\.salt\.|[^=]*(?:pass|secret|token|jaas|auth|credential|ssl\.key|url)[^=]*=).*`)

// readInputs reads the files, and those that belong to a single file.
func (a *app) readInputs(ctx context.Context, paths []string) (files []migrate.File, err error) {
	total := 0
	for i := 0; i < len(paths); i++ {
		f, err := a.readInput(ctx, paths[i], migrate.MaxInputBytes)
		if err != nil {
			return nil, err
		}
		if total += len(f.Data); total > migrate.MaxInputBytes {
			return nil, configError{userfile.TooLarge("the total of the files up to "+f.Name, migrate.MaxInputBytes)}
		}
		if files = append(files, f); len(paths) == 1 {
			paths = slices.Concat(paths, migrate.RelatedFiles(f))
		}
	}
	return files, nil
}

func (a *app) readInput(ctx context.Context, path string, limit int64) (migrate.File, error) {
	text, err := interruptible(ctx, func() ([]byte, error) {
		if path == "-" {
			return userfile.ReadFrom(a.stdin, "standard input", limit)
		}
		return userfile.Read(path, limit)
	})
	switch {
	case err == nil:
		return migrate.File{Name: path, Data: []byte(text)}, nil
	case ctx.Err() != nil:
		return migrate.File{}, err
	case errcode.Of(err) == "":
		err = errcode.MigrateUnreadable.Errorf("%w", err).WithFix("pass the path of a readable file")
	}
	return migrate.File{}, configError{err}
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
	fmt.Fprintf(table, "\nWhile binlogmq runs, the dashboard is at %s. Give each process its own admin.listen.\n", factory.DashboardURL(migrate.AdminListen, false))
	fmt.Fprintln(table, "\nSet these environment variables:")
	for _, v := range result.Variables {
		fmt.Fprintf(table, "  %s\t%s\n", v.Name, v.Purpose)
	}
}
