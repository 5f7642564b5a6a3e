package main

const (
	commitEvidence = "connector/internal/commit/"
	hangingTests   = "-tags integration -run HangingCommit ./test/e2e/topology"
)

var commitMutants = []mutant{
	{"I12", "by default, no cursor passes an uncommitted transaction", "config/defaults.go",
		`WaitForCommit, "auto"`, `WaitForCommit, "never"`, "-run TestExcuseLimits ./engine"},
	{"I4", "pending transactions without a GTID hold the reader back", commitEvidence + "anonymous.go",
		"pending > logged:", "pending > logged+5:", "./" + commitEvidence},
	{"I4", "a count of later transactions is proof only if commits are ordered", commitEvidence + "anonymous.go",
		"return p.ordersCommits(ctx)", "return true, nil", "./" + commitEvidence},
	{"I4", "MariaDB's view is no proof while a session waits", commitEvidence + "mariadb.go",
		"if !p.Waiting && ", "if ", "./" + commitEvidence},
	{"I4", "MySQL 5.6 has not committed the GTIDs that are owned", commitEvidence + "gtid.go",
		"return executed.Subtract(owned), nil", "return executed.Union(owned), nil", "./" + commitEvidence},
	{"I4", "a rotation does not prove the commit that has caused it", "connector/internal/position/committed.go",
		"== binlog.TypeBinlogCheckpoint", "== binlog.TypeStop", hangingTests},
	{"I4", "MariaDB's view does not prove a transaction that is logged later", "connector/commit_gate.go",
		"return g.gtids.Contains(gtid) && g.beforeProof()", "return g.beforeProof()", "-run MariaDBProof ./connector"},
	{"I3", "a first start is before the commits that hang", "connector/internal/position/committed.go",
		"if !b.sv.AwaitsCommits() {", "if true {", hangingTests},
}
