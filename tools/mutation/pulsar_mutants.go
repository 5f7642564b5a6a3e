package main

const replicationTest = "-tags integration -run TestOnlyReplicatorsAreFenced pulsar"

var pulsarMutants = []mutant{
	{"I17", "Pulsar: a snapshot is released early only after its record", "pulsar.holdManager.dueMark",
		"due && early {", "false && early {", "-run TestUnreadSnapshot pulsar"},
	{"I8", "Pulsar: only the lease holder fences", "wire.Producer.mayFence",
		"p.heldBySameName(refusal)) && p.owner() == nil", "p.heldBySameName(refusal))", replicationTest},
	{"I14", "Pulsar: another application's producer is not fenced", "pulsar.Sink.onlyReplicators",
		"|| len(stats.Publishers) > 0", "", replicationTest},
	{"I14", "Pulsar: a deduplicated marker counts as not written", "wire.Outcome.Receipt",
		"if duplicate {", "if false {", "-run TestDeduplicatedRegisterWriteFails wire"},
	{"I17", "Pulsar: a policy that cannot be read is not safe", "pulsar.clusterView.inspect",
		`state.KeepsRows = state.CompactCommand == ""`, `state.KeepsRows = state.CompactCommand == "" || state.PolicyUnknown`,
		"-tags integration -run TestUncompactedPulsarMirrorEndsEqual verify"},
	{"I17", "a loss before compaction was turned on ends a proof", "drift.TopicObserved.noteOffsets",
		"in.KeepsRows && *e.Start == 0", "in.KeepsRows", "-run TestOnlyAnUnprotectedStartIsALoss drift"},
}
