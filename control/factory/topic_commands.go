package factory

import (
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// CompactsTopics reports whether the topics of a sink's tables need the settings of a mirror, if those tables have keys.
func CompactsTopics(s *config.Sink) bool { return s.Mirror && s.Oversize != "split" }

// TopicCommands joins the results of sink.Broker.MirrorCommands into the one warning that check, reload and
// status show. Its fix is a shell script. ok is false if no topic needs a command.
func TopicCommands(byTopic map[string][]string) (warning errcode.Message, ok bool) {
	topics := slices.Sorted(maps.Keys(byTopic))
	var lines []string
	last := map[string]int{}
	for _, topic := range topics {
		for _, line := range byTopic[topic] {
			last[line] = len(lines)
			lines = append(lines, line)
		}
	}
	// A command for a whole namespace must follow the earlier steps of all its topics.
	var script []string
	for i, line := range lines {
		if last[line] == i {
			script = append(script, line)
		}
	}
	problem := "until these commands have run, the mirror can lose rows or deletes, or keep deleted rows for longer than erase_within, in " + nameTopics(topics)
	return errcode.Message{Code: errcode.MirrorTopicSettings, Problem: problem, Fix: strings.Join(script, "\n")}, len(script) > 0
}
