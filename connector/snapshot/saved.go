package snapshot

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
)

const (
	// chunkFormat is the version of a chunk's head. Format 2 adds uncompressed chunks.
	chunkFormat = 2

	// stateFormat is the version of the state. Format 2 adds parallel progress and
	// repairs, and format 3 paused, limited and missed requests, rescans and cursor moves.
	stateFormat = 3

	// logDocument holds the state.
	logDocument = "snapshot"

	// pieceBytes bounds what one document holds of a chunk, in bytes: ZooKeeper takes less than 1 MiB, in which base64 of it has room.
	pieceBytes = 512 << 10

	// rawPieceBytes replaces pieceBytes for uncompressed chunks in local files.
	rawPieceBytes = 16 << 20

	// maxLeft bounds how many chunks can wait for being deleted.
	maxLeft = 1 << 20

	// maxBody bounds a chunk's bytes in memory, as a guard against corrupt
	// documents. A chunk this large holds little more than one row.
	maxBody = 1 << 30
)

func headName(n int64) string { return fmt.Sprintf("%s-%d", logDocument, n) }

func pieceName(n int64, i int) string { return fmt.Sprintf("%s-%d-%d", logDocument, n, i) }

// state is what the document "snapshot" holds.
type state struct {
	Format   int       `json:"format"`
	Life     string    `json:"life"`              // the log ID; chunk heads with another are ignored
	From     int64     `json:"from"`              // number of the first chunk of which documents may be left
	First    int64     `json:"first"`             // number of the first live chunk
	Base     int64     `json:"base,omitempty"`    // ordinals below it are of an earlier numbering
	Passed   int64     `json:"passed,omitempty"`  // End of the last chunk that all cursors have passed
	Queue    []Request `json:"queue,omitempty"`   // pending requests
	Progress Progress  `json:"progress,omitzero"` // the latest that was saved without a chunk
	Ended    []Ended   `json:"ended,omitempty"`   // finished requests
	Moving   *moving   `json:"moving,omitempty"`  // cursors are being moved

	// Format 3 adds these fields.
	Paused  []Paused         `json:"paused,omitempty"`
	Rescans []rescan         `json:"rescans,omitempty"`
	Owed    debts            `json:"owed,omitempty"`
	Settled map[string]int64 `json:"settled,omitempty"` // by client: the End up to which Rejoin has queued the retained chunks
	Reached int64            `json:"reached,omitempty"` // Base or Passed before Rejoin lowered them
}

// moving is the state recorded when a cursor move begins.
type moving struct {
	Oldest int64 `json:"oldest"` // ordinal of the oldest cursor
	Above  int64 `json:"above"`  // moved cursors, and only those, are at or above this ordinal

	Cursors map[string]int64 `json:"cursors,omitempty"` // all ordinals before the move; format 3
}

func newState() state { return state{Format: stateFormat, Life: newLogID(), From: 1, First: 1} }

func encodeState(s *state) ([]byte, error) {
	s.Format = stateFormat
	saved := *s
	saved.Queue = slices.Clone(s.Queue)
	for i := range saved.Queue {
		saved.Queue[i].Repair = saved.Queue[i].Repair.saved()
	}
	return json.Marshal(&saved)
}

func decodeState(data []byte, s *state) error {
	if err := decode(data, s); err != nil {
		return err
	}
	switch {
	case s.Format < 1 || s.Format > stateFormat:
		return fmt.Errorf("unsupported format %d, expected at most %d", s.Format, stateFormat)
	case s.Life == "" || s.From < 1 || s.First < s.From || s.First-s.From > maxLeft || s.First > math.MaxInt64/2:
		return fmt.Errorf("invalid chunk range %d to %d", s.From, s.First)
	}
	for i := range s.Queue {
		if s.Queue[i].ID == "" {
			return fmt.Errorf("request %d has no id", i+1)
		}
	}
	for client, owed := range s.Owed {
		if len(owed) == 0 {
			return fmt.Errorf("client %q has an empty list of missed requests", client)
		}
	}
	return nil
}

// decode reads JSON as this version writes it.
func decode(data []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.New("trailing data after JSON")
	}
	return nil
}

const damagedRemedy = "restore it and the saved positions from a backup"

// Damaged returns the error for a corrupt document. It matches ErrDamaged and
// stops the destination (I3), because ordinals cannot be reproduced without the
// document.
func Damaged(destination, name string, err error) error {
	return &binlog.StopError{Destination: destination, Code: errcode.SnapshotStateCorrupt, Problem: fmt.Sprintf("cannot read snapshot document %q", name),
		Fix: damagedRemedy, Err: fmt.Errorf("%w: %w", ErrDamaged, err)}
}

// damaged calls Damaged for this destination.
func (l *Log) damaged(name string, err error) error {
	return Damaged(l.store.Destination(), name, err)
}

// head is the document "snapshot-N": a chunk's position and a summary of its
// pieces.
type head struct {
	Format  int    `json:"format"`
	Life    string `json:"life"`
	Number  int64  `json:"number"`
	Ordinal int64  `json:"ordinal"`
	End     int64  `json:"end"`
	Counts  string `json:"counts"`
	Request string `json:"request"`
	Pieces  int    `json:"pieces"`
	Size    int64  `json:"size"`          // of all pieces, in bytes
	Raw     bool   `json:"raw,omitempty"` // the pieces are not compressed
}

