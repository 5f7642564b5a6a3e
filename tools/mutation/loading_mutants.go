package main

const loadingTests = "./engine/internal/loading"

var loadingMutants = []mutant{
	{"I10", "a snapshot is loading until the broker has its rows", "engine/internal/loading/snapshots.go",
		"!e.Cancelled && ordinal < max(e.End, e.Superseded)", "false", loadingTests},
	{"I10", "a snapshot of some rows makes up for no canceled one", "engine/internal/loading/snapshots.go",
		"condition != all.where[name]", "condition == \"\"", loadingTests},
	{"I10", "the snapshot log remembers a canceled first load", "connector/snapshot/queue.go",
		"anyCancelled || e.Request.Reason", "anyCancelled && e.Request.Reason", loadingTests},
	{"I10", "a fill that leaves rows out is still loading", "internal/control/mirror/drift/loaded.go",
		"slices.Contains(leavesNoRowOut, t.Obstacle)", "slices.Contains(leavesNoRowOut, \"\")", loadingTests},
	{"I10", "a snapshot loads no table that appeared after it", "internal/control/mirror/drift/loaded.go",
		"t.Listed.Before(ended)", "true", loadingTests},
}
