package dump

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dial"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// Client opens the dump connections of one Connector. It is safe for concurrent use.
type Client struct {
	// The inputs of a replica identity.
	Destination string
	Host        string // this machine's name
	Reader      int
	ServerID    uint32 // 0: derived
	Seed        string // from the saved state; may be empty
	Nonce       string // unique to this Client

	FormerHost string // whose connection a reader may replace; may be empty

	Heartbeat   time.Duration
	ReadTimeout time.Duration
	MaxEvent    int
	OnLarge     func(size int) // may be nil

	Dialer *dial.Dialer
	Diag   *diagnose.Diagnoser
	Log    *slog.Logger

	Slots Slots
	Tasks *Tasks

	searches    searches
	substitutes sync.Map // from unloggedGTID to the text of a GTID
}

// prepareDump sets the session variables that the dump thread reads.
func (c *Client) prepareDump(ctx context.Context, s *source.SQLSession, sv *source.Server, id Identity, pos event.Position) error {
	ns := c.Heartbeat.Nanoseconds()
	statements := []string{
		// The server verifies nothing: ask for checksums and verify them here.
		"SET @source_binlog_checksum='CRC32', @master_binlog_checksum='CRC32'",
		fmt.Sprintf("SET @source_heartbeat_period=%d, @master_heartbeat_period=%d", ns, ns),
		fmt.Sprintf("SET @replica_uuid='%s', @slave_uuid='%s'", id.UUID, id.UUID),
	}
	if sv.MariaDB {
		statements = append(statements, "SET @mariadb_slave_capability=4")
		if !pos.GTIDs.IsEmpty() {
			statements = append(statements,
				"SET @slave_connect_state='"+c.connectState(sv, pos.GTIDs)+"'",
				"SET @slave_gtid_strict_mode=1", "SET @slave_gtid_ignore_duplicates=0")
		}
	}
	for _, q := range statements {
		if _, err := s.Query(ctx, q); err != nil {
			return err
		}
	}
	return s.PrepareDump(ctx)
}

// Open turns the session into a dump connection, and returns its events after pos.
// id is as in [Scan].
func (c *Client) Open(ctx context.Context, s *source.SQLSession, sv *source.Server, id Identity, pos event.Position, g *Guard) (*binlog.Stream, error) {
	from := pos
	if pos.GTIDs.IsEmpty() && pos.Offset > math.MaxUint32 {
		from.Offset = 4 // the dump command takes a 32-bit offset
	}
	if err := c.request(ctx, s, sv, id, from); err != nil {
		return nil, err
	}
	stream := c.packetStream(g, pos)
	if from.Offset != pos.Offset {
		return stream, c.SkipTo(stream, sv, pos.File, pos.Offset)
	}
	return stream, nil
}

// request turns the session into a dump connection that starts after pos. Without
// GTIDs, the offset must be below 4 GiB.
func (c *Client) request(ctx context.Context, s *source.SQLSession, sv *source.Server, id Identity, pos event.Position) error {
	if err := c.prepareDump(ctx, s, sv, id, pos); err != nil {
		return err
	}
	defer stuck.Wait(ctx).End() // for the source
	nc := s.NetConn()
	_ = nc.SetDeadline(time.Now().Add(c.Dialer.Timeout))
	defer func() { _ = nc.SetWriteDeadline(time.Time{}) }()
	if id == (Identity{}) {
		return requestBinlog(s, sv, id, pos, flagNonBlocking|flagAnnotateOrHeartbeatV2)
	}
	if sv.HasSafeReplicaList() {
		if err := Register(s, id); err != nil {
			return fmt.Errorf("%s: %w: %w", s.Address, diagnose.ErrRegister, err)
		}
	}
	c.Log.Debug("requesting binlog", "address", s.Address, "server_id", id.ServerID, "registered", sv.HasSafeReplicaList(),
		"file", pos.File, "offset", pos.Offset, "gtids", pos.GTIDs.String())
	return requestBinlog(s, sv, id, pos, flagAnnotateOrHeartbeatV2)
}

// Probe returns the error, if any, with which the server rejects a dump
// from pos. It does not register, and the dump ends with the binlog, so nothing
// remains on the server.
func (c *Client) Probe(ctx context.Context, addr string, sv *source.Server, id Identity, pos event.Position) error {
	s, err := c.Dialer.Same(ctx, addr, sv)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := c.prepareDump(ctx, s, sv, id, pos); err != nil {
		return err
	}
	defer s.InterruptOn(ctx)()
	if err := requestBinlog(s, sv, id, pos, flagNonBlocking); err != nil {
		return err
	}
	for stream := c.packetStream(c.Guard(ctx, s, nil), pos); ; {
		if raw, err := stream.Next(); err != nil || raw.Type == binlog.TypeFormatDescription {
			return ExplainEOF(err)
		}
	}
}

