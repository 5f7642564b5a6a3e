package encode

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/sink"
)

// header identifies an optional message header.
type header uint8

const (
	headerSeq header = iota
	headerGTID
	headerRow
	headerDestination
	headerSchema
	headerTable
	headerOp
	headerPosition
	headerCommitTime
	headerEpoch
	headerTables
)

// The headers that identify the change of a published message.
const (
	SeqHeader      = "seq"
	GTIDHeader     = "gtid"
	SnapshotHeader = "snapshot"   // replaces gtid on snapshot rows
	OriginHeader   = "origin_txn" // replaces gtid without GTIDs: the first server ID and commit time
	RowHeader      = "row"
	SubHeader      = "sub" // accompanies seq on the second and later messages of a change
	OpHeader       = "op"
	TruncateOp     = "truncate" // the op of a truncate message, which always has that header
)

// TablesHeader appears only on DDL messages.
const TablesHeader = "tables"

var headerNames = []string{SeqHeader, GTIDHeader, RowHeader, "destination", "schema", "table", OpHeader, "position", "commit_time", "epoch", TablesHeader}

func parseHeaders(names []string) ([]header, error) {
	var hs []header
	seen := map[string]bool{}
	for _, n := range names {
		if n == "" {
			return nil, errors.New("headers: empty name")
		}
		i := slices.Index(headerNames, n)
		if i < 0 {
			return nil, fmt.Errorf("headers: unknown value %q, expected one of %s", n, strings.Join(headerNames, ", "))
		}
		if seen[n] {
			return nil, fmt.Errorf("headers: %q is named twice", n)
		}
		seen[n] = true
		hs = append(hs, header(i))
	}
	return hs, nil
}

// headers writes the headers of one message. p is nil for DDL, and row is
// negative if the message is not a row.
func (x *Writer) headers(e *event.Event, p *plan, op []byte, seq, row int64, sub uint16) []sink.Header {
	s := x.s
	start := len(s.hdrs)
	for _, h := range x.c.headers {
		var v []byte
		switch h {
		case headerSeq:
			if x.seq == nil {
				x.seq = x.number(seq)
			}
			v = x.seq
			if sub > 0 {
				s.hdrs = append(s.hdrs, sink.Header{Name: headerNames[h], Value: v})
				s.hdrs = append(s.hdrs, sink.Header{Name: SubHeader, Value: x.number(int64(sub))})
				continue
			}
		case headerGTID:
			x.transaction(e.Txn)
			if v = x.gtid; len(v) == 0 {
				continue
			}
			if e.Txn.Snapshot != nil {
				s.hdrs = append(s.hdrs, sink.Header{Name: SnapshotHeader, Value: v})
				continue
			}
			if e.Txn.GTID.IsZero() {
				s.hdrs = append(s.hdrs, sink.Header{Name: OriginHeader, Value: v})
				continue
			}
		case headerRow:
			if row < 0 {
				continue
			}
			if x.row == nil {
				x.row = x.number(row)
			}
			v = x.row
		case headerTables:
			if p != nil {
				continue
			}
			if x.about != e {
				x.about = e
				i := len(s.buf)
				if limit := x.session.ddlTo.Load().limit; limit > 0 {
					// Every piece of a split message repeats this header.
					s.buf = codec.AppendTablesWithin(s.buf, e.Stmt, limit/4)
				} else {
					s.buf = codec.AppendTables(s.buf, e.Stmt)
				}
				x.tables = s.buf[i:len(s.buf):len(s.buf)]
			}
			v = x.tables
		case headerDestination:
			v = x.c.destination
		case headerSchema:
			if p == nil {
				v = []byte(e.Schema)
			} else {
				v = p.schema
			}
		case headerTable:
			if p == nil {
				continue
			}
			v = p.tableName
		case headerOp:
			v = op
		case headerPosition:
			if x.at != e {
				x.at = e
				i := len(s.buf)
				s.buf = append(append(s.buf, e.File...), ':')
				s.buf = inttext.AppendUint(s.buf, e.Start)
				x.pos = s.buf[i:len(s.buf):len(s.buf)]
			}
			v = x.pos
		case headerCommitTime:
			x.transaction(e.Txn)
			v = x.commit
		case headerEpoch:
			v = x.session.epoch
		}
		// Fill the header in place; appending a literal would copy it.
		s.hdrs = append(s.hdrs, sink.Header{})
		added := &s.hdrs[len(s.hdrs)-1]
		added.Name, added.Value = headerNames[h], v
	}
	return s.hdrs[start:len(s.hdrs):len(s.hdrs)]
}

// number writes n as decimal text.
func (x *Writer) number(n int64) []byte {
	i := len(x.s.buf)
	x.s.buf = inttext.AppendInt(x.s.buf, n)
	return x.s.buf[i:len(x.s.buf):len(x.s.buf)]
}

// transaction writes the values shared by a transaction's messages, once per
// slab.
func (x *Writer) transaction(t *event.Txn) {
	if x.txn == t {
		return
	}
	x.txn = t
	s := x.s
	i := len(s.buf)
	switch {
	case t.Snapshot != nil:
		s.buf = t.Snapshot.Append(s.buf)
	case t.GTID.IsZero() && t.Evidence.OriginalTime && x.session.origins:
		s.buf = inttext.AppendInt(append(inttext.AppendUint(s.buf, uint64(t.ServerID)), ':'), t.Time)
	default:
		s.buf = t.GTID.Append(s.buf)
	}
	x.gtid = s.buf[i:len(s.buf):len(s.buf)]
	if x.c.commitTime {
		x.commit = x.number(t.Time)
	}
}

// ParseOrigin parses the value of OriginHeader. It returns zero for any other text.
func ParseOrigin(text string) event.Origin {
	server, commit, _ := strings.Cut(text, ":")
	id, idErr := strconv.ParseUint(server, 10, 32)
	at, atErr := strconv.ParseInt(commit, 10, 64)
	if idErr != nil || atErr != nil || at <= 0 {
		return event.Origin{}
	}
	return event.Origin{ServerID: uint32(id), Commit: at}
}
