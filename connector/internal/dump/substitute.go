package dump

import (
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

// unloggedGTID is a transaction that a MariaDB server has not logged.
type unloggedGTID struct{ server, gtid string }

// Substitute makes dumps that should start after a filtered transaction start after the last
// logged one before it. MariaDB refuses a GTID that its binlog lacks.
func (c *Client) Substitute(sv *source.Server, filtered, logged event.GTID) {
	c.substitutes.Store(unloggedGTID{sv.UUID, filtered.String()}, logged.String())
}

// connectState returns the value of @slave_connect_state for a position.
func (c *Client) connectState(sv *source.Server, read event.GTIDSet) string {
	gtids := strings.Split(read.ConnectState(), ",")
	for i, g := range gtids {
		if logged, found := c.substitutes.Load(unloggedGTID{sv.UUID, g}); found {
			gtids[i] = logged.(string)
		}
	}
	return strings.Join(gtids, ",")
}