// requestBinlog sends the dump command.
func requestBinlog(s *source.SQLSession, sv *source.Server, id Identity, pos event.Position, flags uint16) error {
	s.Conn.ResetSequence()
	var cmd []byte
	if sv.MariaDB || pos.GTIDs.IsEmpty() {
		file, offset := pos.File, pos.Offset
		if sv.MariaDB && !pos.GTIDs.IsEmpty() {
			file, offset = "", 4 // @slave_connect_state gives the position
		}
		if offset > math.MaxUint32 {
			return fmt.Errorf("offset %d does not fit into the dump command", offset)
		}
		cmd = append(make([]byte, 4, 64), mysql.COM_BINLOG_DUMP)
		cmd = binary.LittleEndian.AppendUint32(cmd, uint32(offset))
		cmd = binary.LittleEndian.AppendUint16(cmd, flags)
		cmd = binary.LittleEndian.AppendUint32(cmd, id.ServerID)
		cmd = append(cmd, file...)
	} else {
		set, _ := pos.GTIDs.AppendBinary(nil)
		cmd = append(make([]byte, 4, 64+len(set)), mysql.COM_BINLOG_DUMP_GTID)
		cmd = binary.LittleEndian.AppendUint16(cmd, flags)
		cmd = binary.LittleEndian.AppendUint32(cmd, id.ServerID)
		cmd = binary.LittleEndian.AppendUint32(cmd, 0) // no file name
		cmd = binary.LittleEndian.AppendUint64(cmd, 4)
		cmd = binary.LittleEndian.AppendUint32(cmd, uint32(len(set)))
		cmd = append(cmd, set...)
	}
	if err := s.Conn.WritePacket(cmd); err != nil {
		return fmt.Errorf("%s: request binlog: %w", s.Address, err)
	}
	return nil
}

// flagNonBlocking ends a dump at the end of the binlog.
const flagNonBlocking = 0x01

// flagAnnotateOrHeartbeatV2 is, of the dump command's flags, MariaDB's
// BINLOG_SEND_ANNOTATE_ROWS_EVENT (without those events offsets could not be counted while
// LogPos is 0) and MySQL's USE_HEARTBEAT_EVENT_V2 (its offsets have 64 bits).
const flagAnnotateOrHeartbeatV2 = 0x02

// Register adds us to SHOW REPLICAS. The command's user and password stay empty,
// because every account with REPLICATION SLAVE could read them.
func Register(s *source.SQLSession, id Identity) error {
	cmd := append(make([]byte, 4, 128), mysql.COM_REGISTER_SLAVE)
	cmd = binary.LittleEndian.AppendUint32(cmd, id.ServerID)
	cmd = append(cmd, byte(len(id.host)))
	cmd = append(cmd, id.host...)
	cmd = append(cmd, 0, 0) // user, password
	cmd = binary.LittleEndian.AppendUint16(cmd, 0)
	cmd = binary.LittleEndian.AppendUint32(cmd, 0)
	cmd = binary.LittleEndian.AppendUint32(cmd, 0)
	s.Conn.ResetSequence()
	if err := s.Conn.WritePacket(cmd); err != nil {
		return err
	}
	_, err := s.Conn.ReadOKPacket()
	return err
}

// Guard returns the reading side of a dump. It adds what it reads to bytes, which may be nil.
func (c *Client) Guard(ctx context.Context, s *source.SQLSession, bytes *atomic.Int64) *Guard {
	return &Guard{nc: s.NetConn(), client: c, ctx: ctx, bytes: bytes}
}

// packetStream splits the bytes of a dump from pos into events.
func (c *Client) packetStream(g *Guard, pos event.Position) *binlog.Stream {
	g.expectSearch(pos.GTIDs)
	st := binlog.NewStream(g)
	st.Limit(c.MaxEvent)
	st.OnLarge(c.OnLarge)
	return st
}

// ExplainEOF describes the unexpected end of a dump connection.
func ExplainEOF(err error) error {
	if err == io.EOF {
		return errors.New("the source closed the connection")
	}
	return err
}
