package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// release is the version of this source. The Makefile reads this line, and
// TestFilesNameTheRelease lists the files that repeat it.
const release = "1.1.0"

// Version is the version that the binary was linked with, if any.
var Version string

// pseudoVersion matches the module version that Go gives an untagged commit.
var pseudoVersion = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{8})[0-9a-f]{4}(\+dirty)?$`)

func version() string {
	build, _ := debug.ReadBuildInfo()
	return cmp.Or(Version, versionOf(cmp.Or(build, new(debug.BuildInfo)).Main.Version))
}

// versionOf converts the version of the main module to what the Makefile computes for the same commit.
func versionOf(module string) string {
	if m := pseudoVersion.FindStringSubmatch(module); m != nil {
		committed, _ := time.Parse("20060102150405", m[1]) // the go command has validated it
		return fmt.Sprintf("%s+%d.g%s%s", release, committed.Unix(), m[2], strings.Replace(m[3], "+", ".", 1))
	}
	if tag, tagged := strings.CutPrefix(module, "v"); tagged {
		return tag
	}
	return release
}

func (a *app) versionCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Long: `A build of a tag prints the tag's version. Any other prints ` + release + `+TIME.gHASH,
with the Unix time and hash of its commit, or only ` + release + ` if git was not available.
A version that ends in "dirty" has uncommitted changes.`,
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
