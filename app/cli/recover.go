package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

func (a *app) recoverCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "recover",
		SuggestFor: []string{"fix", "repair", "retry"},
		Short:      "Show what has stopped, and get it running again",
		Long: `List each pipeline or sink that has stopped, with the recommended action and
the other choices.

--choice applies one to the stops that offer it, and changes nothing else. --yes
alone only retries, and not if the stop suggests another process, cluster or binlog.
--choice retry also ends the pause after a refused login.

It also lists the tables that differ from their topics. Three choices apply to them:
  delete       approves what a repair has withheld
  acknowledge  clears drift records without a repair
  adopt        deletes another producer's keys that have no row; needs --tables

The command works on the running process, or on the saved state if none runs.
It waits up to 20 seconds for the stopped change to pass, and says so if the
outcome is not known yet.
The exit code is 1 if a stop remains, the choice could not change a listed
record, or a pipeline's owner does not answer.

It also lists errors that the process keeps retrying. --json has them in
"blocked", and a choice whose outcome is not known yet in "unconfirmed". Neither
changes the exit code.`,
		Example: `  binlogmq recover
  binlogmq recover --choice skip --yes
  binlogmq recover --sink orders --choice snapshot`,
	}
	r := &recoverRun{app: a}
	cmd.Flags().StringVar(&r.sink, "sink", "", "only the sink or client with this `name`")
	cmd.Flags().StringVar(&r.choice, "choice", "", "apply the choice with this `name`")
	cmd.Flags().StringVar(&r.at, "at", "", "apply the choice only to a stop at this `transaction`, as in the printed command")
	cmd.Flags().StringVar(&r.tables, "tables", "", "with acknowledge, delete or adopt, only these tables, as comma-separated `patterns`")
	a.completeSinks(cmd)
	completeValues(cmd, "choice", recovery.Names...)
	a.yesFlag(cmd)
	a.jsonFlag(cmd)
	a.localFlag(cmd)
	a.destinationFlag(cmd, "only the pipeline with this `name`")
	a.onProcess(cmd, func(ctx context.Context, o *operator.Operator) error {
		err := r.run(ctx, o)
		if err == nil && r.incomplete {
			return errReported
		}
		return err
	})
	return cmd
}

// recoverRun is one invocation.
type recoverRun struct {
	*app
	sink, choice, at, tables string

	operator   *operator.Operator
	selected   []*config.Destination
	unhealthy  bool // the whole process
	incomplete bool // the owner of a selected destination does not answer
	skipped    bool // a selected destination was not checked, for any reason
	output     struct {
		operator.Target
		Stops     []admin.Stop `json:"stops"`             // before any choice
		Remaining []admin.Stop `json:"remaining"`         // afterwards
		Blocked   []blockage   `json:"blocked,omitempty"` // likewise

		Unconfirmed bool `json:"unconfirmed,omitempty"` // the process was not seen to pass the stopped change

		Drift  []admin.SinkDrift      `json:"drift,omitempty"`        // before any choice
		Tables []admin.SinkTableState `json:"table_states,omitempty"` // likewise

		Unchanged []admin.SinkDrift `json:"unchanged,omitempty"` // those of Drift that the choice could not change
	}
}

func (r *recoverRun) run(ctx context.Context, o *operator.Operator) error {
	if r.choice != "" {
		if _, err := choose("choice", r.choice, recovery.Names); err != nil {
			return err
		}
	}
	if r.json && r.choice != "" && !r.yes {
		return errcode.CLIUsage.New("--json with --choice needs --yes")
	}
	if r.choice == drift.Adopt && len(tablefilter.SplitList(r.tables)) == 0 {
		return errcode.CLIUsage.New("--choice adopt needs --tables, because it deletes keys that another producer wrote")
	}
	r.operator = o
	var err error
	r.selected, err = r.destinations(ctx)
	if err != nil {
		return err
	}
	switch {
	case r.choice == drift.Adopt:
		return r.adopt(ctx)
	case drift.IsChoice(r.choice):
		return r.applyToDrift(ctx)
	case r.tables != "":
		return errcode.CLIUsage.New("--tables needs --choice acknowledge, delete or adopt")
	}
	if r.choice == recovery.Retry {
		for _, d := range r.selected {
			o.EndLoginPauses(ctx, d)
		}
	}
	out := &r.output
	if out.Stops, err = r.list(ctx); err != nil {
		return err
	}
	out.Remaining = out.Stops
	if !r.json {
		r.printStops(out.Stops, r.choice)
		if r.choice == "" {
			r.printTables()
		}
	}
	applied, err := r.apply(ctx)
	if err != nil {
		return err
	}
	if applied {
		out.Unconfirmed = out.Running && !awaitPassed(ctx, out.Stops, o.Status)
		if out.Remaining, err = r.list(ctx); err != nil {
			return err
		}
	}
	if r.json {
		err = r.printJSON(out)
	} else if applied {
		r.printOutcome()
	}
	// A choice has done its work even if the next transaction stops the pipeline again.
	if err == nil && slices.ContainsFunc(out.Remaining, func(now admin.Stop) bool {
		return slices.ContainsFunc(out.Stops, func(was admin.Stop) bool { return was.ID == now.ID && was.Destination == now.Destination })
	}) {
		return errReported
	}
	return err
}

