package cli

import (
	"cmp"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// Version is the release name, if the binary was linked with one.
var Version string

func version() string {
	if build, ok := debug.ReadBuildInfo(); ok {
		return cmp.Or(Version, build.Main.Version, "unknown")
	}
	return cmp.Or(Version, "unknown")
}

func (a *app) versionCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: "  binlogmq version --json",
		Args:    cobra.ArbitraryArgs,
		RunE: func(*cobra.Command, []string) error {
			if a.json {
				return a.printJSON(map[string]string{"version": version()})
			}
			a.printf("binlogmq %s", version())
			return nil
		},
	}
	a.jsonFlag(cmd)
	return cmd
}
