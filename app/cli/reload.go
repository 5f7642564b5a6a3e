package cli

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const environmentNote = "The process keeps the environment that it was started in. For a new value of a variable, restart it, or use password_file."

func (a *app) reloadCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reload",
		Short: "Apply the edited configuration file without a restart",
		Long: `Make the running process reread the file that it was started with. It checks the
new settings against the sources and brokers, then restarts only the sinks and
pipelines that changed. A bad file changes nothing.

With admin.advertise, all nodes check their files, and then all apply them.
Without it, reload each node of a cluster. The exit code is 1 if a running node
still has other settings afterwards, unless you pass --local.

A terminal omits the warnings that an earlier reload has reported. Piped output
marks them with "(repeated)".`,
		Example: "  binlogmq reload --dry-run\n  binlogmq reload",
	}
	var request admin.ReloadRequest
	cmd.Flags().BoolVar(&request.DryRun, "dry-run", false, "only validate and show the difference")
	cmd.Flags().BoolVar(&request.Force, "force", false, "do not check sources and brokers, and accept\nsettings that another node has replaced")
	cmd.Flags().BoolVar(&request.Prune, "prune", false, "delete the saved positions of removed sinks")
	a.jsonFlag(cmd)
	a.localFlag(cmd)
	a.onProcess(cmd, func(ctx context.Context, o *operator.Operator) error {
		result, err := o.Reload(ctx, request)
		switch rejection, rejected := errors.AsType[*operator.Rejection](err); {
		case rejected && rejection.Status == http.StatusBadRequest:
			a.printRefusal(err, rejection.Answer)
			return errReported
		case err != nil:
		case a.json:
			err = a.printJSON(result)
		default:
			a.printReload(result)
		}
		for _, d := range result.NotChecked {
			a.printNotChecked(d.Destination, d.Owner)
		}
		if err == nil && len(result.Errors) > 0 {
			return errReported
		}
		return err
	})
	return cmd
}

func (a *app) printReload(r admin.ReloadResult) {
	a.printf("%s: %s", r.Config, counted(len(r.Changes), "change"))
	for _, c := range r.Changes {
		switch {
		case c.Old == "":
			a.printf("  + %s: %s", c.Key, c.New)
		case c.New == "":
			a.printf("  - %s: %s", c.Key, c.Old)
		default:
			a.printf("  ~ %s: %s -> %s", c.Key, c.Old, c.New)
		}
	}
	label, outcome := "would", "dry run; nothing was changed"
	if r.Applied {
		label, outcome = "applied:", "configuration reloaded"
	}
	for _, action := range r.Actions {
		a.printf("%s %s", label, action)
	}
	for i, warning := range r.Warnings {
		repeated := slices.Contains(r.Repeated, warning) || slices.Contains(r.Warnings[:i], warning)
		warning, commands := cutTopicCommands(warning)
		if m := errcode.Parse(warning); !a.outIsTerminal && strings.Contains(m.Fix, "\n") {
			warning, commands = m.Summary(), m.Hint() // on one line, the commands could not be pasted
		}
		switch {
		case !a.outIsTerminal && repeated:
			a.printf("warning: (repeated) %s", withoutControls(warning))
		case !a.outIsTerminal:
			a.printf("warning: %s", withoutControls(warning))
		case !repeated || commands != "":
			a.showReloadWarning(warning, r.Config)
		}
		writeCommands(a.out, commands)
	}
	for _, node := range r.Nodes {
		a.printf("node %s: %s", withoutControls(node.Name), node.Outcome)
		if node.Error != "" || (r.Applied && node.URL == "") {
			outcome = "not all nodes have confirmed the reload"
		}
	}
	if slices.ContainsFunc(r.Errors, func(text string) bool { return errcode.Parse(text).Code == errcode.ClusterNodeNotReloaded }) {
		outcome = "not all nodes have the new settings"
	}
	a.printf("%s", outcome)
	if len(r.Changes)+len(r.Actions) == 0 {
		writeWrapped(a.out, "", environmentNote)
	}
	for _, problem := range r.Errors {
		if a.outIsTerminal {
			writeProblem(a.out, "", "ERROR", problem)
		} else {
			a.printf("ERROR: %s", withoutControls(problem))
		}
	}
}

func (a *app) showReloadWarning(text, configPath string) {
	m := errcode.Parse(text)
	if strings.Contains(m.Fix, "\n") {
		m.Fix = "list the steps with: " + errcode.Command("check --verbose", configPath)
	}
	var problem strings.Builder
	writeWrapped(&problem, "  ", "warning: "+withoutControls(m.Summary()))
	a.printf("%s", strings.TrimSpace(problem.String()))
	if m.Fix != "" {
		writeProse(a.out, "  ", "Fix: "+withoutControls(m.Hint()))
	}
}

// printRefusal puts the causes of a refused reload before the line that sums them up.
// Scripts get err as it is, because they match on its first code.
func (a *app) printRefusal(err error, answer string) {
	if _, isTerminal := terminalOf(a.errs); isTerminal {
		text := strings.Replace(answer, admin.ErrOrder.Error()+", so ", "", 1)
		if summary, causes, found := strings.Cut(text, ":\n"); found {
			text = causes + "\n" + summary
		}
		writeErrors(a.errs, "reload: refused", errcode.Received(strings.Replace(text, "\n"+errcode.ControlCheckFailed.Tag()+" ", "\n", 1)))
	} else {
		a.printError(err)
	}
	fromEnvironment := []errcode.Code{errcode.SourceLoginFailed, errcode.KafkaAuthentication, errcode.ConfigVariableUnset}
	if slices.ContainsFunc(fromEnvironment, func(c errcode.Code) bool { return strings.Contains(answer, c.Tag()) }) {
		writeWrapped(a.errs, "", environmentNote)
	}
}
