package cli

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
)

// printNoStops says what needs the operator although nothing has stopped.
func (r *recoverRun) printNoStops() {
	out := &r.output
	anyTable := func(state string) bool {
		return slices.ContainsFunc(out.Tables, func(t admin.SinkTableState) bool { return t.State == state })
	}
	summary := "nothing to recover"
	switch {
	case r.incomplete:
		summary = "nothing has stopped on the nodes that answer"
	case len(out.Blocked) > 0:
		summary = "nothing has stopped, but a sink cannot publish"
	case slices.ContainsFunc(out.Drift, func(d admin.SinkDrift) bool { return d.NeedsApproval }):
		summary = "nothing has stopped, but deletes wait for approval"
	case slices.ContainsFunc(out.Drift, func(d admin.SinkDrift) bool { return d.Outbox }):
		summary = "nothing has stopped, but outbox events may be missing"
	case anyTable(admin.TableNeedsApproval):
		summary = "nothing has stopped, but a table needs approval"
	case anyTable(admin.TableCannotConverge):
		summary = "nothing has stopped, but a table cannot converge"
	case slices.ContainsFunc(out.Tables, func(t admin.SinkTableState) bool { return t.State == admin.TableUnchecked && t.Fix != "" }):
		summary = "nothing has stopped, but a topic may differ from its table"
	case r.unhealthy:
		summary = "nothing that you selected has stopped"
	case r.skipped:
		summary = "nothing to recover in the pipelines that were checked"
	}
	r.printf("%s (%s)", summary, targetText(out.Target))
	if r.unhealthy && len(out.Blocked) == 0 {
		r.printf("The process is unhealthy: it is retrying, or something that you did not select has stopped; see: binlogmq status")
	}
}

type sinkKey struct{ destination, sink string }

// printTables lists the drift records and the table states.
func (r *recoverRun) printTables() {
	records, tables := slices.Clone(r.output.Drift), slices.Clone(r.output.Tables)
	shown, repairing := map[[3]string]bool{}, map[sinkKey]bool{}
	for _, t := range tables {
		shown[[3]string{t.Destination, t.Sink, t.Table}] = differs(t.TableState)
		if t.State == admin.TableRepairing {
			repairing[sinkKey{t.Destination, t.Sink}] = true
		}
	}
	records = slices.DeleteFunc(records, func(d admin.SinkDrift) bool {
		summarized := repairing[sinkKey{d.Destination, d.Sink}] && inTableStates(d.Drift)
		return summarized || shown[[3]string{d.Destination, d.Sink, d.Table}]
	})
	r.printDrift(records)

	if len(tables) > 0 {
		r.printf("\nTable states:")
	}
	together := sinksWithManyApprovals(r.output.Drift)
	slices.SortStableFunc(tables, func(a, b admin.SinkTableState) int { return compareUrgency(a.TableState, b.TableState) })
	for _, t := range tables {
		r.printf("  %s", tableStateText(t.Destination+"/"+t.Sink, t.TableState, time.Now()))
		if t.Choice != drift.ApproveDelete || !slices.Contains(together, sinkKey{t.Destination, t.Sink}) {
			r.printTableFix(t.TableState)
		}
	}
	if r.choice != "" {
		return
	}
	for _, s := range together {
		command := executor.Command(r.operator.Config.Path(), s.destination, s.sink, "")
		r.printf("\nIf the source is right, approve all waiting tables of %s/%s at once, or select some with --tables:", s.destination, s.sink)
		r.printf("    $ %s --choice %s", withoutControls(command), drift.ApproveDelete)
	}
}

// sinksWithManyApprovals returns the sinks for which the choice delete covers several tables.
func sinksWithManyApprovals(records []admin.SinkDrift) (sinks []sinkKey) {
	firstTable := map[sinkKey]string{}
	for _, d := range records {
		switch key := (sinkKey{d.Destination, d.Sink}); {
		case !d.NeedsApproval:
		case firstTable[key] == "":
			firstTable[key] = d.Table
		case firstTable[key] != d.Table && !slices.Contains(sinks, key):
			sinks = append(sinks, key)
		}
	}
	return sinks
}
