package main

const hangingTests = "-tags integration -run HangingCommit topology"

var commitMutants = []mutant{
	{"I12", "by default, no cursor passes an uncommitted transaction", "config.Config.setDefaults",
		"d := &c.Destinations[i]", `d := &c.Destinations[i]; d.Source.WaitForCommit = "never"`, "-run TestExcuseLimits engine"},
	{"I4", "pending transactions without a GTID hold the reader back", "commit.Prover.Anonymous",
		"pending > logged:", "pending > logged+5:", "commit"},
	{"I4", "a count of later transactions is proof only if commits are ordered", "commit.Prover.Anonymous",
		"return p.ordersCommits(ctx)", "return true, nil", "commit"},
	{"I4", "MariaDB's view is no proof while a session waits", "commit.views.add",
		"if !p.Waiting &&", "if", "commit"},
	{"I4", "MySQL 5.6 has not committed the GTIDs that are owned", "commit.Prover.Committed",
		"return executed.Subtract(owned), nil", "return executed.Union(owned), nil", "commit"},
	{"I4", "a rotation does not prove the commit that has caused it", "position.Binlog.confirmView",
		"== binlog.TypeBinlogCheckpoint", "== binlog.TypeStop", hangingTests},
	{"I4", "MariaDB's view does not prove a transaction that is logged later", "connector.commitGate.proven",
		"return g.gtids.Contains(gtid) && g.beforeProof()", "return g.beforeProof()", "-run MariaDBProof connector"},
	{"I3", "a first start is before the commits that hang", "position.Binlog.end",
		"if !b.sv.AwaitsCommits() {", "if true {", hangingTests},
	{"I12", "a primary's waiting transactions are no reason to leave it", "servers.rival.judge",
		"other.echoes(current, read)", "false", "-tags integration -run UncommittedTransactionsAreNoLead/gtids topology"},
}
