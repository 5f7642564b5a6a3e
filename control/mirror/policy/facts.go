package policy

// Difference describes keys that need the same step: publish the row, or remove the key.
type Difference struct {
	Remove   bool
	Unproven bool // changes or retention disturbed the comparison of the key
	Cascaded bool // its message or its row has a parent key of a logged cascade
	Repeated bool // it remained after it was repaired
	Partial  bool // it has OlderColumns because of a partial row image
	Last     Message

	// Contested means that the last message of a row is another row, from a pipeline with a current claim.
	Contested bool

	// Facts about a row without a message.
	Covered        bool // a snapshot or the stream has published it
	MayHaveExpired bool // retention may have removed its message since
	Selected       bool // the snapshot settings select it

	// Facts about a key to remove.
	Owner          Owner // of its last message
	NeedsTombstone bool  // the sink's usual delete would not remove it
	AlreadyDeleted bool  // its last message is a delete, which only lacks its tombstone
	Protected      bool  // its bytes may show a value that column rules hide
	RowElsewhere   bool  // its row is, or may be, live in another partition
	RowFiltered    bool  // its row exists outside the sink's filter
	PassesFilter   bool  // its last message does, so the row has changed and not the filter
	MayHaveMoved   bool  // a row without a message may be its new form
	Replaced       bool  // its row keeps another key, so the topic does not shrink
	Rekeyed        bool  // it has the fields of the table's key before a logged change, so no row can have it
	ParentDeleted  bool  // its last message refers to a parent whose delete was read
	ParentUpdated  bool  // likewise, whose key update was read
	MayBeUnread    bool  // it may belong to a table that was not read
	Kept           bool  // it is counted for a dropped table whose keys stay
}

// Message describes the last message of a key. Lower values are closer to equal.
type Message uint8

// The results of comparing a last message with its row.
const (
	Equal        Message = iota
	Stub                 // it lacks large values, and so would a new one; the others are equal
	Copied               // it is equal, but was copied from another cluster, so the sink does not own its key
	OlderColumns         // it predates a change of columns or column rules; the other columns are equal
	Absent
	Deleted
	OutdatedStub // it lacks large values that the sink would no longer leave out
	OtherValues
	Undecodable
	Orphan // there is no row
)

// Owner says who wrote a message.
type Owner uint8

// The owners.
const (
	Own     Owner = iota
	Adopted       // another producer, whose messages an operator has adopted
	Silent        // another producer, which has not written since this sink first started, or has only copied its messages
	Active        // another producer, which has written since then
	Peer          // another running sink
)

// Counted is a difference with its number of keys.
type Counted struct {
	Difference
	Keys int64
}

// Table has the facts that apply to all differences of a table.
type Table struct {
	Mirror      bool
	AfterAlter  bool
	AtLeastOnce bool
	Tombstones  bool // the sink sends them, so its consumers expect them

	Approved       bool  // an operator has approved the removals
	Command        bool  // with verify --delete-extra, which does not remove rows that exist
	ShownDeletes   int64 // their number at that time; 0 if they were not counted
	WaitingDeletes int64 // those that the last scan withheld, if this is a scan too and they are not approved
	Strict         bool  // an operator has asked for every row that is not proven equal
	AllowedDeletes int64 // what is left of max_deletes

	Dropped     bool // it does not exist
	Recreated   bool // it was dropped, and another table has its name
	Emptied     bool // a logged statement removed rows without row events
	Refilled    bool // a logged statement may have replaced or rewritten its rows
	Cascaded    bool // a cascade into it is recorded
	WasExcluded bool // it was renamed out of an exclusion
	Oversized   bool // the sink has left out a row that does not fit

	TopicExpires     bool
	TopicUnavailable bool // it does not exist, and the sink would not create it
}
