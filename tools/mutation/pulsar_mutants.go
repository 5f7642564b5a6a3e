package main

const replicationTest = "-tags integration -run TestOnlyReplicatorsAreFenced ./sink/pulsar"

var pulsarMutants = []mutant{
	{"I8", "Pulsar: only the lease holder fences", "sink/pulsar/wire/producer_open.go",
		"p.heldBySameName(refusal)) && p.owner() == nil", "p.heldBySameName(refusal))", replicationTest},
	{"I14", "Pulsar: another application's producer is not fenced", "sink/pulsar/replication.go",
		" || len(stats.Publishers) > 0", "", replicationTest},
	{"I14", "Pulsar: a deduplicated marker counts as not written", "sink/pulsar/wire/register.go",
		"if duplicate {", "if false {", "-run TestDeduplicatedRegisterWriteFails ./sink/pulsar/wire"},
	{"I17", "Pulsar: a policy that cannot be read is not safe", "sink/pulsar/topic_states.go",
		`state.KeepsRows = state.CompactCommand == ""`, `state.KeepsRows = state.CompactCommand == "" || state.PolicyUnknown`,
		"-tags integration -run TestUncompactedPulsarMirrorEndsEqual ./test/e2e/verify"},
	{"I17", "a loss before compaction was turned on ends a proof", "internal/control/mirror/drift/observations.go",
		"in.KeepsRows && *e.Start == 0", "in.KeepsRows", "-run TestOnlyAnUnprotectedStartIsALoss ./internal/control/mirror/drift"},
}
