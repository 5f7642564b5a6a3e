package tablefilter

// The tables of the MySQL state store. No filter matches these names in any
// database: publishing a saved cursor would move the cursor again, also between
// two deployments that read each other's state.
const (
	NodesTable  = "_binlogmq_nodes"
	LeasesTable = "_binlogmq_leases"
	StateTable  = "_binlogmq_state"
)

func reserved(table string) bool {
	return table == NodesTable || table == LeasesTable || table == StateTable
}
