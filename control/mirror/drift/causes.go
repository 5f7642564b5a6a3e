package drift

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
)

// Trait is something that several causes of drift have in common. Code that treats several causes
// alike asks for a trait, so a new cause needs only its row in the table below.
type Trait uint16

// The traits. The first five allow more than is usual, and the others demand more.
const (
	RemovesRows  Trait = 1 << iota // a logged statement removed them, so their deletes are exempt from max_deletes
	RewritesRows                   // a logged statement may have changed any row, which explains one that has left a filter
	EmptiesTopic                   // the messages are gone for a known reason, so rows without one are published again
	Routine                        // a migration or housekeeping, after which a table without a key has missed no change
	Expected                       // every application causes it, so on a change log it needs nobody
	HidesUpdates                   // rows may have moved to keys that have no message, so their old keys are protected
	LosesEvents                    // a topic may lack inserts, so an outbox gets a record
	VoidsProofs                    // no table of the sink stays equal
	NeedsStrict                    // verify finds rows that it cannot judge, and only --strict publishes them
	LeavesKeys                     // rows may be gone without a delete, and only the topic knows their keys
)

// safestTraits are those of an unknown cause, such as one that a later release has saved.
const safestTraits = HidesUpdates | LosesEvents | VoidsProofs | NeedsStrict | LeavesKeys

var traits = map[event.DriftCause]Trait{
	event.DriftCascade:        Expected | LeavesKeys,
	event.DriftTruncate:       RemovesRows | RewritesRows | LeavesKeys,
	event.DriftPartitionDrop:  RemovesRows | RewritesRows | LeavesKeys,
	event.DriftExchange:       RewritesRows | NeedsStrict | LeavesKeys,
	event.DriftDrop:           RewritesRows | Routine | Expected | LeavesKeys,
	event.DriftRename:         RewritesRows | Routine | Expected | NeedsStrict,
	event.DriftAlter:          RewritesRows | Routine | NeedsStrict,
	event.DriftKeyChange:      0,
	event.DriftSkipped:        HidesUpdates | LosesEvents,
	event.DriftLostPosition:   HidesUpdates | LosesEvents | VoidsProofs,
	event.DriftUnlogged:       HidesUpdates | LosesEvents,
	event.DriftAssumed:        HidesUpdates | LosesEvents | NeedsStrict,
	event.DriftUnkept:         0,
	event.DriftTopicRecreated: EmptiesTopic | LosesEvents | NeedsStrict,
	event.DriftMessagesLost:   HidesUpdates | LosesEvents | NeedsStrict,
	event.DriftAudit:          Routine | HidesUpdates, // without a key, it only stands for attempts that failed
	event.DriftPartitions:     0,
	event.DriftCluster:        EmptiesTopic | VoidsProofs | NeedsStrict,
	event.DriftOversized:      LosesEvents,
	event.DriftFill:           0,
	event.DriftPartialRow:     0,
	event.DriftRepeated:       0,
	event.DriftHeldBack:       0,
}

// HasTrait reports whether a cause has a trait.
func HasTrait(cause event.DriftCause, trait Trait) bool {
	all, known := traits[cause]
	if !known {
		all = safestTraits
	}
	return all&trait != 0
}

// HasTrait reports whether the cause of a record has a trait.
func (t *Table) HasTrait(trait Trait) bool {
	return slices.ContainsFunc(t.Records, func(r Record) bool { return HasTrait(r.Cause, trait) })
}

// HasPendingTrait is like HasTrait, but ignores the events that repairs have dealt with as far as they can.
func (t *Table) HasPendingTrait(trait Trait) bool {
	return slices.ContainsFunc(t.Records, func(r Record) bool { return r.Needs != Nothing && HasTrait(r.Cause, trait) })
}
