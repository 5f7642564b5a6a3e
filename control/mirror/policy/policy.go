// Package policy decides what may be done about the differences between a topic and
// its table. It is the only place that weighs ownership, coverage and limits, and it
// does no I/O. The most cautious rule that matches wins.
package policy

import "slices"

// Action is what to do about a difference. Higher values are further from equal.
type Action uint8

// The actions.
const (
	Ignore Action = iota // the table is equal despite it
	Apply
	Retry // compare again
	Ask
	Report
)

// Obstacle says why a difference is not applied. Its values are stored.
type Obstacle string

// The obstacles that one command overcomes.
const (
	DeleteLimit    Obstacle = "delete_limit"
	RowsReturning  Obstacle = "rows_returning"
	DroppedTable   Obstacle = "dropped_table"
	NoTombstones   Obstacle = "no_tombstones"
	OtherPartition Obstacle = "other_partition"
	OtherFormat    Obstacle = "other_format"
	OutsideFilter  Obstacle = "outside_filter"
	MovedRows      Obstacle = "moved_rows"
	Exclusion      Obstacle = "exclusion"
	SilentProducer Obstacle = "silent_producer"
)

// The obstacles that need a change of the settings, the topic or the table.
const (
	ActiveProducer Obstacle = "active_producer"
	PeerRows       Obstacle = "peer_rows"
	AtLeastOnce    Obstacle = "at_least_once"
	ProtectedKey   Obstacle = "protected_key"
	ColumnsChanged Obstacle = "columns_changed"
	TopicExpires   Obstacle = "topic_expires"
	TopicMissing   Obstacle = "topic_missing"
	Oversized      Obstacle = "oversized"
	Ineffective    Obstacle = "ineffective"
)

// Decision is the outcome for one difference.
type Decision struct {
	Action   Action
	Obstacle Obstacle // with Ask and Report
	Charged  bool     // the keys count against max_deletes
}

var (
	ignore = Decision{Action: Ignore}
	apply  = Decision{Action: Apply}
	retry  = Decision{Action: Retry}
)

func ask(o Obstacle) Decision    { return Decision{Action: Ask, Obstacle: o} }
func report(o Obstacle) Decision { return Decision{Action: Report, Obstacle: o} }

// Decide returns a decision for each difference of a table.
func Decide(t Table, differences []Counted) []Decision {
	t.Approved = t.Approved && !t.exceedsApproval(differences)
	decisions := make([]Decision, len(differences))
	for i, d := range differences {
		if d.Remove {
			decisions[i] = t.remove(d.Difference)
		} else {
			decisions[i] = t.publish(d.Difference, t.needs(d.Difference))
		}
	}
	protectPeerRows(differences, decisions)
	t.protectMovedRows(differences, decisions)
	t.limitDeletes(differences, decisions)
	return decisions
}

// exceedsApproval reports whether far more keys would be removed than the operator was shown.
func (t Table) exceedsApproval(differences []Counted) bool {
	t.Approved = false
	var waiting int64
	for i, decision := range Decide(t, differences) {
		if d := differences[i]; d.Remove && decision.Action == Ask && d.Owner != Silent {
			waiting += d.Keys
		}
	}
	return t.ShownDeletes > 0 && waiting > t.ShownDeletes+t.AllowedDeletes
}

// needs reports whether a row without a message belongs in the topic.
func (t Table) needs(d Difference) bool {
	if t.Mirror {
		return d.Selected || d.Cascaded
	}
	return d.Covered || d.Cascaded
}

func (t Table) publish(d Difference, needed bool) Decision {
	switch {
	case d.Last == Stub:
		return ignore
	case d.Contested && !t.Command: // two mirrors would take turns at overwriting it
		return report(PeerRows)
	case t.Strict && !t.TopicUnavailable:
		return apply
	case d.Last == Absent && !needed && !t.Strict:
		return ignore
	case d.Unproven:
		return retry
	case t.TopicUnavailable:
		return report(TopicMissing)
	case d.Last == Absent && t.TopicExpires && !d.Cascaded && (d.MayHaveExpired || !d.Covered):
		return report(TopicExpires)
	case d.Repeated && t.Oversized:
		return report(Oversized)
	case d.Repeated && d.Partial && d.Cascaded: // it was written again, which the table's state shows
		return ignore
	case d.Repeated && !d.Partial:
		return report(Ineffective)
	case t.WasExcluded:
		return ask(Exclusion)
	case d.Last == OlderColumns && !t.AfterAlter && !d.Partial:
		return report(ColumnsChanged)
	}
	return apply
}

