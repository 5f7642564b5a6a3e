package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/verify/policy"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// The obstacles that prevent a comparison. CheckedTable.Problem describes them.
const (
	NotComparable policy.Obstacle = "not_comparable"
	Failing       policy.Obstacle = "failing"
)

// remedy explains an obstacle. One that an approval overcomes has a choice or a command,
// and any other a change.
type remedy struct {
	reason  string // with a verb for the number of keys
	choice  string
	command string
	change  string
}

const useNewTopic = "publish the table to a new topic"

var remedies = map[policy.Obstacle]remedy{
	policy.DeleteLimit:    {reason: "%d deletes exceed auto_repair.max_deletes; check that the source is right", choice: ApproveDelete},
	policy.DroppedTable:   {reason: "the table was dropped or renamed, and %d of its keys remain", choice: ApproveDelete},
	policy.NoTombstones:   {reason: "only tombstones can remove %d keys, and the sink's consumers get none otherwise", choice: ApproveDelete},
	policy.OtherPartition: {reason: "%d keys may be in another partition than their rows; a consumer that reads their tombstones last loses the rows", choice: ApproveDelete},
	policy.OtherFormat:    {reason: "%d keys of this sink have messages in another format", choice: ApproveDelete},
	policy.OutsideFilter:  {reason: "the rows of %d keys exist, but do not pass the sink's filter", choice: ApproveDelete},
	policy.MovedRows:      {reason: "rows may have moved to keys that have no message; the approval publishes all such rows first (%d keys in all)", choice: ApproveDelete},
	policy.SilentProducer: {reason: "%d keys have no row, and another producer wrote them; adopt them only if this sink has replaced that producer", choice: Adopt},
	policy.Exclusion:      {reason: "an excluded table was renamed to this name; exclude it too, or publish its %d rows", command: "verify --repair --delete-extra --strict"},

	policy.ActiveProducer: {reason: "%d keys have no row, and their producer has written since this sink first started", change: "have that producer delete them, or " + useNewTopic},
	policy.AtLeastOnce:    {reason: "%d keys have no row, and at_least_once deletes nothing", change: "set kafka.delivery: sequenced, and reload"},
	policy.ProtectedKey:   {reason: "%d outdated keys may show values that column rules hide, so they are never sent again", change: useNewTopic + ", and delete this one"},
	policy.ColumnsChanged: {reason: "%d messages predate a change of columns or column rules", change: "set auto_repair.after_alter: true, and reload"},
	policy.TopicExpires:   {reason: "%d rows have no message, and the topic expires messages", change: "compact the topic"},
	policy.TopicMissing:   {reason: "the topic for %d rows does not exist", change: "set kafka.topics.create: true and kafka.topics.recreate: true, and reload"},
	policy.Oversized:      {reason: "rows do not fit the topic (%d keys differ)", change: "set oversize: stub and reload, or raise the topic's size limit (and max_message_bytes, if it is set)"},
	policy.Ineffective:    {reason: "%d keys still differ after two repairs", change: "stop the unlogged writes to them; binlogmq verify lists the keys"},
}

// command returns a command line for a table. path is the configuration file, or "".
func (t SinkTable) command(path string, d *config.Destination, line string) string {
	name, flags, _ := strings.Cut(line, " ")
	return errcode.Command(name, path, "--destination", d.Name, "--sink", t.Sink, "--tables", tablefilter.JoinList(t.Pattern())) + " " + flags
}

// Describe returns the state of the table. Every report takes it from here.
func (t *TableDrift) Describe(path string, d *config.Destination) admin.TableState {
	out := admin.TableState{Table: t.Name(), Topic: t.Topic, State: admin.TableUnchecked, AbsentRows: t.Absent, OtherKeys: t.Others.Keys}
	if !t.Others.Adopted && t.activeProducer() == "" {
		out.AdoptableKeys, out.Counted = t.Others.Adoptable, t.Others.Counted
	}
	for _, r := range t.Records {
		if out.Since.IsZero() || r.Since.Before(out.Since) {
			out.Since = r.Since
		}
		if r.needsApproval() {
			out.DeletesWaiting += r.Waiting
		}
	}
	switch {
	case t.Obstacle != "":
		out.Since = cmp.Or(out.Since, t.Checked)
		t.describeObstacle(&out, path, d)
	case len(t.Records) > 0:
		out.State, out.Reason = admin.TableRepairing, string(t.Records[0].Cause)+": "+t.Records[0].Detail
	case t.Problem == "" && t.Equal.After(t.Audit.Output.Since):
		out.State, out.Since = admin.TableEqual, t.Equal
	}
	return out
}