func (h *head) pieceBytes() int64 {
	if h.Raw {
		return rawPieceBytes
	}
	return pieceBytes
}

func (h *head) entry() entry { return entry{h.Ordinal, h.End, h.Counts, h.Request, h.bytes()} }

// documentBytes is the approximate overhead per document.
const documentBytes = 512

// bytes returns what the chunk takes as it is saved.
func (h *head) bytes() int64 { return h.Size + int64(h.Pieces+1)*documentBytes }

// head reads the head of a chunk; nil: there is none that counts.
func (l *Log) head(ctx context.Context, life string, n int64) (*head, error) {
	data, err := l.store.Load(ctx, headName(n))
	if err != nil {
		return nil, fmt.Errorf("snapshots: %w", err)
	}
	if data == nil {
		return nil, nil
	}
	h := &head{}
	if err := decodeHead(data, n, h); err != nil {
		return nil, l.damaged(headName(n), err)
	}
	if h.Life != life {
		return nil, nil
	}
	return h, nil
}

func decodeHead(data []byte, n int64, h *head) error {
	if err := decode(data, h); err != nil {
		return err
	}
	switch {
	case h.Format < 1 || h.Format > chunkFormat:
		return fmt.Errorf("unsupported format %d, expected %d", h.Format, chunkFormat)
	case h.Number != n:
		return fmt.Errorf("header belongs to chunk %d", h.Number)
	case h.Ordinal < 0 || h.End < h.Ordinal+2:
		return fmt.Errorf("invalid ordinal range %d to %d", h.Ordinal, h.End)
	case h.Pieces < 1 || h.Size < 1 || h.Size > maxBody || (h.Size-1)/h.pieceBytes()+1 != int64(h.Pieces):
		return fmt.Errorf("%d bytes in %d pieces", h.Size, h.Pieces)
	}
	return nil
}

// body follows its length prefix at the start of a chunk's data. The rows of
// the parts come next.
type body struct {
	Chunk *Chunk       `json:"chunk"`
	Table *event.Table `json:"table"`
	Parts []part       `json:"parts"`
}

type part struct {
	Rows  int `json:"rows"`
	Bytes int `json:"bytes"`
}

// check makes sure that a chunk can be saved. last is where the one before it ends.
func (c *Chunk) check(last int64) error {
	if c.Snapshot == nil || c.Table == nil || len(c.Parts) == 0 {
		return errors.New("incomplete chunk")
	}
	for i := range c.Parts {
		if c.Parts[i].Rows < 1 {
			return errors.New("a part of a chunk has no rows")
		}
	}
	if c.Ordinal < last || c.End != c.Ordinal+c.Rows()+1 {
		return fmt.Errorf("a chunk of %d rows spans ordinals %d to %d, and its predecessor ends at %d", c.Rows(), c.Ordinal, c.End, last)
	}
	return nil
}

// Compression. Both are safe for concurrent use.
var (
	packer = sync.OnceValues(func() (*zstd.Encoder, error) {
		return zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20))
	})
	unpacker = sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxBody))
	})
)

// encodeChunk returns the uncompressed data of a chunk. It reuses buffer.
func encodeChunk(buffer []byte, c *Chunk) ([]byte, error) {
	b := body{Chunk: c, Table: c.Table, Parts: make([]part, len(c.Parts))}
	size := 0
	for i := range c.Parts {
		b.Parts[i] = part{c.Parts[i].Rows, len(c.Parts[i].Raw)}
		size += len(c.Parts[i].Raw)
	}
	text, err := json.Marshal(&b)
	if err != nil {
		return nil, err
	}
	if size += len(text) + binary.MaxVarintLen64; size > maxBody {
		return nil, fmt.Errorf("a chunk of table %s takes %d bytes, %d are allowed", c.Table.FullName(), size, maxBody)
	}
	raw := slices.Grow(buffer[:0], size)
	raw = binary.AppendUvarint(raw, uint64(len(text)))
	raw = append(raw, text...)
	for i := range c.Parts {
		raw = append(raw, c.Parts[i].Raw...)
	}
	return raw, nil
}

// decodeChunk reads the joined pieces of a chunk.
func decodeChunk(h *head, data []byte) (*Chunk, error) {
	if h.Raw {
		return parseChunk(data)
	}
	z, err := unpacker()
	if err != nil {
		return nil, err
	}
	raw, err := z.DecodeAll(data, nil)
	if err != nil {
		return nil, err
	}
	return parseChunk(raw)
}

