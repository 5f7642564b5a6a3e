package source

import (
	"context"
	"fmt"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// GroupMembers is the table that has the state of a group's members.
const GroupMembers = "performance_schema.replication_group_members"

// Group describes a server's part in Group Replication. It is zero for other servers.
type Group struct {
	Name string // the UUID in the group's GTIDs
	// Problem says why the member gets none of the group's transactions. It is "" if the
	// member is ONLINE with a quorum, or if its state is unknown.
	Problem string
	Online  bool // and it has a quorum
	Stopped bool // Group Replication is not running, or may not be
	Hidden  bool // the account may not read GroupMembers

	MultiPrimary bool
}

// group needs a server from [SQLSession.Refresh].
func (s *SQLSession) group(ctx context.Context, sv *Server) (g Group, err error) {
	g.Name = strings.ToLower(sv.Vars["group_replication_group_name"])
	if g.Name == "" {
		return g, nil
	}
	g.MultiPrimary = sv.Vars["group_replication_single_primary_mode"] == "OFF"
	r, err := s.Query(ctx, "SELECT MEMBER_ID, MEMBER_STATE FROM "+GroupMembers)
	if Refused(err) || Denied(err) {
		return s.probeGroup(ctx, g)
	}
	states := make(map[string]string, r.Rows())
	for i := range r.Rows() {
		states[r.Text(i, 0)] = r.Text(i, 1)
	}
	return g.withMembers(sv.UUID, states), err
}

// withMembers sets the state of the member self from the states of all members, by UUID.
func (g Group) withMembers(self string, states map[string]string) Group {
	reachable := 0
	for _, state := range states {
		if state != "UNREACHABLE" {
			reachable++
		}
	}
	switch state := states[self]; {
	case state == "" || state == "OFFLINE": // a server that has not joined since its start lists no UUID
		g.Problem, g.Stopped = "its state is OFFLINE", true
	case state != "ONLINE":
		g.Problem = "its state is " + state
	case 2*reachable <= len(states): // it still calls itself ONLINE
		g.Problem = fmt.Sprintf("it has no quorum, with %d of %d members reachable", reachable, len(states))
	default:
		g.Online = true
	}
	return g
}

// probeGroup serves accounts that cannot read GroupMembers. Since MySQL 8.0.16, the plugin has
// a function that changes nothing, needs no privilege, and fails unless the member is ONLINE
// with a quorum.
func (s *SQLSession) probeGroup(ctx context.Context, g Group) (Group, error) {
	g.Hidden = true
	_, err := s.Query(ctx, "SELECT group_replication_get_communication_protocol()")
	switch code := ErrorCode(err); {
	case err == nil:
		g.Online = true
	case code == mysql.ER_CANT_INITIALIZE_UDF && strings.Contains(err.Error(), "ONLINE"):
		g.Problem, g.Stopped = "it is not ONLINE, or has no quorum", true
	case code == 0:
		return g, err
	}
	return g, nil
}
