package main

var identityMutants = []mutant{
	{"I3", "a default name that has changed finds its cursor under any topic", "recovery.FindPredecessor",
		"isFormerSelf := byDefault && sameName", "isFormerSelf := false && sameName", "recovery"},
	{"I3", "lost state is not taken for another pipeline while its topics have messages", "bridge.identity.unexpectedMarker",
		" && o.HasNewTopics(ctx) {", " {", "-run TestAnotherPipelineIsNotLostState check"},
}
