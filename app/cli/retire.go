package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (a *app) retireCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "retire",
		SuggestFor: []string{"decommission", "delete", "remove", "uninstall"},
		Short:      "Remove the state and markers of a sink or pipeline for good",
		Long: `Remove the saved state, the identity markers and Pulsar's held subscriptions of
a pipeline, or of one sink. Stop binlogmq first, and edit the configuration
afterwards. Data topics and the markers of other pipelines stay.

The command shows the unpublished changes and the held messages that Pulsar
will delete, and asks. If it is interrupted, run it again.

retire needs the brokers, but not the source. It searches only the configured
brokers. Kafka's cursor topic, output files and registered schemas stay. If the
state is lost, it prints the commands that take the marker over.

On Pulsar, binlogmq-hold stays where another sink published last, or shares the
marker and the topic template. With admin_url, the marker topic is deleted,
unless a later sink of that name needs its last sequence.`,
		Example: "  binlogmq retire\n  binlogmq retire --destination shop --sink orders",
	}
	sink := cmd.Flags().String("sink", "", "only the sink with this `name`")
	a.completeSinks(cmd)
	a.yesFlag(cmd)
	a.onDestination(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		if *sink == "" && cmd.Flag("sink").Changed { // an unset shell variable must not select everything
			return errcode.CLIUsage.New("--sink is empty").WithFix("name a sink, or omit the flag to retire the whole pipeline")
		}
		key := fmt.Sprintf("destinations[%d].sinks", slices.Index(o.Config.DestinationNames(), d.Name))
		if i := slices.Index(sinkNames(d), *sink); i >= 0 {
			key += fmt.Sprintf("[%d]", i)
		}
		if err := o.Config.RequireSecrets(key); err != nil {
			return configError{err}
		}
		return o.Retire(ctx, d, *sink)
	})
	return cmd
}
