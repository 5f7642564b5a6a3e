package servers

import (
	"strings"
	"uuid"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// MayStandAlone reports whether the server takes writes outside its group. That is true of a
// member after a restart, and of a server that only kept the settings of a dissolved group.
func (o *Observation) MayStandAlone() bool { return o.Replica.Group.Stopped && !o.Server.ReadOnly() }

// forgetFormerGroup makes the server an ordinary one if it has never had a transaction of its
// group, or has since taken a write of its own. last is the last transaction read.
func (o *Observation) forgetFormerGroup(last event.Stamp) {
	if !o.MayStandAlone() {
		return
	}
	// A member's own writes have its server ID too, but the group's UUID.
	own := last.ServerID == o.Server.ID && uuid.UUID(last.GTID.SID).String() != o.Replica.Group.Name
	if own || !mentions(o.Executed, o.Replica.Group.Name) {
		o.Replica.Group = source.Group{}
	}
}

// mayGetFromGroup reports whether the server's group may still deliver what the server lacks of
// a set. The set is from the server with the UUID origin, whose local writes the group never had.
func (o *Observation) mayGetFromGroup(set event.GTIDSet, origin string) bool {
	g := o.Replica.Group
	if g.Name == "" || o.Executed.Intersect(set).IsEmpty() || mentions(set.Subtract(o.Executed), origin) {
		return false
	}
	// A single primary applies its backlog before it becomes writable.
	return !g.Online || g.MultiPrimary || o.Server.ReadOnly()
}

func mentions(set event.GTIDSet, uuid string) bool {
	return uuid != "" && strings.Contains(set.String(), uuid)
}
