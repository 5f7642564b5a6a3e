package errcode

// Class is all that recovery knows about a code: one kind, combined with any number of traits.
// An unknown code, such as one that a later release has saved, has the zero value: it waits for
// an operator, and no table counts as equal.
type Class uint16

// Codes of the same kind have the same choices.
const (
	KindContent       Class = iota // something in the stream, and any class that names no kind
	KindExternal                   // needs a change on a server or in the configuration
	KindConflict                   // another process may publish as this sink
	KindEpoch                      // the sink's state does not match its broker
	KindPurge                      // the source has deleted the position
	KindOtherBinlog                // the source does not have the history that was read
	KindNoCursor                   // the position is unknown
	KindSchemaHistory              // the saved definitions are unusable
	KindSnapshotState              // likewise the saved snapshots
	KindOtherState                 // some other record is
)

const firstTrait = 1 << 4

// The traits. The last three say whether an error's own fix can end the stop. A code has at most
// one of them. Without one, its kind decides.
const (
	OnlyDelays     Class = firstTrait << iota // the topics stay as right as they were; also for errors of commands
	ConcernsNode                              // a login, the network, a disk or the node's file has failed
	Temporary                                 // may be retried without an operator
	NeedsEdit                                 // only other settings can end it without a loss
	NeverReadable                             // the binlog lacks the rows, so the fix only prevents the next stop
	RarelyReadable                            // the fix is seldom possible, or gives up a whole table
)

// Kind returns the code's class without its traits.
func (c Code) Kind() Class { return entries[c].Class % firstTrait }

// Has reports whether the code has a trait.
func (c Code) Has(trait Class) bool { return entries[c].Class&trait != 0 }

// IsBrokerOutage reports whether the code is that of an unreachable broker. That is retried in every state.
func (c Code) IsBrokerOutage() bool { return c == KafkaUnreachable || c == PulsarUnreachable }