func (t *TableDrift) describeObstacle(out *admin.TableState, path string, d *config.Destination) {
	r, known := remedies[t.Obstacle]
	if t.Obstacle == policy.SilentProducer && t.activeProducer() != "" {
		r = remedies[policy.ActiveProducer]
	}
	out.State, out.Reason = admin.TableCannotConverge, t.Problem
	if known {
		out.Reason = fmt.Sprintf(r.reason, t.Blocked)
	}
	if r.choice != "" {
		r.command = "recover --choice " + r.choice
	}
	if r.command != "" {
		out.State, out.Choice, out.Fix = admin.TableNeedsApproval, r.choice, t.command(path, d, r.command)
	} else if out.Fix = cmp.Or(t.Fix, r.change); out.Fix == "" {
		out.Fix = "delete its keys or its topic, then run: " + t.command(path, d, "recover --choice "+Acknowledge)
	}
}

// activeProducer returns a producer of the adoptable keys that has written to any of the
// sink's topics since the sink first started, or "".
func (t *TableDrift) activeProducer() string {
	for _, name := range t.Others.Producers {
		if slices.Contains(t.Audit.ActiveProducers, name) {
			return name
		}
	}
	return ""
}

// Tables returns what is known about each table that a sink publishes or that has drift.
func (l *DriftLog) Tables(sink string) (all []*TableDrift) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var shared []DriftRecord
	own := map[SinkTable][]DriftRecord{}
	for _, r := range l.state.Records {
		switch {
		case r.Sink != sink:
		case r.Table == "" && !r.Compared:
			shared = append(shared, r)
		default:
			own[r.SinkTable] = append(own[r.SinkTable], r)
		}
	}
	listed, running := l.listed[sink]
	for name, t := range l.tables {
		if _, ok := own[name]; !ok && !running && name.Sink == sink && (t.Obstacle != "" || t.Others.Keys > 0) {
			own[name] = nil
		}
	}
	for _, table := range listed {
		t := l.of(table.SinkTable, table.Topic, own[table.SinkTable], shared)
		t.Topic, all = table.Topic, append(all, t)
		delete(own, table.SinkTable)
	}
	for name, records := range own {
		all = append(all, l.of(name, "", records, nil))
	}
	for _, t := range all {
		l.inheritObstacle(t)
	}
	slices.SortFunc(all, func(a, b *TableDrift) int {
		return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(a.Table, b.Table))
	})
	return all
}

// inheritObstacle applies an obstacle of the whole sink to one of its tables.
func (l *DriftLog) inheritObstacle(t *TableDrift) {
	if whole := l.tables[SinkTable{Sink: t.Sink}]; whole != nil && (whole.Uncovered || whole.Obstacle == Failing) {
		t.Obstacle, t.Problem, t.Fix = whole.Obstacle, whole.Problem, whole.Fix
	}
}

// Describe converts a record for display. path is the configuration file, or "".
func (l *DriftLog) Describe(r *DriftRecord, path string, d *config.Destination) admin.Drift {
	l.mu.Lock()
	t := l.of(r.SinkTable, "", nil, nil)
	l.inheritObstacle(t)
	l.mu.Unlock()
	out := admin.Drift{Table: r.Name(), Cause: string(r.Cause), Detail: r.Detail, Since: r.Since, Last: r.Last, NeedsApproval: r.needsApproval()}
	i := slices.IndexFunc(d.Sinks, func(s config.Sink) bool { return s.Name == r.Sink })
	repairable := i >= 0 && d.Sinks[i].File == nil && t.Obstacle != NotComparable
	switch table := t.Describe(path, d); {
	case out.NeedsApproval:
		out.Fix, out.DeletesWaiting = r.command(path, d, "recover --choice "+ApproveDelete), r.Waiting
	case table.State == admin.TableNeedsApproval:
		out.Fix = table.Fix
	case !repairable || r.Cause == event.DriftDrop: // the verify command would not help
		out.Fix = r.command(path, d, "recover --choice "+Acknowledge)
	case r.Cause == event.DriftTopicRecreated || r.Cause == event.DriftCluster:
		out.Fix = r.command(path, d, "verify --repair --strict")
	default:
		out.Fix = r.command(path, d, "verify --repair --delete-extra")
	}
	out.Automatic = repairable && t.Obstacle == "" && !out.NeedsApproval && (d.Sinks[i].AutoRepair != nil || r.Requested)
	return out
}