// parseChunk reads what the pieces hold, unpacked. Rows are not copied.
func parseChunk(raw []byte) (*Chunk, error) {
	n, used := binary.Uvarint(raw)
	if used <= 0 || n > uint64(len(raw)-used) {
		return nil, errors.New("truncated chunk")
	}
	raw = raw[used:]
	var b body
	if err := decode(raw[:n], &b); err != nil {
		return nil, err
	}
	raw = raw[n:]
	if b.Chunk == nil || b.Chunk.Snapshot == nil || b.Table == nil || len(b.Parts) == 0 {
		return nil, errors.New("incomplete chunk metadata")
	}
	if err := b.Table.Compile(); err != nil {
		return nil, err
	}
	c := b.Chunk
	c.Table = b.Table
	for _, p := range b.Parts {
		if p.Rows < 1 || p.Bytes < 0 || p.Bytes > len(raw) || p.Rows > math.MaxInt32 {
			return nil, fmt.Errorf("a part of %d rows needs %d bytes, but %d remain", p.Rows, p.Bytes, len(raw))
		}
		c.Parts = append(c.Parts, Part{Rows: p.Rows, Raw: raw[:p.Bytes:p.Bytes]})
		raw = raw[p.Bytes:]
	}
	if len(raw) > 0 {
		return nil, fmt.Errorf("%d bytes belong to no part", len(raw))
	}
	if err := c.check(c.Ordinal); err != nil {
		return nil, err
	}
	return c, nil
}

// write saves a chunk: its pieces, and then the head, with which it counts. l.mu is held.
func (l *Log) write(ctx context.Context, life string, n int64, c *Chunk) (*head, error) {
	data, err := encodeChunk(l.buffer, c)
	if err != nil {
		return nil, err
	}
	if len(data) <= rawPieceBytes {
		l.buffer = data
	}
	h := &head{Format: chunkFormat, Life: life, Number: n, Ordinal: c.Ordinal, End: c.End, Counts: c.Counts, Request: c.After.Request, Raw: l.store.Local()}
	if !h.Raw {
		z, err := packer()
		if err != nil {
			return nil, err
		}
		data = z.EncodeAll(data, make([]byte, 0, len(data)/2))
	}
	h.Size = int64(len(data))
	for piece := range slices.Chunk(data, int(h.pieceBytes())) {
		if err := l.store.SaveBinary(ctx, pieceName(n, h.Pieces), piece); err != nil {
			return nil, err
		}
		killpoint.Hit("snapshot.piece")
		h.Pieces++
	}
	text, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	l.unsure = n
	if err := l.store.Save(ctx, headName(n), text); err != nil { // I7: this write makes the chunk part of the stream
		return nil, err
	}
	l.unsure = 0
	killpoint.Hit("snapshot.chunk")
	return h, nil
}

// chunk reads a chunk with its rows.
func (l *Log) chunk(ctx context.Context, life string, n int64, e *entry) (*Chunk, error) {
	h, err := l.head(ctx, life, n)
	if err != nil {
		return nil, err
	}
	if h == nil || h.entry() != *e {
		return nil, l.damaged(headName(n), errors.New("header changed since it was loaded"))
	}
	data := make([]byte, 0, min(h.Size, 4<<20))
	for i := range h.Pieces {
		text, err := l.store.Load(ctx, pieceName(n, i))
		if err != nil {
			return nil, fmt.Errorf("snapshots: %w", err)
		}
		start := len(data)
		data, err = base64.StdEncoding.AppendDecode(data, bytes.Trim(text, `"`))
		if err != nil {
			return nil, l.damaged(pieceName(n, i), err)
		}
		if want := min(h.Size-int64(start), h.pieceBytes()); int64(len(data)-start) != want {
			return nil, l.damaged(pieceName(n, i), fmt.Errorf("%d bytes instead of %d", len(data)-start, want))
		}
	}
	c, err := decodeChunk(h, data)
	if err == nil && (c.Ordinal != h.Ordinal || c.End != h.End || c.Counts != h.Counts || c.After.Request != h.Request || c.Snapshot.Chunk != n) {
		err = errors.New("pieces belong to another chunk")
	}
	if err != nil {
		return nil, l.damaged(headName(n), err)
	}
	return c, nil
}

// discard deletes the remains of an obsolete chunk. It deletes the pieces last
// to first, to keep them contiguous. l.mu is held.
func (l *Log) discard(ctx context.Context, n int64, remove func(context.Context, string) error) error {
	last := 0
	var h head
	if data, err := l.store.Load(ctx, headName(n)); err == nil && decodeHead(data, n, &h) == nil {
		last = h.Pieces // spares loading them
	}
	// A head that counts nowhere yet must go before its pieces; one that does not count any more may.
	if err := remove(ctx, headName(n)); err != nil {
		return fmt.Errorf("snapshots: %w", err)
	}
	for {
		data, err := l.store.Load(ctx, pieceName(n, last))
		if err != nil && !errors.Is(err, ErrDamaged) {
			return fmt.Errorf("snapshots: %w", err)
		}
		if data == nil && err == nil {
			break
		}
		last++
	}
	if last > 1 {
		remove = l.remove // a piece that came back without the one before it would never be found
	}
	for i := last - 1; i >= 0; i-- {
		if err := remove(ctx, pieceName(n, i)); err != nil {
			return fmt.Errorf("snapshots: %w", err)
		}
	}
	return nil
}

// remove deletes a document durably.
func (l *Log) remove(ctx context.Context, name string) error { return l.store.Save(ctx, name, nil) }
