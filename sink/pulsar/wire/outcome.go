package wire

import "errors"

// ErrDeduplicated is the outcome of a message whose sequence ID the broker had seen.
var ErrDeduplicated = errors.New("the broker dropped the write as a duplicate")

// Outcome receives the result of a producer's only message. It needs a capacity of one.
type Outcome chan error

// Receipt reports that the broker has answered.
func (c Outcome) Receipt(_ []int64, duplicate bool) {
	var err error
	if duplicate {
		err = ErrDeduplicated
	}
	c.put(err)
}

// Failure reports that the producer has given up.
func (c Outcome) Failure(_ int64, err error) { c.put(err) }

func (c Outcome) put(err error) {
	select {
	case c <- err:
	default:
	}
}
