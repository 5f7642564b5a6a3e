package kafka

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// MirrorCommands implements sink.Broker. Each topic needs one command at most.
func (s *Sink) MirrorCommands(ctx context.Context, topics []string) (map[string][]string, error) {
	ta := s.topicAdmin
	described, err := ta.describeAll(ctx, topics, ta.judgedSettings())
	if err != nil {
		return nil, err
	}
	commands := map[string][]string{}
	for topic, d := range described {
		switch {
		case withheld(d.err): // it does not exist, or Check asks for the permission
		case d.err != nil:
			return nil, d.err
		case ta.mirrors(topic) && ta.lacksMirrorSettings(topic, d.configs):
			commands[topic] = []string{ta.keepKeysCommand(topic, d.configs)}
		}
	}
	return commands, nil
}

// mirrors reports whether a topic is meant to keep the last message of each row.
func (ta *topicAdmin) mirrors(topic string) bool {
	keepAll, keylessTable := ta.needs(topic)
	return ta.o.Mirror && !keepAll && keylessTable == "" && !ta.isInternal(topic)
}

// judgedSettings names those that expires and keepKeysCommand need.
func (ta *topicAdmin) judgedSettings() []string {
	names := []string{configCleanup, configRetention, configRetentionBytes, configMinLag, configMaxLag}
	names = slices.AppendSeq(names, maps.Keys(ta.o.Topics.Configs))
	for _, group := range ta.o.Topics.Groups {
		names = slices.AppendSeq(names, maps.Keys(group.Configs))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// lacksMirrorSettings reports whether a topic can lose rows or deletes, or keeps deleted rows for too long.
// Other differences from a new topic are the operator's choice.
func (ta *topicAdmin) lacksMirrorSettings(topic string, current map[string]string) bool {
	if !compacts(current) || expires(current) {
		return expires(current) || ta.o.EraseWithin > 0
	}
	changes := ta.mirrorChanges(topic, current)
	dropsDeletesEarly := number(changes, configMinLag, 0) > number(current, configMinLag, math.MaxInt64)
	erasesLate := ta.o.EraseWithin > 0 && number(changes, configMaxLag, math.MaxInt64) < number(current, configMaxLag, 0)
	return dropsDeletesEarly || erasesLate
}

// mirrorChanges returns the settings of a new topic that an existing one lacks. Its own lags take
// the place of the brokers' defaults. A broker omits a lag that it does not support.
func (ta *topicAdmin) mirrorChanges(topic string, current map[string]string) map[string]string {
	wanted := map[string]string{}
	maps.Copy(wanted, ta.configured(topic).Configs)
	wanted[configCleanup] = "compact"
	effective := func(lag string, fallback int64) int64 { return number(wanted, lag, number(current, lag, fallback)) }

	minLag := ta.wantedLag(topic, map[string]string{configMaxLag: cmp.Or(wanted[configMaxLag], current[configMaxLag])})
	if number(current, configMinLag, minLag) < minLag {
		wanted[configMinLag] = strconv.FormatInt(minLag, 10)
	}
	if withLag := ta.withErasureLag(wanted, current); withLag != nil && current[configMaxLag] != "" {
		wanted = withLag
	}
	// Kafka refuses a maximum below the minimum, which has priority.
	minLag = effective(configMinLag, 0)
	if effective(configMaxLag, math.MaxInt64) < minLag {
		wanted[configMaxLag] = strconv.FormatInt(minLag, 10)
	}
	if ta.o.hasFixedLags() { // the broker would refuse the whole command
		delete(wanted, configMinLag)
		delete(wanted, configMaxLag)
	}
	maps.DeleteFunc(wanted, func(name, value string) bool { return current[name] == value })
	return wanted
}

// keepKeysCommand returns the command that compacts a topic. For a mirror, it has all other settings too.
func (ta *topicAdmin) keepKeysCommand(topic string, current map[string]string) string {
	if !ta.o.Mirror {
		return ta.commands.alter(topic, configCleanup+"=compact")
	}
	if current == nil { // the broker withholds them, so assume Kafka's defaults
		current = map[string]string{configMinLag: "0", configMaxLag: strconv.FormatInt(math.MaxInt64, 10)}
	}
	changes := ta.mirrorChanges(topic, current)
	var settings []string
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		value := changes[name]
		if strings.Contains(value, ",") {
			value = "[" + value + "]"
		}
		settings = append(settings, name+"="+value)
	}
	return ta.commands.alter(topic, errcode.ShellWord(strings.Join(settings, ",")))
}
