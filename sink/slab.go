package sink

import (
	"encoding/binary"
	"iter"
	"slices"
	"unsafe"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
)

// Slab holds messages that are published in one call. The zero value is empty and ready.
//
// A message is an [Info] without pointers, so it costs the garbage collector nothing. Its value
// is a range of Values, where a codec has written it, so a large value is never moved. Its key and
// headers are in a second buffer, in the form that a Kafka record has them:
//
//	Values    {"id":7}
//	metadata  [1]7 [3]seq[2]42 [3]row[1]0
//
// [n] is a zigzag varint, and -1 means null. One goroutine builds a slab. Once a sink has it,
// the builder must leave it alone until every accepted message is done.
type Slab struct {
	// OnDone reports that the broker persisted a run's messages (err == nil) or that the sink
	// gave up on them. After an error, they may or may not be stored. The sink calls it from
	// its own goroutines, also concurrently. It must not block or call the sink.
	OnDone func(run Run, err error)

	Values []byte // may have unused bytes

	metadata []byte
	infos    []Info
	routes   []route
	next     []int32 // by message; see Completion
	payload  int64
}

// route is what consecutive messages have in common.
type route struct {
	topic  string
	schema *Schema
}

// Info describes a message in a slab. See [Message] for the exported fields.
type Info struct {
	// What a sender reads is together, so that it costs fewer cache misses.
	valueAt, valueLen     int // in Values; the length of a tombstone is -1
	keyAt, headersAt, end int // in metadata
	headers, route        int32
	size                  int

	Sequence, Time int64
	Partition      int32
	SubIndex       uint16

	More, JSON, UTF8, Snapshot bool
}

const (
	infoBytes  = int(unsafe.Sizeof(Info{}) + unsafe.Sizeof(int32(0))) // with its element of Slab.next
	routeBytes = int(unsafe.Sizeof(route{}))
)

// NewSlab copies messages into a slab, which reports the outcome of each to its Owner.
// The slab of messages without an owner has no OnDone.
func NewSlab(msgs ...Message) *Slab {
	s := &Slab{infos: make([]Info, 0, len(msgs))}
	for i := range msgs {
		s.Append(&msgs[i])
	}
	if len(msgs) > 0 && msgs[0].Owner != nil {
		s.OnDone = func(run Run, err error) {
			for done := range run.All() {
				m := &msgs[done.index]
				m.Owner.MessageDone(m, err)
			}
		}
	}
	return s
}

// Append adds a copy of m, without its owner.
func (s *Slab) Append(m *Message) {
	r := s.Add(m.Topic, m.Schema, m.Key)
	r.Partition = m.Partition
	r.Sequence = m.Sequence
	r.SubIndex = m.SubIndex
	r.Time = m.Time
	r.More = m.More
	r.JSON = m.JSON
	r.UTF8 = m.UTF8
	r.Snapshot = m.Snapshot
	if m.Value != nil {
		s.Values = append(s.Values, m.Value...)
		s.SetValue(len(s.Values)-len(m.Value), len(s.Values))
	}
	s.AddHeaders(m.NullHeaders, m.Headers...)
}

// Add adds a tombstone without headers. The result is valid until the next Add.
func (s *Slab) Add(topic string, schema *Schema, key []byte) *Info {
	if n := len(s.routes); n == 0 || s.routes[n-1] != (route{topic, schema}) {
		s.routes = append(s.routes, route{topic, schema})
	}
	s.next = append(s.next, notDone)
	s.infos = append(s.infos, Info{})
	r := s.last()
	r.route = int32(len(s.routes) - 1)
	r.valueLen = -1
	r.keyAt = len(s.metadata)
	s.metadata = appendField(s.metadata, key, true)
	r.headersAt = len(s.metadata)
	s.grow(r, len(key))
	return r
}

// SetValue gives the last message, which has no value yet, the value Values[from:until].
func (s *Slab) SetValue(from, until int) {
	r := s.last()
	r.valueAt, r.valueLen = from, until-from
	s.grow(r, until-from)
}

// AddHeader adds a header to the last message. A nil value is null if nullable, and otherwise empty.
func (s *Slab) AddHeader(name string, value []byte, nullable bool) {
	b := append(appendLength(s.metadata, len(name)), name...)
	s.metadata = appendField(b, value, nullable)
	r := s.last()
	r.headers++
	s.grow(r, len(name)+len(value))
}

// AddHeaders calls AddHeader for each header.
func (s *Slab) AddHeaders(nullable bool, headers ...Header) {
	for _, h := range headers {
		s.AddHeader(h.Name, h.Value, nullable)
	}
}

// AddNumber adds a header with n in decimal to the last message.
func (s *Slab) AddNumber(name string, n int64) {
	b := append(appendLength(s.metadata, len(name)), name...)
	at := len(b)
	b = inttext.AppendInt(append(b, 0), n)
	digits := len(b) - at - 1
	b[at] = byte(digits << 1) // at most 20, so the varint has one byte
	s.metadata = b
	r := s.last()
	r.headers++
	s.grow(r, len(name)+digits)
}

func (s *Slab) last() *Info { return &s.infos[len(s.infos)-1] }

// grow accounts for payload bytes that were added to the last message.
func (s *Slab) grow(r *Info, size int) {
	r.end = len(s.metadata)
	r.size += size
	s.payload += int64(size)
}

// Truncate keeps the first n messages. It leaves Values alone.
func (s *Slab) Truncate(n int) {
	for i := range s.infos[n:] {
		s.payload -= int64(s.infos[n+i].size)
	}
	s.cut(n)
}

