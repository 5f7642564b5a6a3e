package encode

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink"
)

// header indexes headername.Optional.
type header uint8

// The values of headers are text, with numbers in decimal.
const (
	headerSeq  header = iota // the second and later messages of a change also have "sub"
	headerGTID               // absent without GTIDs; snapshot rows have "snapshot" instead, see event.Snapshot.Append
	headerRow                // the index in the transaction; not on DDL
	headerDestination
	headerSchema
	headerTable      // not on DDL
	headerOp         // insert, update, delete, snapshot, truncate or ddl
	headerPosition   // FILE:OFFSET of the event
	headerCommitTime // Unix time in microseconds
	headerEpoch
	headerTables // only on DDL; see codec.AppendTables

	// headerExtra stands for all of Options.ExtraHeaders. It is listed only if there
	// are any, so other sinks do not check for them in each message.
	headerExtra
)

// TruncateOp is the op of a truncate message, which always has that header.
const TruncateOp = "truncate"

func parseHeaders(names []string) ([]header, error) {
	var hs []header
	for _, n := range names {
		if n == "" {
			return nil, errors.New("headers: empty name")
		}
		i := slices.Index(headername.Optional, n)
		if i < 0 {
			return nil, fmt.Errorf("headers: unknown value %q, expected one of %s", n, strings.Join(headername.Optional, ", "))
		}
		if slices.Contains(hs, header(i)) {
			return nil, fmt.Errorf("headers: %q is named twice", n)
		}
		hs = append(hs, header(i))
	}
	return hs, nil
}

func (o *Options) compileExtraHeaders(c *compiled, fault func(string, ...any)) {
	for _, name := range slices.Sorted(maps.Keys(o.ExtraHeaders)) {
		value := o.ExtraHeaders[name]
		if err := headername.CheckExtra(name, value); err != nil {
			fault("extra headers: %w", err)
		}
		c.extraHeaders = append(c.extraHeaders, sink.Header{Name: name, Value: []byte(value)})
	}
	if err := headername.CheckExtraSize(o.ExtraHeaders); err != nil {
		fault("extra headers: %w", err)
	}
	if len(c.extraHeaders) > 0 {
		c.headers = append(c.headers, headerExtra)
	}
}

// FramedHeaders returns how much some headers add to [sink.Message.Framed].
func FramedHeaders(headers map[string]string) int {
	with := sink.Message{Headers: make([]sink.Header, len(headers))}
	return with.Framed() - new(sink.Message).Framed() + headername.ExtraBytes(headers)
}

// headers writes the enabled headers of one message. row is negative if the
// message is not a row.
func (x *Writer) headers(o *outgoing, seq, row int64, sub uint16) {
	for _, h := range x.c.headers {
		switch h {
		case headerSeq:
			if x.seq == nil {
				x.seq = x.number(seq)
			}
			x.s.addHeader(headername.Seq, x.seq)
			if sub > 0 {
				x.s.addHeader(headername.Sub, x.number(int64(sub)))
			}
		case headerGTID:
			if x.txn != o.e.Txn {
				x.transaction(o.e.Txn)
			}
			if len(x.gtid) > 0 {
				x.s.addHeader(x.gtidHeader, x.gtid)
			}
		case headerRow:
			if row < 0 {
				continue
			}
			if x.row == nil {
				x.row = x.number(row)
			}
			x.s.addHeader(headername.Row, x.row)
		case headerTables:
			if o.p == nil {
				x.s.addHeader(headername.Tables, x.statementTables(o.e))
			}
		default:
			if h == headerExtra {
				x.s.hdrs = append(x.s.hdrs, x.c.extraHeaders...)
			} else if h != headerTable || o.p != nil {
				x.s.addHeader(headername.Optional[h], x.headerValue(h, o))
			}
		}
	}
}

// headerValue returns the value of a header that is off by default.
func (x *Writer) headerValue(h header, o *outgoing) []byte {
	switch e := o.e; h {
	case headerDestination:
		return x.c.destination
	case headerSchema:
		if o.p == nil {
			return []byte(e.Schema)
		}
		return o.p.schema
	case headerTable:
		return o.p.tableName
	case headerOp:
		return o.op
	case headerPosition:
		if x.at != e {
			x.at, x.pos = e, x.adopt(inttext.AppendUint(append(append(x.s.buf, e.File...), ':'), e.Start))
		}
		return x.pos
	case headerCommitTime:
		if x.txn != e.Txn {
			x.transaction(e.Txn)
		}
		return x.commit
	}
	return x.encoding.epoch
}

// statementTables returns the value of headername.Tables.
func (x *Writer) statementTables(e *event.Event) []byte {
	if x.about == e {
		return x.tables
	}
	x.about = e
	if limit := x.encoding.ddlTo.Load().limit; limit > 0 {
		// Every piece of a split message repeats this header.
		x.tables = x.adopt(codec.AppendTablesWithin(x.s.buf, e.Stmt, limit/4))
	} else {
		x.tables = x.adopt(codec.AppendTables(x.s.buf, e.Stmt))
	}
	return x.tables
}

// number writes n as decimal text.
func (x *Writer) number(n int64) []byte {
	s := x.s
	i, buf := len(s.buf), inttext.AppendInt(s.buf, n)
	s.buf = buf
	return buf[i:len(buf):len(buf)]
}

// transaction writes the values that a transaction's messages share within a slab.
func (x *Writer) transaction(t *event.Txn) {
	buf := x.s.buf
	switch {
	case t.Snapshot != nil:
		x.gtidHeader, buf = headername.Snapshot, t.Snapshot.Append(buf)
	case !t.GTID.IsZero():
		x.gtidHeader, buf = headername.GTID, t.GTID.Append(buf)
	case t.Evidence.OriginalTime && x.encoding.origins:
		x.gtidHeader, buf = headername.Origin, inttext.AppendInt(append(inttext.AppendUint(buf, uint64(t.ServerID)), ':'), t.Time)
	}
	x.txn, x.gtid = t, x.adopt(buf)
	if x.c.commitTime {
		x.commit = x.number(t.Time)
	}
}

// ParseOrigin parses the value of headername.Origin. It returns zero for any other text.
func ParseOrigin(text string) event.Origin {
	server, commit, _ := strings.Cut(text, ":")
	id, idErr := strconv.ParseUint(server, 10, 32)
	at, atErr := strconv.ParseInt(commit, 10, 64)
	if idErr != nil || atErr != nil || at <= 0 {
		return event.Origin{}
	}
	return event.Origin{ServerID: uint32(id), Commit: at}
}
