package snapshotter

import (
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
)

const (
	// leastRead is how many bytes a scan reads within the server's timeout. The server sees no
	// progress until megabytes have left the network's buffers, so this is several times their size.
	leastRead = 64 << 20

	// Several files let the space of delivered rows be reused.
	aheadFiles     = 16
	aheadFileBytes = 16 << 20
)

// readAhead keeps a low rate limit or a slow sink from ending a keyless scan. It says when the server needs
// the next read, and keeps the chunks that are read early in temporary files.
type readAhead struct {
	timeout  time.Duration // after which the server ends an unread scan
	credit   time.Duration // how long the next pause may be
	nextRead time.Time     // the end of the current one

	files  []*aheadFile    // oldest first
	common tableread.Chunk // for the fields that all chunks of a scan share
}

type aheadFile struct {
	*os.File
	encoder *gob.Encoder
	decoder *gob.Decoder
	chunks  int // not yet taken
	full    bool
	offset  int64 // of the decoder
}

// Read reads at the decoder's offset. It reports no end after some bytes, which the decoder
// would remember although the file grows.
func (f *aheadFile) Read(p []byte) (int, error) {
	n, err := f.ReadAt(p, f.offset)
	f.offset += int64(n)
	if n > 0 {
		return n, nil
	}
	return 0, err
}

type keptRows struct {
	Raw  []byte
	Ends []int
	End  bool
}

func newReadAhead(timeout time.Duration) *readAhead {
	return &readAhead{timeout: timeout, credit: timeout / 4}
}

// pause notes that the scan stops reading. Waits for the server cost no credit.
func (a *readAhead) pause() { a.nextRead = time.Now().Add(a.credit) }

func (a *readAhead) due() bool { return !time.Now().Before(a.nextRead) }

// resume ends the pause that followed a read of this many bytes.
func (a *readAhead) resume(bytes int) {
	earned := time.Duration(float64(a.timeout) * float64(bytes) / leastRead)
	a.credit = min(time.Until(a.nextRead)+earned, a.timeout/4)
}

func (a *readAhead) empty() bool { return len(a.files) == 0 }

// keep reports whether there was room for the chunk.
func (a *readAhead) keep(chunk *tableread.Chunk) bool {
	needsFile := a.empty() || a.files[len(a.files)-1].full
	if needsFile && !a.addFile() {
		return false
	}
	f := a.files[len(a.files)-1]
	if f.encoder.Encode(keptRows{chunk.Raw, chunk.Ends, chunk.End}) != nil {
		f.full = true // nothing may follow a partial write
		a.closeIfTaken(len(a.files) - 1)
		return false
	}
	size, _ := f.Seek(0, io.SeekCurrent)
	f.full = size >= aheadFileBytes
	f.chunks++
	a.common = *chunk
	return true
}

func (a *readAhead) addFile() bool {
	if len(a.files) == aheadFiles {
		return false
	}
	file, err := os.CreateTemp("", "binlogmq-")
	if err != nil {
		return false
	}
	_ = os.Remove(file.Name()) // so that a crash leaves no rows behind
	f := &aheadFile{File: file, encoder: gob.NewEncoder(file)}
	f.decoder = gob.NewDecoder(f)
	a.files = append(a.files, f)
	return true
}

// take returns the oldest chunk.
func (a *readAhead) take() (*tableread.Chunk, error) {
	f := a.files[0]
	var rows keptRows
	if err := f.decoder.Decode(&rows); err != nil {
		return nil, fmt.Errorf("reading rows from a temporary file: %w", err)
	}
	f.chunks--
	a.closeIfTaken(0)
	chunk := a.common
	chunk.Raw = rows.Raw
	chunk.Ends = rows.Ends
	chunk.End = rows.End
	chunk.Scanned = len(rows.Ends)
	return &chunk, nil
}

func (a *readAhead) closeIfTaken(i int) {
	if a.files[i].chunks == 0 {
		_ = a.files[i].Close()
		a.files = slices.Delete(a.files, i, i+1)
	}
}

func (a *readAhead) close() {
	for _, f := range a.files {
		_ = f.Close()
	}
}