// cut is Truncate without the accounting of the payload.
func (s *Slab) cut(n int) {
	end, routes := 0, int32(0)
	if n > 0 {
		end, routes = s.infos[n-1].end, s.infos[n-1].route+1
	}
	clear(s.routes[routes:])
	s.metadata, s.routes = s.metadata[:end], s.routes[:routes]
	s.infos, s.next = s.infos[:n], s.next[:n]
}

// Reset empties the slab. It keeps OnDone and the memory. Call it right before writing:
// clearing moves the memory into this core's cache faster than the writer's small stores would.
func (s *Slab) Reset() {
	clear(s.Values)
	clear(s.metadata)
	clear(s.infos)
	s.cut(0)
	s.Values, s.payload = s.Values[:0], 0
}

// Len returns the number of messages.
func (s *Slab) Len() int { return len(s.infos) }

// Payload returns the sum of the messages' sizes.
func (s *Slab) Payload() int64 { return s.payload }

// Memory returns the bytes that the slab occupies.
func (s *Slab) Memory() int64 {
	return int64(cap(s.Values) + cap(s.metadata) + cap(s.infos)*infoBytes + cap(s.routes)*routeBytes)
}

// At returns the message with index i.
func (s *Slab) At(i int) Ref { return Ref{s, i} }

// Ref refers to a message of a slab. It and all that it returns are valid until the message is done.
type Ref struct {
	slab  *Slab
	index int
}

// Info returns the message's numbers and flags.
func (m Ref) Info() *Info { return &m.slab.infos[m.index] }

// Topic returns the message's topic.
func (m Ref) Topic() string { return m.slab.routes[m.Info().route].topic }

// Schema returns the schema of the value, or nil.
func (m Ref) Schema() *Schema { return m.slab.routes[m.Info().route].schema }

// Size is like [Message.Size].
func (m Ref) Size() int { return m.Info().size }

// HasOwner reports whether somebody waits for the message's outcome.
func (m Ref) HasOwner() bool { return m.slab.OnDone != nil }

// HasKey reports whether Key is not nil.
func (m Ref) HasKey() bool { return m.slab.metadata[m.Info().keyAt] != nullField }

// Key returns nil if the message has no key.
func (m Ref) Key() []byte {
	key, _ := cutField(m.slab.metadata[m.Info().keyAt:])
	return key
}

// SetEmptyKey gives an empty key to a message that has none. Only a sink
// that is about to accept the message may call it.
func (m Ref) SetEmptyKey() { m.slab.metadata[m.Info().keyAt] = 0 }

// Value returns nil for a tombstone.
func (m Ref) Value() []byte {
	r := m.Info()
	if r.valueLen > 0 {
		return slices.Clip(m.slab.Values[r.valueAt : r.valueAt+r.valueLen])
	}
	if r.valueLen == 0 {
		return []byte{}
	}
	return nil
}

// HeaderCount returns the number of headers.
func (m Ref) HeaderCount() int { return int(m.Info().headers) }

// Encoded returns the key and the headers with their lengths; see [Slab].
func (m Ref) Encoded() (key, headers []byte) {
	r := m.Info()
	return m.slab.metadata[r.keyAt:r.headersAt], m.slab.metadata[r.headersAt:r.end]
}

// Headers yields each header's name and value. A null value is nil.
func (m Ref) Headers() iter.Seq2[[]byte, []byte] {
	_, headers := m.Encoded()
	return func(yield func(name, value []byte) bool) {
		for rest := headers; len(rest) > 0; {
			var name, value []byte
			name, rest = cutField(rest)
			value, rest = cutField(rest)
			if !yield(name, value) {
				return
			}
		}
	}
}

// Decode makes view the message, without an owner, and returns it. It copies no bytes, and
// reuses the view's headers and their names, so a series of messages needs no allocation.
func (m Ref) Decode(view *Message) *Message {
	r := m.Info()
	view.Topic = m.Topic()
	view.Schema = m.Schema()
	view.Key = m.Key()
	view.Value = m.Value()
	view.Partition = r.Partition
	view.Sequence = r.Sequence
	view.SubIndex = r.SubIndex
	view.Time = r.Time
	view.More = r.More
	view.JSON = r.JSON
	view.UTF8 = r.UTF8
	view.Snapshot = r.Snapshot
	view.Owner, view.NullHeaders = nil, false
	view.Headers = slices.Grow(view.Headers[:0], int(r.headers))[:r.headers]
	i := 0
	for name, value := range m.Headers() {
		h := &view.Headers[i]
		if h.Name != string(name) {
			h.Name = string(name)
		}
		h.Value = value
		view.NullHeaders = view.NullHeaders || value == nil
		i++
	}
	return view
}

// nullField is the varint -1.
const nullField = 1

func appendLength(dst []byte, n int) []byte { return binary.AppendUvarint(dst, uint64(n)<<1) }

func appendField(dst, field []byte, nullable bool) []byte {
	if field == nil && nullable {
		return append(dst, nullField)
	}
	return append(appendLength(dst, len(field)), field...)
}

// cutField returns the first field of b, which is nil if it is null.
func cutField(b []byte) (field, rest []byte) {
	length, at := uint64(b[0]), 1
	if length == nullField {
		return nil, b[1:]
	}
	if length >= 0x80 {
		length, at = binary.Uvarint(b)
	}
	end := at + int(length>>1)
	return b[at:end:end], b[end:]
}
