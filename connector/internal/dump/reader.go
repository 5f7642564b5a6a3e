package dump

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"net"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
)

// Reader reads the events of one scan. If a connection ends after it has made progress, the
// Reader continues on a new one with the next event, also inside a transaction. It leaves
// outages to its caller, which can report them and choose another server.
type Reader struct {
	ctx    context.Context
	client *Client
	scan   Scan
	task   *task
	read   func(*binlog.Stream, *binlog.Raw) error

	stream     *binlog.Stream
	disconnect func()
	advanced   bool // on this connection
	resumed    bool // this connection is not the first

	file    string
	offset  uint64 // after the last event
	created uint32 // of file; 0 before its first event

	// MariaDB omits the transactions of scan.From only from a dump by GTID.
	begunDomains map[uint32]bool
	omitting     bool
}

// WithReader calls read with the unprocessed events of a scan, and then closes its connection.
func (c *Client) WithReader(ctx context.Context, scan Scan, read func(*Reader) error) error {
	r := &Reader{ctx: ctx, client: c, scan: scan, read: (*binlog.Stream).NextInto, disconnect: func() {}, begunDomains: map[uint32]bool{}}
	defer func() { r.disconnect() }()
	if err := r.connect(scan.From); err != nil {
		return err
	}
	r.task = c.Tasks.begin(c.Log, Progress{Purpose: cmp.Or(scan.Purpose, "a position"), EndFile: scan.Until.File, EndOffset: scan.Until.Offset})
	defer r.task.end()
	return read(r)
}

func (r *Reader) connect(from event.Position) error {
	r.disconnect()
	r.disconnect = func() {}
	s, err := r.client.Dialer.Same(r.ctx, r.scan.Address, r.scan.Server)
	if err != nil {
		return err
	}
	stop := s.InterruptOn(r.ctx)
	r.disconnect = func() {
		stop()
		s.Close()
	}
	r.advanced = false
	r.file, r.offset = from.File, from.Offset
	r.stream, err = r.client.Open(r.ctx, s, r.scan.Server, r.scan.Identity, from, r.client.Guard(r.ctx, s, r.scan.Bytes))
	return err
}

// Next reads the next event.
func (r *Reader) Next(raw *binlog.Raw) error {
	for {
		if !r.stream.Ready() {
			r.task.reached(r.file, r.offset)
		}
		if err := r.read(r.stream, raw); err != nil {
			if !r.resume(err) {
				return ExplainEOF(err)
			}
			continue
		}
		if r.resumed && raw.Type == binlog.TypeStartEncryption {
			continue // it is sent again with each dump
		}
		r.follow(raw)
		if !r.precedesStart(raw) {
			return nil
		}
	}
}

// resume replaces a lost connection, and reports whether the scan can continue.
func (r *Reader) resume(cause error) bool {
	_, ofNetwork := errors.AsType[net.Error](cause)
	lost := ofNetwork || errors.Is(cause, io.EOF) || errors.Is(cause, io.ErrUnexpectedEOF)
	if !lost || !r.advanced || r.offset > math.MaxUint32 {
		return false
	}
	if r.connect(event.Position{File: r.file, Offset: r.offset}) != nil {
		return false
	}
	r.client.Log.Debug("binlog scan resumed", "file", r.file, "offset", r.offset, "error", cause)
	r.resumed = true
	if r.created == 0 { // the scan has not read the header of this file yet
		return true
	}
	for {
		// I15: a file of that name has the same history only if it has the same creation time.
		header, err := r.stream.Next()
		if err != nil || header.Type == binlog.TypeFormatDescription {
			return err == nil && header.Time == r.created
		}
	}
}

// follow moves the position past an event.
func (r *Reader) follow(raw *binlog.Raw) {
	switch raw.Type {
	case binlog.TypeHeartbeat, binlog.TypeHeartbeatV2:
		return
	case binlog.TypeRotate:
		r.file, r.offset, _ = binlog.ParseRotate(raw.Body()) // the caller reports a malformed event
		r.created = 0
		return
	case binlog.TypeFormatDescription, binlog.TypeStartEncryption:
		// A dump that starts later in the file repeats these.
		r.created = cmp.Or(r.created, raw.Time)
		r.offset = max(r.offset, uint64(raw.LogPos))
		return
	}
	if raw.Flags&binlog.FlagArtificial != 0 {
		return
	}
	// LogPos shows what the server has skipped, but it has only 32 bits, and may be 0.
	r.offset = max(r.offset+uint64(raw.Size), uint64(raw.LogPos))
	r.advanced = true
}

// precedesStart reports whether the first connection would have omitted an event.
// MySQL's are omitted by binlog.Machine.
func (r *Reader) precedesStart(raw *binlog.Raw) bool {
	switch raw.Type {
	case binlog.TypeRotate, binlog.TypeHeartbeat:
		r.omitting = false
	case binlog.TypeMariaGTID:
		g, err := binlog.ParseMariaGTID(raw.Body())
		r.omitting = false
		if err != nil || r.begunDomains[g.Domain] {
			break
		}
		var this event.GTIDSet
		this.Add(event.GTID{Domain: g.Domain, Server: raw.ServerID, Seq: g.Seq})
		r.omitting = r.resumed && (this.Behind(r.scan.From.GTIDs) || r.scan.From.GTIDs.ContainsSet(this))
		r.begunDomains[g.Domain] = !r.omitting
	}
	return r.omitting
}
