package drift

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// remedy explains an obstacle.
type remedy struct {
	reason string // with a verb for the number of keys
	Fix
}

const (
	useNewTopic   = "publish the table to a new topic"
	grantReadThen = "grant READ on the topic if it is missing, then run: "
	repairCommand = "verify --repair --delete-extra"
	strictCommand = repairCommand + " --strict" // also publishes the rows that verify cannot judge

	rewindAlternative = "a repair restores only the current rows; `binlogmq sink rewind` restores each change, but duplicates those that were not lost"
)

// NoKeyProblem is why a table without a key cannot be compared.
const NoKeyProblem = "the table has no key"

var approval = Fix{Choice: ApproveDelete}

var remedies = map[policy.Obstacle]remedy{
	policy.DeleteLimit:    {"%d deletes exceed auto_repair.max_deletes; check that the source is right", approval},
	policy.RowsReturning:  {"%d keys have no row, but rows are coming back; it will be compared again", approval},
	policy.DroppedTable:   {"the table was dropped or renamed, and %d of its keys remain", approval},
	policy.NoTombstones:   {"only tombstones can remove %d keys, and the sink's consumers get none otherwise", approval},
	policy.OtherPartition: {"%d keys may be in another partition than their rows; a consumer that reads their tombstones last loses the rows", approval},
	policy.OtherFormat:    {"%d keys of this sink have messages in another format", approval},
	policy.OutsideFilter:  {"the rows of %d keys exist, but do not pass the sink's filter", approval},
	policy.MovedRows:      {"rows may have moved to keys that have no message; the approval publishes all such rows first (%d keys in all)", approval},
	policy.SilentProducer: {"%d keys have no row, and another producer wrote them; adopt them only if this sink has replaced that producer", Fix{Choice: Adopt}},
	policy.Exclusion:      {"an excluded table was renamed to this name; exclude it too, or publish its %d rows", Fix{Command: strictCommand}},

	policy.ActiveProducer: {"%d keys have no row, and their producer has written since this sink first started", Fix{Change: "have that producer delete them, or " + useNewTopic}},
	policy.PeerRows:       {"another running pipeline has overwritten %d rows", Fix{Change: "give each pipeline its own topics, or use a route with unique_keys: true and a key_value for each"}},
	policy.AtLeastOnce:    {"%d keys have no row, and at_least_once deletes nothing", Fix{Change: "set kafka.delivery: sequenced, and reload"}},
	policy.ProtectedKey:   {"%d outdated keys may show values that column rules hide, so they are never sent again", Fix{Change: useNewTopic + ", and delete this one"}},
	policy.ColumnsChanged: {"%d messages predate a change of columns or column rules", Fix{Change: "set auto_repair.after_alter: true, and reload"}},
	policy.TopicExpires:   {"%d rows have no message, and the topic expires messages", Fix{Change: "compact the topic"}},
	policy.TopicMissing:   {"the topic for %d rows does not exist", Fix{Change: "set kafka.topics.create: true and kafka.topics.recreate: true, and reload"}},
	policy.Oversized:      {"rows do not fit the topic (%d keys differ)", Fix{Change: "set oversize: stub and reload, or raise the topic's size limit (and max_message_bytes, if it is set)"}},
	policy.Ineffective:    {"%d keys still differ after two repairs", Fix{Change: "stop the unlogged writes to them; binlogmq verify lists the keys. If their Avro schema was deleted, restart binlogmq and run verify --repair"}},
}

// Describer converts the decisions about one sink for display.
type Describer struct {
	Path        string // of the configuration, or ""
	Destination string
	Settings    Settings
}

func (w Describer) command(t SinkTable, line string) string {
	return w.commandFor(t.Sink, t.Pattern(), line)
}

func (w Describer) commandFor(sink, pattern, line string) string {
	name, flags, _ := strings.Cut(line, " ")
	return errcode.Command(name, w.Path, "--destination", w.Destination, "--sink", sink, "--tables", tablefilter.JoinList(pattern)) + " " + flags
}

func (w Describer) choice(t SinkTable, choice string) string {
	return w.command(t, "recover --choice "+choice)
}

