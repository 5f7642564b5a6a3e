package check

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/internal/budget"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// ConnectionsWanted is how many connections let the stream, every snapshot worker and
// every mirror run at the same time.
func (c *Checker) ConnectionsWanted() int {
	return budget.Stream + max(c.SnapshotWorkers, budget.Scan) + budget.Mirror*c.Mirrors
}

// encryption reports how the session is protected, also in the short output.
func (k *inspection) encryption() {
	e := mysqldial.EncryptionOf(k.s.Conn)
	if e.Fix != "" {
		k.warn(e.Fix, "the connection is %s", e.Summary)
		return
	}
	k.ok("the connection is %s", e.Summary)
	k.found[len(k.found)-1].Brief = e.Summary
}

// connections compares the connections that a destination needs with the limits of
// the account and the server.
func (k *inspection) connections(ctx context.Context) {
	limit, wanted := k.s.ConnectionLimit, k.ConnectionsWanted()
	switch {
	case limit == 0:
	case limit < budget.Stream:
		severity := Warning // searches in the binlog are rare
		if limit < budget.Stream-1 {
			severity = Error
		}
		k.problem(severity, errcode.SourceConnectionLimit, k.raiseConnectionLimit(), "user %s may open %d connections, but the stream needs up to %d", k.User, limit, budget.Stream)
	case limit < wanted:
		k.warn(k.raiseConnectionLimit(), "user %s may open %d connections, but this pipeline uses up to %d; snapshots and repairs take turns, and tables without a key need %d",
			k.User, limit, wanted, budget.Stream+budget.Scan)
	default:
		k.ok("user %s may open %d connections; this pipeline needs %d", k.User, limit, wanted)
	}
	most, err := k.s.Query(ctx, "SELECT @@GLOBAL.max_connections")
	if err != nil {
		return // the next check reports a lost connection
	}
	open, _ := k.s.Query(ctx, "SHOW GLOBAL STATUS LIKE 'Threads_connected'")
	if open.Rows() == 0 {
		return
	}
	size, others := int(most.Number(0, 0)), int(open.Number(0, 1))-1
	if size-others < wanted {
		k.warn(k.sv.SetVariable("max_connections", fmt.Sprint(size+wanted)), "%d of the server's %d connections are in use, and this pipeline needs up to %d", others, size, wanted)
	}
}

// keylessConnections reports tables that the account's limit keeps from being read.
func (k *inspection) keylessConnections(keyless []string) {
	if limit, needed := k.s.ConnectionLimit, budget.Stream+budget.Scan; limit > 0 && limit < needed {
		k.problem(Error, errcode.SourceConnectionLimit, k.raiseConnectionLimit(), "user %s may open %d connections, but a snapshot of tables without a key needs %d: %s",
			k.User, limit, needed, diagnose.Names(keyless))
	}
}

func (k *inspection) raiseConnectionLimit() string {
	verb := "ALTER USER "
	if k.sv.Dialect().Version < 50706 {
		verb = "GRANT USAGE ON *.* TO "
	}
	return fmt.Sprintf("%s%s WITH MAX_USER_CONNECTIONS %d;", verb, k.Diag.AccountName(), k.ConnectionsWanted())
}
