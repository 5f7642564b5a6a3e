package factory

import (
	"fmt"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/listing"
	"github.com/binlogmq/binlogmq/sink"
)

// LateErasure is one reason why topics will miss the deadline of erase_within.
type LateErasure struct {
	Message string   // it names a few of the topics
	Fixes   []string // one for each topic, or one for all
}

// LateErasures groups the problems of a mirror's topics, and adds those of its settings.
func LateErasures(s *config.Sink, topics map[string]sink.Erasure) (all []LateErasure) {
	add := func(where, problem string, fixes ...string) {
		message := fmt.Sprintf("deleted rows can stay in %s for longer than erase_within: %s", where, problem)
		all = append(all, LateErasure{message, slices.Compact(fixes)})
	}
	if !DeletesKeys(s) {
		add("the topics", "the sink sends no tombstones, so the last message of a key can keep the row", "set tombstones: true")
	}
	if s.Oversize == "split" {
		add("the topics", "with oversize: split, they are not compacted", "choose another oversize; or limit their retention, and set erase_within: 0")
	}
	if s.AutoRepair == nil {
		add("the topics", "without auto_repair, nothing has idle topics compacted", "remove auto_repair: false, or set erase_within: 0")
	}
	byProblem := map[string][]string{}
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		if problem := topics[topic].Problem; problem != "" {
			byProblem[problem] = append(byProblem[problem], topic)
		}
	}
	for _, problem := range slices.Sorted(maps.Keys(byProblem)) {
		names := byProblem[problem]
		var fixes []string
		for _, topic := range names {
			fixes = append(fixes, topics[topic].Fix)
		}
		add(nameTopics(names), problem, fixes...)
	}
	return all
}

// nameTopics names the first few.
func nameTopics(names []string) string { return "topic " + listing.First(names, 3) }