// Table returns the state of a table.
func (w Describer) Table(t *Table) admin.TableState {
	d := Decide(t, w.Settings)
	out := admin.TableState{Table: t.Name(), Topic: t.Topic, State: d.State, Since: d.Since, Reason: d.Reason, Fix: d.Fix.Change, Choice: d.Fix.Choice,
		AbsentRows: t.Absent, OtherKeys: t.Others.Keys}
	out.Awaits, out.RepairedUpTo = t.awaits(d, w.Settings)
	switch {
	case d.Fix.Choice != "":
		out.Fix = w.choice(t.SinkTable, d.Fix.Choice)
		out.Pattern = t.Pattern()
	case d.Fix.Command != "":
		out.Fix = w.command(t.SinkTable, d.Fix.Command)
	case t.Obstacle == UnreachableKeys && d.Fix.Change == "":
		out.Fix = w.UnreachableFix(t.SinkTable)
	case d.Fix.Change == "" && (d.State == admin.TableCannotConverge || d.State == admin.TableKept):
		out.Fix = "delete its keys or its topic, then run: " + w.choice(t.SinkTable, Acknowledge)
	case t.Obstacle == NotComparable && strings.HasSuffix(d.Reason, NoKeyProblem):
		out.Fix += fmt.Sprintf(", or exclude the table: add %q to the end of tables, and reload", "!"+t.Pattern())
		out.OnlyLacksKey = !t.hasMissedChanges()
		out.Keyless = out.OnlyLacksKey || t.onlyCascadesIntoNothing()
		if !out.OnlyLacksKey {
			out.Fix += "; its topic may also have missed changes, which you can accept with: " + w.choice(t.SinkTable, Acknowledge)
		}
	}
	if d.State == admin.TableKept {
		out.Choice = "" // nobody is asked
		return out
	}
	if !t.Others.Adopted && !t.hasActiveProducer() {
		out.AdoptableKeys, out.Counted = t.Others.Adoptable, t.Others.Counted
	}
	for _, r := range t.Records {
		if r.needsApproval() {
			out.DeletesWaiting += r.Waiting
		}
	}
	return out
}

// hasMissedChanges reports whether the table has drift from anything but a migration or housekeeping.
func (t *Table) hasMissedChanges() bool {
	return slices.ContainsFunc(t.Records, func(r Record) bool { return !r.IsShared() && !HasTrait(r.Cause, Routine) })
}

// onlyCascadesIntoNothing reports whether all drift is from cascades into a table that has never had
// a row to publish. Each delete from its parent makes such a record.
func (t *Table) onlyCascadesIntoNothing() bool {
	return t.topicAbsent && !slices.ContainsFunc(t.Records, func(r Record) bool { return r.Cause != event.DriftCascade })
}

// Record returns a record with the fix that removes it.
func (w Describer) Record(l *Ledger, r *Record) admin.Drift {
	t := l.view(r.SinkTable, "", nil, nil)
	l.inheritObstacle(t)
	out := admin.Drift{Table: r.Name(), Cause: string(r.Cause), Detail: r.Detail, Since: r.Since, NeedsApproval: r.needsApproval()}
	out.Last = later(r.Last, later(t.Due, t.worsened)) // an acknowledgment covers only what is older
	out.Expected = HasTrait(r.Cause, Expected) && !r.isUnreachable()
	if r.isUnreachable() {
		out.Detail += "; " + r.Unreachable
	}
	if whole := l.Of(r.SinkTable, ""); whole.isKept(w.Settings) {
		out.NeedsApproval = false
		out.Fix = w.Table(whole).Fix
		return out
	}
	if out.NeedsApproval { // a client must send this number back, whatever the cause
		out.Fix = w.choice(r.SinkTable, ApproveDelete)
		out.DeletesWaiting = r.Waiting
		out.Pattern = r.Pattern()
		return out
	}
	if r.Cause == event.DriftRepeated { // without a key, no comparison finds duplicates
		out.Fix = "if a consumer keeps a copy, empty it and snapshot the table again; then run: " + w.choice(r.SinkTable, Acknowledge)
		return out
	}
	comparable := w.Settings.HasTopics && !t.Incomparable()
	out.Automatic = comparable && w.Settings.Repairs(r) && t.Obstacle == "" && !t.PreventsWork()
	switch {
	case r.Cause == event.DriftUnkept:
		out.Fix = "run the broker commands that " + errcode.Command("check", w.Path) + " prints, if any; " +
			"if a consumer needs the lost rows, snapshot the table again; then run: " + w.choice(r.SinkTable, Acknowledge)
	case t.PreventsWork(), comparable && t.Obstacle != "": // a repair would meet the same obstacle
		out.Fix = w.Table(t).Fix
	case r.isUnreachable() && !out.Automatic:
		out.Fix = w.UnreachableFix(r.SinkTable)
	case out.Automatic && r.Cause == event.DriftDrop: // acknowledging would cancel the repair, and keep the keys
		out.Fix = errcode.Command("recover", w.Path)
	case !comparable || r.Cause == event.DriftDrop:
		out.Fix = w.choice(r.SinkTable, Acknowledge)
	default:
		out.Fix = w.command(r.SinkTable, commandAfter(r.Cause))
	}
	if r.Cause == event.DriftMessagesLost && !out.Automatic {
		out.Detail += "; " + rewindAlternative
	}
	if r.Cause == event.DriftAssumed && t.Obstacle == "" && !t.PreventsWork() {
		out.Fix = grantReadThen + out.Fix
	}
	return out
}

// commandAfter returns the command that repairs the drift of a cause.
func commandAfter(cause event.DriftCause) string {
	switch {
	case HasTrait(cause, EmptiesTopic): // it has no extra keys
		return "verify --repair --strict"
	case HasTrait(cause, NeedsStrict):
		return strictCommand
	}
	return repairCommand
}
