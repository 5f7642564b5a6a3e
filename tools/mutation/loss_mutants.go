package main

// lossMutants keep a sink from noticing that a broker has lost messages, or from continuing correctly.
var lossMutants = []mutant{
	{"I17", "Kafka: a partition that ends too early is reported", "kafka.Sink.findShort",
		"end >= 0 && end < want", "false && end < want", "-run TestLossIsReportedAtAStart kafka"},
	{"I17", "Kafka: a batch at a used offset is reported", "kafka.lane.noteConfirmed",
		"bt.overwrites = true", "", "-run TestLossIsReportedBeforeTheNext kafka"},
	{"I17", "Kafka transactional: a refused sequence is reported", "kafka.lane.markGap",
		"l.ses.txn != nil &&", "false &&", "-run TestTransactionalSequenceGap kafka"},
	{"I7", "Kafka sequenced: a renewal counts the stored messages", "kafka.partitionState.renew",
		"p.advance(v)", "", "-run TestRenewalStoresEachMessageOnce kafka"},
	{"I17", "Pulsar: a lost hold is reported", "pulsar.holdManager.replace",
		"published > p.released || p.inherited", "false", "-tags integration -run TestDeletedHoldReturns pulsar"},
}
