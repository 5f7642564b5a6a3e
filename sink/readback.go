package sink

import "time"

// From specifies where ReadBack starts. The zero value means the partition's
// first message.
type From struct {
	State []byte    // the sink's saved state; start after its acknowledged position
	After int64     // if it is set, only the messages up to this Sequence may be skipped
	Since time.Time // messages stored earlier may be skipped
}

// Stored is a message read back from a topic.
type Stored struct {
	Place   string   // position in the partition (offset or ID), for errors
	Headers []Header // valid during the visit only
}
