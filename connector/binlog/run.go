package binlog

import "hash/crc32"

// A small transaction has five short events, and to start a checksum costs more than
// to compute it. So a Stream frames all buffered events in one loop, and verifies
// them with one checksum.
//
// The CRC-32 of any bytes followed by their own checksum is crcResidue. The packet
// header after each event is overwritten with crcRestart, which takes the CRC from
// that value back to its initial one. A run of intact events therefore has the CRC
// crcResidue too. Each step of a CRC is reversible, so the intact events after a
// corrupt one cannot hide it.
const (
	crcResidue = 0x2144df1c
	crcRestart = "\x00\x80\xfd\xfb\xab"

	packetPrefix = 5 // the packet's length and number, and the OK byte
)

// run is a series of whole events in a Stream's buffer, with valid packet headers
// and sizes.
type run struct {
	packets []byte
	next    int  // offset of the first unread packet
	intact  bool // all checksums are right; otherwise each event must be checked
}

func (r *run) done() bool { return r.next == len(r.packets) }

// frameRun takes the buffered events up to the first packet that needs a closer look.
func (s *Stream) frameRun() {
	buffered, _ := s.br.Peek(s.br.Buffered())
	rest, seq := buffered, s.seq
	for len(rest) >= packetPrefix+HeaderSize {
		size, header := packetLen(rest)-1, rest[packetPrefix:]
		if rest[3] != seq || rest[4] != 0 || size < HeaderSize+4 || size > len(header) || le32(header[9:]) != uint32(size) {
			break
		}
		if EventType(header[4]) == TypeFormatDescription { // it may turn checksums off
			break
		}
		copy(rest[:packetPrefix], crcRestart)
		rest, seq = header[size:], seq+1
	}
	n := len(buffered) - len(rest)
	if n == 0 {
		return
	}
	_, _ = s.br.Discard(n) // the bytes stay valid until the next read
	s.seq = seq
	s.run = run{packets: buffered[:n]}
	s.run.intact = s.checksum == checksumCRC32 && crc32.ChecksumIEEE(buffered[packetPrefix:n]) == crcResidue
}
