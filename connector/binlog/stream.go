package binlog

import (
	"bufio"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// Raw is one event as framed.
type Raw struct {
	Header
	// Data is the whole event, header included and checksum cut off.
	Data []byte
	// Owned means that Data is never reused. Otherwise the next read overwrites it.
	Owned bool
}

// Body returns what follows the header.
func (r *Raw) Body() []byte { return r.Data[HeaderSize:] }

// ServerError is an error packet of the server.
type ServerError struct {
	Code    uint16
	State   string // SQLSTATE; "" when the server sent none
	Message string
}

// Error returns code and message.
func (e *ServerError) Error() string { return fmt.Sprintf("error %d: %s", e.Code, e.Message) }

// ErrStreamEnd is returned by [Stream.Next] when the server ends the stream,
// for example at shutdown.
var ErrStreamEnd = errors.New("the server ended the binlog stream")

// ErrChecksum is wrapped by the error about an event whose CRC32 is wrong. It
// wraps [ErrMalformed] as well.
var ErrChecksum = fmt.Errorf("%w: checksum mismatch", ErrMalformed)

// Checksum algorithms of the format description event.
const (
	checksumNone    = 0
	checksumCRC32   = 1
	checksumUnknown = 255
)

const (
	bufferSize = 256 << 10
	maxPacket  = 1<<24 - 1
	firstAlloc = 1 << 20 // larger pieces get their memory while their bytes arrive
)

// Stream reads events from the packets that follow a dump command and verifies
// their checksums. Each packet holds one event, but events of 16 MiB or more
// span several. A Stream is not safe for concurrent use.
type Stream struct {
	br       *bufio.Reader
	run      run // precedes what br has buffered
	seq      byte
	started  bool
	checksum byte
	limit    int
	onLarge  func(size int)

	oversized oversizedEvent // valid after a *TooLargeError
}

// NewStream returns a Stream that reads from r, which it buffers.
func NewStream(r io.Reader) *Stream {
	return &Stream{br: bufio.NewReaderSize(r, bufferSize), checksum: checksumUnknown}
}

// Limit makes Next reject events larger than n bytes with a *[TooLargeError].
// The stream holds one event in memory at a time. Events up to 256 KiB are
// always accepted, and 0 disables the limit.
func (s *Stream) Limit(n int) { s.limit = n }

// OnLarge makes Next call f before it allocates an event of at least
// [LargeEvent] bytes.
func (s *Stream) OnLarge(f func(size int)) { s.onLarge = f }

// LargeEvent is the smallest event size that [Stream.OnLarge] reports.
const LargeEvent = 8 << 20

// TooLargeError reports an event that exceeds [Stream.Limit].
type TooLargeError struct {
	Type  EventType
	Size  int64
	Limit int
}

// Error names type, size and limit.
func (e *TooLargeError) Error() string {
	return fmt.Sprintf("%v event of %d bytes is larger than the limit of %d", e.Type, e.Size, e.Limit)
}

// Ready reports whether the next event is fully buffered, so that Next will not
// block.
func (s *Stream) Ready() bool { return !s.run.done() || s.packetBuffered() }

// Drained reports whether Next has returned every byte that was received.
func (s *Stream) Drained() bool { return s.run.done() && s.br.Buffered() == 0 }

func (s *Stream) packetBuffered() bool {
	n := s.br.Buffered()
	if n < 4 {
		return false
	}
	h, _ := s.br.Peek(4)
	return n >= 4+packetLen(h)
}

func packetLen(h []byte) int { return int(h[0]) | int(h[1])<<8 | int(h[2])<<16 }

// header reads the header of the next packet.
func (s *Stream) header(h []byte) (int, error) {
	if s.started && h[3] != s.seq {
		return 0, malformed("packet number %d, expected %d", h[3], s.seq)
	}
	s.started = true
	s.seq = h[3] + 1
	return packetLen(h), nil
}

// Next returns the next event. Errors are those of the reader (io.EOF when
// the connection ended between two packets), a *[ServerError], [ErrStreamEnd] or one
// that wraps [ErrMalformed]. After an error the Stream is of no further use.
func (s *Stream) Next() (Raw, error) {
	var r Raw
	if err := s.NextInto(&r); err != nil {
		return Raw{}, err
	}
	return r, nil
}

// NextInto is [Stream.Next] without the copy of the result, which matters for
// small events. After an error, r is undefined.
func (s *Stream) NextInto(r *Raw) error {
	if s.run.done() {
		return s.read(r)
	}
	data := s.run.packets[s.run.next+packetPrefix:]
	r.decode((*[HeaderSize]byte)(data))
	s.run.next += packetPrefix + int(r.Size)
	if !s.run.intact {
		return s.event(r, data[:r.Size], false)
	}
	r.Data, r.Owned = data[:r.Size-4], false
	return nil
}

// read returns the event after the current run.
func (s *Stream) read(r *Raw) error {
	r.Data = nil // do not keep a large event alive while waiting
	h, err := s.br.Peek(4)
	if err != nil {
		if err == io.EOF && len(h) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return err
	}
	if s.started {
		if s.frameRun(); !s.run.done() {
			return s.NextInto(r)
		}
	}
	n, err := s.header(h)
	if err != nil {
		return err
	}
	if n == maxPacket || 4+n > s.br.Size() {
		_, _ = s.br.Discard(4)
		return s.large(r, n)
	}
	p, err := s.br.Peek(4 + n)
	if err != nil {
		return unexpected(err)
	}
	_, _ = s.br.Discard(4 + n)
	p = p[4:]
	if n == 0 || p[0] != 0 {
		return packetError(p)
	}
	return s.event(r, p[1:], false)
}

func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// large reads an event that does not fit into the buffer. Its first packet has
// n bytes, of which none are read.
func (s *Stream) large(r *Raw, n int) error {
	var head [1 + HeaderSize]byte
	if n < len(head) {
		return short("packet", n)
	}
	if _, err := io.ReadFull(s.br, head[:]); err != nil {
		return unexpected(err)
	}
	if head[0] != 0 {
		return packetError(head[:])
	}
	eh, err := ParseHeader(head[1:])
	if err != nil {
		return err
	}
	size := int(eh.Size)
	if s.limit > 0 && size > s.limit {
		s.oversized = oversizedEvent{[HeaderSize]byte(head[1:]), n, n - len(head)}
		return &TooLargeError{eh.Type, int64(size), s.limit} // I9
	}
	if s.onLarge != nil && size >= LargeEvent {
		s.onLarge(size)
	}
	data := make([]byte, HeaderSize, min(size, max(n, firstAlloc))) // a packet is at most 16 MiB
	copy(data, head[1:])
	left := n - len(head)
	for {
		if left > size-len(data) {
			return malformed("packets exceed the event size of %d bytes", size)
		}
		for left > 0 {
			if len(data) == cap(data) {
				// I9: Allocate the full size now. After 16 MiB the declared size is
				// credible, and doubling would create as much garbage again.
				grown := make([]byte, len(data), size)
				copy(grown, data)
				data = grown
			}
			part := data[len(data):min(len(data)+left, cap(data))]
			if _, err := io.ReadFull(s.br, part); err != nil {
				return unexpected(err)
			}
			data = data[:len(data)+len(part)]
			left -= len(part)
		}
		if n < maxPacket {
			break
		}
		var h [4]byte
		if _, err := io.ReadFull(s.br, h[:]); err != nil {
			return unexpected(err)
		}
		if n, err = s.header(h[:]); err != nil {
			return err
		}
		left = n
	}
	return s.event(r, data, true)
}

// packetError makes an error of a packet that holds no event.
func packetError(p []byte) error {
	switch {
	case len(p) == 0:
		return malformed("empty packet")
	case p[0] == 0xfe && len(p) < 9:
		return ErrStreamEnd
	case p[0] == 0xff && len(p) >= 3:
		e := &ServerError{Code: le16(p[1:])}
		p = p[3:]
		if len(p) >= 6 && p[0] == '#' {
			e.State, p = string(p[1:6]), p[6:]
		}
		e.Message = string(p[:min(len(p), 1024)])
		return e
	}
	return malformed("packet of kind %#x", p[0])
}

// event checks the framed event and cuts its checksum off.
func (s *Stream) event(r *Raw, data []byte, owned bool) error {
	h := &r.Header
	if err := h.parse(data); err != nil {
		return err
	}
	if int64(h.Size) != int64(len(data)) {
		return malformed("%v event says %d bytes, the packets hold %d", h.Type, h.Size, len(data))
	}
	r.Data, r.Owned = data, owned
	sum := s.checksum
	if h.Type == TypeFormatDescription {
		f, err := ParseFormatDescription(r.Body())
		if err != nil {
			return err
		}
		// The event that names the algorithm always has room for a checksum, and a right one if the algorithm is CRC32.
		s.checksum, sum = f.checksum, f.checksum
		if f.checksum == checksumNone && f.hasChecksum {
			r.Data = data[:len(data)-4]
			return nil
		}
	}
	switch {
	case sum == checksumNone:
	case len(data) >= HeaderSize+4 && crc32.ChecksumIEEE(data) == crcResidue:
		r.Data = data[:len(data)-4]
	case h.Type == TypeRotate && h.Flags&FlagArtificial != 0:
		// Made by the sender, in the old file's or in the new one's manner; the parser checks the name.
	case sum == checksumUnknown:
		return malformed("%v event before the format description", h.Type)
	default:
		return fmt.Errorf("%w in a %v event of %d bytes", ErrChecksum, h.Type, h.Size)
	}
	return nil
}
