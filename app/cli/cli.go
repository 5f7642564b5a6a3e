// Package cli implements the command line: flags, help, prompts and output. The
// work is done by packages engine and operator.
package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Exit codes.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2 // invalid arguments or configuration
)

// configError marks an invalid configuration, which exits with exitUsage.
type configError struct{ error }

func (e configError) Unwrap() error { return e.error }

// errReported means that the command has already printed its failure.
var errReported = errors.New("failure already reported")

// interrupted replaces the errors of the requests that a signal has canceled.
func interrupted(ctx context.Context) error {
	return fmt.Errorf("interrupted before it finished (%w)", context.Cause(ctx))
}

// app holds the streams and shared flags of one invocation.
type app struct {
	abort     context.Context // ends a graceful shutdown early
	stdin     io.Reader
	answers   *bufio.Reader // buffers stdin across prompts
	out, errs io.Writer

	outIsTerminal bool // otherwise errors are not wrapped, and check and reload omit nothing
	local         bool
	namesUnknown  bool // no valid file lists the destinations and sinks

	configPath  string
	destination string
	adminURL    string
	adminCA     string
	yes         bool
	json        bool
}

// Run executes a command line and returns the exit code. The end of stop starts
// a graceful shutdown, and the end of abort cuts it short.
func Run(stop, abort context.Context, args []string, in io.Reader, out, errs io.Writer) int {
	a := &app{abort: abort, stdin: in, answers: bufio.NewReader(io.LimitReader(in, maxAnswerBytes)), out: out, errs: errs}
	_, a.outIsTerminal = terminalOf(out)
	root := a.rootCommand()
	root.SetArgs(append([]string{}, args...)) // cobra reads os.Args for nil
	cmd, err := root.ExecuteContextC(stop)
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, errReported):
		return exitFailed
	case errors.As(err, new(configError)):
		fmt.Fprintf(errs, "binlogmq: %v\n", err)
		return exitUsage
	case errcode.Of(err) == errcode.CLIUsage:
		fmt.Fprintf(errs, "binlogmq: %v\nRun '%s --help' for usage.\n", err, cmd.CommandPath())
		return exitUsage
	}
	a.printError(errcode.CLIFailed.Wrap(err))
	return exitFailed
}

// Commands returns the command tree for the generated reference. Use [Run] to execute it.
func Commands() *cobra.Command { return new(app).rootCommand() }

func (a *app) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use: "binlogmq",
		Long: `binlogmq is change data capture (CDC) for MySQL and MariaDB. It reads the binlog
and publishes every row change to Kafka, Pulsar or a file.

Exit codes: 0 success, 1 failure, 2 invalid arguments or configuration.`,
		Example: `  binlogmq tail mysql://user@localhost/shop   # print changes, with no setup
  binlogmq init                               # write and check config.yaml
  binlogmq run                                # publish`,
		Version:       version(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetOut(a.out)
	root.SetErr(a.errs)
	root.SetVersionTemplate("binlogmq {{.Version}}\n")
	hideBoolValues(root)
	root.SetFlagErrorFunc(flagError)
	root.PersistentFlags().StringVarP(&a.configPath, "config", "c", "config.yaml", "configuration `file`")
	_ = root.MarkPersistentFlagFilename("config", "yaml", "yml") // the flag exists
	addGroup(root, "Starting", a.initCommand(), a.checkCommand(), a.runCommand(), a.tailCommand(),
		a.previewCommand(), a.migrateCommand(), a.recipeCommand())
	addGroup(root, "Operating", a.statusCommand(), a.recoverCommand(), a.reloadCommand(), a.pauseCommand(),
		a.resumeCommand(), a.snapshotCommand(), a.verifyCommand(), a.retireCommand())
	addGroup(root, "Advanced", a.cursorCommand(), a.sinkCommand(), a.schemaCommand(), a.versionCommand())
	root.SetHelpCommandGroupID("Advanced")
	root.SetCompletionCommandGroupID("Advanced")
	root.InitDefaultCompletionCmd()
	walk(root, func(cmd *cobra.Command) {
		if cmd.HasSubCommands() {
			cmd.Args, cmd.RunE, cmd.SuggestionsMinimumDistance = cobra.ArbitraryArgs, requireSubcommand, 2
		} else if cmd.Args == nil {
			cmd.Args = maxArgs(0)
		}
	})
	return root
}

// addGroup adds commands that the help lists under one heading.
func addGroup(root *cobra.Command, name string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: name, Title: name + ":"})
	for _, cmd := range commands {
		cmd.GroupID = name
	}
	root.AddCommand(commands...)
}

// hideBoolValues keeps "[=true|false]" out of the help. pflag prints it for values that have IsBoolFlag.
func hideBoolValues(root *cobra.Command) {
	usage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		cmd.Flags().AddFlagSet(cmd.InheritedFlags())
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() == "bool" {
				f.Value = struct{ pflag.Value }{f.Value}
			}
		})
		return usage(cmd)
	})
}

func walk(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, child := range cmd.Commands() {
		walk(child, visit)
	}
}

func (a *app) printf(format string, args ...any) { fmt.Fprintf(a.out, format+"\n", args...) }

func (a *app) printJSON(v any) error {
	encoder := json.NewEncoder(a.out)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	return encoder.Encode(v)
}
