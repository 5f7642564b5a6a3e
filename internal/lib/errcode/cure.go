package errcode

// Cure says what ends a failure with the least loss, if its code does not. The values are stored.
type Cure string

// The cures.
const (
	Edit     Cure = "edit"     // another value in the configuration
	Grant    Cure = "grant"    // a privilege on the source
	Continue Cure = "continue" // accepting the changes that a new server made by itself
	Earliest Cure = "earliest" // skipping such changes, which that server has purged
)

// Mark returns err with this cure. Its text stays the same.
func (c Cure) Mark(err error) error { return &Message{Err: err, cure: c} }

// CureOf returns the cure in err's tree, or "".
func CureOf(err error) Cure {
	for _, e := range each[holder](err) {
		if cure := e.message().cure; cure != "" {
			return cure
		}
	}
	return ""
}