// destinations returns those that the flags select, and that this process may own.
func (r *recoverRun) destinations(ctx context.Context) (selected []*config.Destination, err error) {
	cfg := r.operator.Config
	if err := r.learnDestinations(ctx, r.operator); err != nil {
		return nil, err
	}
	if err := r.checkDestinationFilter(cfg); err != nil {
		return nil, err
	}
	var sinks []string
	for i := range cfg.Destinations {
		d := &cfg.Destinations[i]
		if r.destination != "" && d.Name != r.destination {
			continue
		}
		sinks = append(sinks, sinkNames(d)...)
		if clients := cfg.Canal != nil || len(d.Sinks) == 0; r.sink == "" || clients || slices.Contains(sinkNames(d), r.sink) {
			selected = append(selected, d)
		}
	}
	if len(selected) == 0 {
		_, err = choose("sink", r.sink, sinks)
	}
	return selected, err
}

func (r *recoverRun) list(ctx context.Context) ([]admin.Stop, error) {
	stops := []admin.Stop{}
	var elsewhere []error
	r.output.Drift, r.output.Tables = nil, nil
	silent := r.silentOwners(ctx)
	r.incomplete = false
	for _, d := range r.selected {
		if err := silent[d.Name]; err != nil {
			r.incomplete = true
			elsewhere = append(elsewhere, err)
			continue
		}
		result, target, err := r.operator.Recover(ctx, d, admin.RecoverRequest{Sink: r.sink})
		if err != nil && strings.Contains(err.Error(), admin.ErrElsewhere.Error()) {
			elsewhere = append(elsewhere, err)
		} else if err != nil {
			return nil, err
		}
		stops, r.output.Target = append(stops, result.Stops...), target
		if !drift.IsChoice(r.choice) {
			result.Drift = driftWithoutKept(result.Drift, result.Tables)
		}
		r.output.Drift = append(r.output.Drift, result.Drift...)
		r.output.Tables = append(r.output.Tables, result.Tables...)
	}
	if len(elsewhere) == len(r.selected) {
		return nil, errors.Join(elsewhere...)
	}
	r.skipped = len(elsewhere) > 0
	for _, err := range elsewhere {
		fmt.Fprintf(r.errs, "not checked: %v\n", err)
	}
	r.findBlocked(ctx, stops)
	return stops, nil
}

// apply applies the choice to the listed stops, or with --yes alone a safe retry.
func (r *recoverRun) apply(ctx context.Context) (applied bool, err error) {
	name := cmp.Or(r.choice, recovery.Retry)
	chosen := map[string][]string{} // stop IDs by destination
	for _, s := range r.output.Stops {
		if r.at != "" && s.Transaction != r.at {
			continue
		}
		if slices.ContainsFunc(s.Choices, func(c admin.Choice) bool { return c.Name == name && (r.choice != "" || r.yes && c.Safe) }) {
			chosen[s.Destination] = append(chosen[s.Destination], s.ID)
		}
	}
	switch {
	case len(chosen) == 0 && r.at != "" && len(r.output.Stops) > 0:
		return false, errcode.ControlChoiceInvalid.Errorf("no stop at %q offers the choice %q", r.at, name).WithFix("use one of the listed commands")
	case len(chosen) == 0 && r.choice != "" && len(r.output.Stops) > 0:
		return false, errcode.ControlChoiceInvalid.Errorf("no stop offers the choice %q", r.choice).WithFix("use one of the listed choices")
	case len(chosen) == 0:
		return false, nil
	}
	if !r.json {
		r.printf("\nApplying: %s", name)
	}
	if err := r.confirm(ctx); err != nil {
		return false, err
	}
	for _, d := range r.selected {
		if ids := chosen[d.Name]; len(ids) > 0 {
			if _, _, err := r.operator.Recover(ctx, d, admin.RecoverRequest{Sink: r.sink, Choice: name, Stops: ids}); err != nil {
				return false, err
			}
		}
	}
	r.output.Stops = slices.Clone(r.output.Stops)
	for i := range r.output.Stops {
		if s := &r.output.Stops[i]; slices.Contains(chosen[s.Destination], s.ID) {
			s.Applied = name
		}
	}
	return true, nil
}
