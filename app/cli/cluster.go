package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (a *app) localFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&a.local, "local", false, "only the contacted node, even with admin.advertise")
}

func (a *app) printNotChecked(destination, owner string) {
	fmt.Fprintf(a.errs, "not checked: pipeline %s (owner: %s)\n", destination, withoutControls(cmp.Or(owner, "none")))
}

// printNodes shows the nodes of a cluster's report.
func (a *app) printNodes(report *admin.Report) {
	for _, node := range report.Nodes {
		owned := 0
		for _, d := range report.Destinations {
			if d.OwnerNode == node.Name {
				owned++
			}
		}
		state := "version " + node.Version
		switch {
		case strings.Contains(node.Error, cluster.OtherToken), errcode.Parse(node.Error).Code == errcode.AdminUnauthorized:
			state = "HAS ANOTHER TOKEN"
		case node.Error != "" && node.Version == "":
			state = "DOES NOT ANSWER"
		case node.Error == "" && node.URL == "":
			state = "not checked"
		}
		a.printf("node %s: %s, %s", withoutControls(node.Name), counted(owned, "pipeline"), state)
		a.field("warning", withoutControls(node.Warning))
		a.printProblem("", node.Error, admin.PastError{}, time.Time{})
	}
}

// silentOwners returns an error for each destination whose owner does not answer. Asking for
// each of them would take a timeout each time.
func (r *recoverRun) silentOwners(ctx context.Context) map[string]error {
	if r.operator.Config.Admin.Advertise == "" && r.operator.AdminURL == "" {
		return nil
	}
	silent := map[string]error{}
	report, _ := r.operator.Status(ctx) // the listing reports an error
	for _, d := range report.Destinations {
		if errcode.Parse(d.Error).Code == errcode.ClusterNodeUnreachable {
			silent[d.Name] = fmt.Errorf("pipeline %s: %w", d.Name, errcode.Received(withoutControls(d.Error)))
		}
	}
	return silent
}
