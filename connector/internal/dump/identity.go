package dump

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"uuid"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Identity is the replica identity of one dump connection.
type Identity struct {
	Slot     int
	ServerID uint32
	UUID     string
	host     string // shown by SHOW REPLICAS
}

// Identity derives a replica identity that differs between hosts, seeds, destinations
// and concurrent readers. It is stable across restarts, so the source drops an
// orphaned connection when its successor arrives. That of a check is unique instead.
func (c *Client) Identity(slot int) Identity { return c.identityOn(c.Host, slot) }

func (c *Client) identityOn(host string, slot int) Identity {
	name := fmt.Appendf(nil, "binlogmq\x00%s\x00%s\x00%d", host, c.Destination, slot)
	if c.Reader != 0 {
		name = fmt.Appendf(name, "\x00reader %d", c.Reader)
	}
	if c.ServerID != 0 {
		// The source also evicts replicas by UUID, so that must differ too.
		name = fmt.Appendf(name, "\x00%d", c.ServerID)
	} else if c.Seed != "" {
		name = fmt.Appendf(name, "\x00seed %s", c.Seed)
	}
	if slot&CheckSlot != 0 {
		name = fmt.Appendf(name, "\x00check %s", c.Nonce)
	}
	sum := sha256.Sum256(name)
	id := [16]byte(sum[:])
	n := uint32(id[0])<<24 | uint32(id[1])<<16 | uint32(id[2])<<8 | uint32(id[3])
	// Chosen IDs are small or derived from addresses; use a rarely used range.
	n = 1<<31 | n>>2
	if c.ServerID != 0 && slot == 0 && c.Reader == 0 {
		n = c.ServerID
	}
	id[6] = id[6]&0x0f | 0x50 // name-based UUID
	id[8] = id[8]&0x3f | 0x80
	return Identity{Slot: slot, ServerID: n, UUID: uuid.UUID(id).String(), host: c.listedHost(host)}
}

const maxListedHost = 60

// listedHost returns the name under which a reader on host registers.
func (c *Client) listedHost(host string) string {
	name := "binlogmq-" + c.Destination + "@" + host
	return name[:min(len(name), maxListedHost)]
}

const serverIDRemedy = "set source.server_id to a value that no other server or replica uses"

// CheckIdentity fails if the source or another listed replica has our server ID.
func (c *Client) CheckIdentity(ctx context.Context, s *source.SQLSession, sv *source.Server, id Identity) error {
	listed, err := c.findReplica(ctx, s, sv, id)
	if listed != nil && !listed.is(id) {
		problem, remedy := c.describeRival(ctx, s, listed)
		return c.Diag.Fatal(errcode.SourceServerIDConflict, problem, remedy, nil)
	}
	return err
}

// listedReplica is a row of SHOW REPLICAS. MariaDB has no UUIDs.
type listedReplica Identity

// is reports whether the row may be an orphaned connection of id.
func (r *listedReplica) is(id Identity) bool {
	return strings.EqualFold(r.UUID, id.UUID) || r.UUID == "" && r.host == id.host
}

// describeRival explains a listed replica that has our server ID, but not our identity. If it
// reads this destination, another ID is no fix: it would let two copies of one state publish.
func (c *Client) describeRival(ctx context.Context, s *source.SQLSession, r *listedReplica) (problem, remedy string) {
	problem = fmt.Sprintf("server ID %d is in use by another replica (host %q, UUID %q)", r.ServerID, r.host, r.UUID)
	onThisHost := r.host == c.listedHost(c.Host) && len(r.host) < maxListedHost // there, a copy would have our UUID
	if onThisHost || !strings.HasPrefix(r.host, c.listedHost("")) {
		return problem, "stop it, or " + serverIDRemedy
	}
	kill := "find its Binlog Dump thread with SHOW PROCESSLIST on the source, and run: KILL <Id>"
	if id := lockHolder(ctx, s, serverIDLock(r.ServerID)); id != "" {
		kill = "run on the source: KILL " + id
	}
	return problem + ": either binlogmq still runs there, from this state or a copy of it, or it has died and left its connection",
		"if it runs, stop one of the two processes; if it does not, " + kill
}

// findReplica returns the listed replica with the server ID of id, or nil. It fails if
// that ID is the source's own.
func (c *Client) findReplica(ctx context.Context, s *source.SQLSession, sv *source.Server, id Identity) (*listedReplica, error) {
	if id.ServerID == sv.ID {
		return nil, c.Diag.Fatal(errcode.SourceServerIDConflict, fmt.Sprintf("server ID %d is the source's own", id.ServerID), serverIDRemedy, nil)
	}
	if !sv.HasSafeReplicaList() {
		return nil, nil
	}
	r, err := s.QuerySupported(ctx, "SHOW REPLICAS", "SHOW SLAVE HOSTS")
	if source.Denied(err) {
		return nil, nil // MariaDB requires an admin privilege; evictions reveal a conflict there
	}
	for i := range r.Rows() {
		if n, _ := strconv.ParseUint(r.Named(i, "Server_Id"), 10, 32); uint32(n) == id.ServerID {
			return &listedReplica{ServerID: id.ServerID, UUID: r.Named(i, "Replica_UUID", "Slave_UUID"), host: r.Named(i, "Host")}, nil
		}
	}
	return nil, err
}