func (t Table) remove(d Difference) Decision {
	repairsRefill := t.Refilled && !t.Command
	changeIsExplained := d.Cascaded || t.Cascaded || repairsRefill
	filteredOut := d.RowFiltered && !(d.PassesFilter && changeIsExplained)
	switch {
	case d.Kept, d.Owner == Peer, d.MayBeUnread && !d.Cascaded:
		return ignore
	case d.Unproven:
		return retry
	case t.AtLeastOnce:
		return report(AtLeastOnce)
	case d.Owner == Active:
		return report(ActiveProducer)
	case d.NeedsTombstone && d.Protected:
		return report(ProtectedKey)
	case d.Owner == Silent:
		return ask(SilentProducer)
	case d.Repeated:
		return report(Ineffective)
	case filteredOut && (!t.Approved || t.Command):
		return ask(OutsideFilter)
	case t.Approved:
		return apply
	case d.RowElsewhere:
		return ask(OtherPartition)
	case d.NeedsTombstone && !t.Tombstones:
		return ask(NoTombstones)
	case d.Owner == Adopted, d.AlreadyDeleted:
		return apply
	case t.Dropped, t.Recreated && !t.Mirror:
		return ask(DroppedTable)
	case d.Last == Undecodable:
		return ask(OtherFormat)
	}
	return Decision{Action: Apply, Charged: !t.exemptFromLimit(d)}
}

// exemptFromLimit reports whether something other than the source's current rows explains a
// removal, so that a wrong source cannot have caused it.
func (t Table) exemptFromLimit(d Difference) bool {
	parentChangeWasRead := d.ParentDeleted || d.ParentUpdated
	followsCascade := parentChangeWasRead && t.Mirror
	return t.Emptied || d.Replaced || d.Rekeyed || followsCascade
}

// protectPeerRows holds back tombstones while a peer has some of the table's keys. A repair follows
// them with their rows, or with all rows, which would overwrite those keys.
func protectPeerRows(differences []Counted, decisions []Decision) {
	if !slices.Contains(decisions, report(PeerRows)) {
		return
	}
	for i, d := range differences {
		if d.NeedsTombstone && decisions[i].Action == Apply {
			decisions[i] = report(PeerRows)
		}
	}
}

// protectMovedRows keeps a key while a row that may be its new form gets no message.
// An approval publishes such rows.
func (t Table) protectMovedRows(differences []Counted, decisions []Decision) {
	var moved []int
	for i, d := range differences {
		if d.Remove && d.MayHaveMoved && decisions[i].Action == Apply {
			moved = append(moved, i)
		}
	}
	for i, d := range differences {
		if len(moved) == 0 || d.Remove || d.Last != Absent && d.Last != Deleted {
			continue
		}
		if decisions[i] == ignore {
			decisions[i] = ask(MovedRows)
			if t.Approved {
				d.Covered, d.MayHaveExpired = true, false
				decisions[i] = t.publish(d.Difference, true)
			}
		}
		for _, removal := range moved {
			if decisions[i].Action > decisions[removal].Action {
				decisions[removal] = decisions[i]
			}
		}
	}
}

// limitDeletes allows all counted removals or none, so that a wrong source does not
// drain the topic a little every day. It allows none while their number falls, as during a load.
func (t Table) limitDeletes(differences []Counted, decisions []Decision) {
	var charged, withheld int64
	for i, d := range differences {
		if decisions[i].Charged {
			charged += d.Keys
		} else if d.Remove && decisions[i].Action == Ask && d.Owner != Silent {
			withheld += d.Keys
		}
	}
	for i := range decisions {
		switch {
		case !decisions[i].Charged:
		case charged > t.AllowedDeletes:
			decisions[i] = ask(DeleteLimit)
		case charged+withheld < t.WaitingDeletes:
			decisions[i] = ask(RowsReturning)
		}
	}
}
