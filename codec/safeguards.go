package codec

// Safeguards is a set of rules that keep a format from publishing wrong data.
// Its values are stored.
type Safeguards uint8

const (
	// WholeRows refuses an insert or update whose row images lack a published column.
	// The caller of a codec enforces it.
	WholeRows Safeguards = 1 << iota
	// UnsignedNumbers refuses a number that would turn negative in a signed field.
	UnsignedNumbers
	// KeyDates refuses a key with a date or time that its field cannot hold.
	KeyDates
	// NullDates writes such a date or time as null in every field of a value. Release 1.0 set it only for Avro.
	NullDates
	// NoWorkTables leaves out the rows of the work tables of migration tools. The caller of a codec enforces it.
	NoWorkTables
)

// Has reports whether the set has a safeguard.
func (s Safeguards) Has(safeguard Safeguards) bool { return s&safeguard != 0 }

// Guarded is a codec that needs safeguards. A new one has none.
type Guarded interface {
	Codec

	// With returns a codec with the same options, and those safeguards.
	With(Safeguards) Codec
}
