package main

const batchTests = "-run Batch|GuardsOnDeletes|CascadeRound verify"

var batchMutants = []mutant{
	{"I17", "a batch waits for the sink before it reads topics", "verify.batch.read",
		"if !b.nominated {", "if false {", batchTests},
	{"I17", "a batch waits until SELECT sees what it has read", "verify.batch.scanAndCatchUp",
		"b.env.source.WaitVisible(ctx)", "ctx.Err()", batchTests},
	{"I17", "a batch waits for the repair of cascades", "verify.batch.scanAndCatchUp",
		"b.afterScan(ctx)", "ctx.Err()", batchTests},
	{"I17", "a batch waits for the sink after its scans", "verify.batch.scanAndCatchUp",
		"b.awaitSink(ctx); err != nil {", "ctx.Err(); err != nil {", batchTests},
	{"I17", "a batch waits for finished snapshots", "verify.batch.awaitSink",
		"b.compared, b.snapshotsEnd)", "b.compared, 0)", batchTests},
	{"I17", "a batch proves no altered table", "verify.smallTopics.readTables",
		"now == nil || snapshot", "now == nil || false && snapshot", batchTests},
	{"I17", "a batch proves no topic that lost messages", "verify.smallTopics.prove",
		"|| m.topicReader.isOvertaken()", "", batchTests},
	{"I17", "a cascade waits for the sink before it reads its index", "verify.Child.AwaitSink",
		"return c.topicReader.awaitSink(ctx)", "return nil", batchTests},
	{"I17", "a plan ends with a reload", "verify.sinkCursor.checkUnchanged",
		"return s.checkSettings()", "return nil", batchTests},
	{"I17", "a plan deletes only what the policy allows", "verify.repairBatch.sendAll",
		"wanted := b.applied() &&", "wanted :=", batchTests},
	{"I17", "a plan keeps the key of a moved row without a message", "verify.selection.repair",
		"return !held[t] || !b.movesRows()", "return true", batchTests},
	{"I17", "a plan removes no key that was written since", "verify.repairBatch.withoutRewrittenKeys",
		"rewritten.has(", "false && rewritten.has(", batchTests},
	{"I9", "a restart does not ask for the foreign keys of each table", "cascade.Graph.list",
		"if !covers(n) { g.markStale(n) }", "_ = g.read(src, s, []tablename.Name{n})", "-tags integration -run RestartCost/mariadb scale"},
}
