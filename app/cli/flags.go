package cli

import (
	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/config"
)

func (a *app) jsonFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.json, "json", false, "print JSON")
}

func (a *app) yesFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&a.yes, "yes", "y", false, "do not ask for confirmation")
}

func (a *app) adminFlags(cmd *cobra.Command) {
	cmd.PersistentFlags().StringVar(&a.adminURL, "admin", "", "`URL` of the running process (default: admin.listen, or its socket)")
	cmd.PersistentFlags().StringVar(&a.adminCA, "admin-ca", "", "CA `file` for the process's certificate")
}

func (a *app) destinationFlag(cmd *cobra.Command, help string) {
	cmd.Flags().StringVarP(&a.destination, "destination", "d", "", help)
	a.completeFromConfig(cmd, "destination", (*config.Config).DestinationNames)
}

// aliasFlag gives a flag a second name, which the help omits.
func aliasFlag(cmd *cobra.Command, alias, name string) {
	cmd.Flags().VarPF(cmd.Flag(name).Value, alias, "", "the same as --"+name).Hidden = true
}

func (a *app) completeSinks(cmd *cobra.Command) {
	a.completeFromConfig(cmd, "sink", func(cfg *config.Config) []string {
		i, err := choose("destination", a.destination, cfg.DestinationNames())
		if err != nil {
			return nil
		}
		return sinkNames(&cfg.Destinations[i])
	})
}

func (a *app) completeFromConfig(cmd *cobra.Command, flag string, names func(*config.Config) []string) {
	// Registration fails only for an undefined flag.
	_ = cmd.RegisterFlagCompletionFunc(flag, func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		cfg, err := config.LoadWithoutSecrets(a.configPath)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return names(cfg), cobra.ShellCompDirectiveNoFileComp
	})
}

func completeValues(cmd *cobra.Command, flag string, values ...string) {
	_ = cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}
