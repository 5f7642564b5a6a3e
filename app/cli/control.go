package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const processHelp = `To reach the running process, a command uses admin.listen and the token, or else
the socket in the state directory. An --admin address needs a token, but no
configuration file. BINLOGMQ_ADMIN_TOKEN overrides the configured token.`

// incidentCommands must work while the file is invalid, because an incident is when people edit it.
var incidentCommands = []string{"status", "recover", "pause", "resume"}

// onProcess makes cmd call run with access to the running process.
func (a *app) onProcess(cmd *cobra.Command, run func(context.Context, *operator.Operator) error) {
	a.adminFlags(cmd)
	cmd.Long += "\n\n" + processHelp
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, invalid := config.LoadWithoutSecrets(a.configPath)
		o := a.newOperator(cmd.Context(), cmp.Or(cfg, new(config.Config)))
		o.AnyProcess = a.adminURL != "" && !cmd.Flag("config").Changed
		o.Local = a.local
		a.namesUnknown = invalid != nil
		switch needsOnlyAdmin := slices.Contains(incidentCommands, cmd.Name()); {
		case invalid == nil:
		case needsOnlyAdmin && o.Attach(cmd.Context(), a.configPath):
			fmt.Fprintf(a.errs, "warning: the configuration is invalid, so only its sections admin and meta are used:\n%v\n", invalid)
		case o.AnyProcess:
		case needsOnlyAdmin && errcode.Of(invalid) != errcode.ConfigUnreadable:
			return configError{fmt.Errorf("%w\nno process with this configuration answers at admin.listen or in the state directory; if one is running, pass only its address, with --admin", invalid)}
		default:
			return configError{invalid}
		}
		return run(cmd.Context(), o)
	}
}

// onRunningDestination is onProcess for a command that works on one destination.
func (a *app) onRunningDestination(cmd *cobra.Command, run destinationFunc) {
	a.destinationFlag(cmd, "pipeline `name` (required if there are several)")
	a.onProcess(cmd, func(ctx context.Context, o *operator.Operator) error {
		if err := a.learnDestinations(ctx, o); err != nil {
			return err
		}
		i, err := choose("destination", a.destination, o.Config.DestinationNames())
		if err != nil {
			return err
		}
		return run(ctx, o, &o.Config.Destinations[i])
	})
}

// learnDestinations asks the process for the names, if there is no valid file.
func (a *app) learnDestinations(ctx context.Context, o *operator.Operator) error {
	if !a.namesUnknown {
		return nil
	}
	report, err := o.Status(ctx)
	for _, d := range report.Destinations {
		named := config.Destination{Name: d.Name}
		for _, s := range d.Sinks {
			named.Sinks = append(named.Sinks, config.Sink{Name: s.Name})
		}
		o.Config.Destinations = append(o.Config.Destinations, named)
	}
	return err
}

// chooseSink resolves --sink. A standby lists no sinks, so its answer decides.
func (a *app) chooseSink(d *config.Destination, name string) (string, error) {
	if a.namesUnknown && len(d.Sinks) == 0 && name != "" {
		return name, nil
	}
	i, err := choose("sink", name, sinkNames(d))
	if err != nil {
		return "", err
	}
	return d.Sinks[i].Name, nil
}

func (a *app) pauseCommand() *cobra.Command {
	return a.pauseOrResume(true, "paused", &cobra.Command{
		Use:   "pause",
		Short: "Stop publishing to a sink until it is resumed",
		Long: `Pause one sink, or all sinks of a pipeline, once the messages in flight are
confirmed. The pause survives restarts and takeovers, and can also be set while
binlogmq is stopped. Resume before the source purges the binlog; see "status".`,
		Example: "  binlogmq pause --sink orders\n  binlogmq pause --destination shop",
	})
}

func (a *app) resumeCommand() *cobra.Command {
	return a.pauseOrResume(false, "resumed", &cobra.Command{
		Use:        "resume",
		SuggestFor: []string{"unpause"},
		Short:      "Resume a paused sink, or retry a stopped one",
		Long:       "Continue at the saved position. This also retries a stopped sink or pipeline.",
		Example:    "  binlogmq resume --sink orders\n  binlogmq resume --destination shop",
	})
}

func (a *app) pauseOrResume(paused bool, done string, cmd *cobra.Command) *cobra.Command {
	sink := cmd.Flags().String("sink", "", "sink `name` (default: all)")
	a.completeSinks(cmd)
	a.onRunningDestination(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		subject := "all sinks of " + d.Name
		if *sink != "" {
			if _, err := a.chooseSink(d, *sink); err != nil {
				return err
			}
			subject = d.Name + "/" + *sink
		}
		target, err := o.SetPaused(ctx, d, *sink, paused)
		if err == nil {
			a.printf("%s %s (%s)", done, subject, targetText(target))
		}
		return err
	})
	return cmd
}

func (a *app) sinkRewindCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rewind --at POSITION",
		Short: "Publish earlier changes to one sink again",
		Long: `Make one sink repeat the changes since a position, then continue. Other sinks
keep running. If binlogmq is stopped, the rewind runs at the next start.

` + positionHelp,
		Example: "  binlogmq sink rewind --sink orders --at -1h\n  binlogmq sink rewind --sink orders --cancel",
	}
	var request admin.RewindRequest
	name := cmd.Flags().String("sink", "", "sink `name` (required if there are several)")
	cmd.Flags().StringVar(&request.At, "at", "", "the earlier `position`")
	cmd.Flags().BoolVar(&request.Cancel, "cancel", false, "end a rewind early")
	a.completeSinks(cmd)
	completeValues(cmd, "at", "earliest")
	a.yesFlag(cmd)
	a.onRunningDestination(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		return a.rewind(ctx, o, d, *name, request)
	})
	return cmd
}

func (a *app) rewind(ctx context.Context, o *operator.Operator, d *config.Destination, name string, request admin.RewindRequest) error {
	if request.Cancel == (request.At != "") {
		return errcode.CLIUsage.New("exactly one of --at and --cancel is required")
	}
	sink, err := a.chooseSink(d, name)
	outcome := "canceled"
	if err == nil && !request.Cancel {
		outcome = "requested; binlogmq status shows its lag"
		request.At, err = parsePosition("--at", request.At, time.Now())
	}
	if err != nil {
		return err
	}
	result, target, err := o.Rewind(ctx, d, sink, request, func() error { return requireSource(o.Config, d) })
	if err == nil && result.Moved != "" {
		a.printf("position moved (%s)", targetText(target))
	} else if err == nil {
		a.printf("rewind %s (%s)", outcome, targetText(target))
	}
	return err
}
