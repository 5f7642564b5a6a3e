// Package pulsarsetup writes the pulsar-admin commands that prepare namespaces for sinks
// whose role may only produce and consume. It does no I/O.
package pulsarsetup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// CompactionThreshold is the bytes of new messages after which a partition is compacted.
const CompactionThreshold = 64 << 20

// KeylessProperty is the property of a topic whose policies were changed for a table
// without a key. Its value names those policies.
const KeylessProperty = "binlogmq-keyless"

// Need says whether an administrator has to change a setting.
type Need int

// The needs, in rising order.
const (
	Met     Need = iota
	Unknown      // the role cannot see the setting yet
	Unmet
)

// Namespace is what one sink needs in one namespace.
type Namespace struct {
	URL  string
	Name string
	Role string // "" if unknown

	Missing       bool
	Denied        bool // the role lacks produce or consume
	Deduplication Need
	Compaction    Need
	Compacts      bool // it is known to compact new topics
	Topics        []Topic
}

// Topic is a topic that a sink uses.
type Topic struct {
	Name       string
	Partitions int32 // of a new topic
	Use        Use

	Exists    bool
	Creatable bool // by the sink
	Compacted bool // it has the subscription __compaction
	Empty     bool

	Keyless        bool // its use is Events only while a table lacks a key
	NeedsRetention bool // even if it is not compacted
	Exempted       bool // it has KeylessProperty
}

// Use says what compaction means for a topic.
type Use int

// The uses.
const (
	Internal Use = iota // nothing
	Table               // its consumers rely on it
	Stream              // its sink has not asked for it
	Events              // it would discard messages
)

// Script returns the commands for all sinks, or "" if there is nothing to do.
func Script(needs []Namespace) string {
	var lines []string
	for i, first := range needs {
		same := func(n Namespace) bool { return n.URL == first.URL && n.Name == first.Name }
		if slices.ContainsFunc(needs[:i], same) {
			continue
		}
		s := script{Name: first.Name}
		for _, n := range needs[i:] {
			if same(n) {
				s.addSink(n)
			}
		}
		s.addPolicies()
		if len(s.lines) > 0 {
			lines = append(lines, fmt.Sprintf("# Namespace %s at %q", first.Name, first.URL))
			lines = append(lines, s.lines...)
		}
	}
	return strings.Join(lines, "\n")
}

// script combines the sinks of one namespace, because its policies affect them all.
type script struct {
	Namespace
	lines []string
	seen  map[string]bool
}

func (s *script) add(line string) {
	if s.seen == nil {
		s.seen = map[string]bool{}
	}
	if !s.seen[line] {
		s.seen[line] = true
		s.lines = append(s.lines, line)
	}
}

func (s *script) addSink(n Namespace) {
	s.Deduplication = max(s.Deduplication, n.Deduplication)
	s.Compaction = max(s.Compaction, n.Compaction)
	s.Compacts = s.Compacts || n.Compacts
	s.Topics = append(s.Topics, n.Topics...)
	if n.Missing {
		s.add(command("namespaces create", n.Name))
	}
	if !n.Denied {
		return
	}
	role := errcode.ShellWord(n.Role)
	if n.Role == "" {
		s.add("# Set ROLE to the sink's role. Its token belongs in pulsar.token_file.")
		role = `"${ROLE:?}"`
	}
	s.add("# The grant covers the whole namespace. Without it, binlogmq cannot see which topics exist.")
	s.add(command("namespaces grant-permission --actions produce,consume --role "+role, n.Name))
}

// addPolicies exempts topics before it compacts the namespace. Otherwise they would get
// the subscription __compaction, which keeps their messages for good.
func (s *script) addPolicies() {
	s.addNamespacePolicy(s.Deduplication, "Deduplication", Deduplicate(s.Name))
	for _, t := range s.Topics {
		if s.needsExemption(t) {
			s.exempt(t)
		}
	}
	s.addNamespacePolicy(s.Compaction, "Compaction", CompactNamespace(s.Name))
	if s.Compaction != Met {
		s.add("# Give the threshold 0 to any other topic that must keep all messages, such as an outbox's.")
	}
	for _, t := range s.Topics {
		switch {
		case !t.Exists && !t.Creatable:
			s.add(Create(t.Name, t.Partitions))
			if !s.Compacts && s.Compaction == Met { // otherwise __compaction keeps it until the sink starts
				s.add(keepWhileInactive(t.Name))
			}
		case t.Exists && t.Use == Table && !t.Compacted && s.Compacts:
			s.add(CompactTopic(t.Name))
		}
	}
}

func (s *script) addNamespacePolicy(need Need, policy, command string) {
	if need == Met {
		return
	}
	comment := "# " + policy + " affects the whole namespace, including other applications' topics."
	if need == Unknown {
		comment += " Skip it if it is on; binlogmq cannot see that yet."
	}
	s.add(comment)
	s.add(command)
}

func (s *script) needsExemption(t Topic) bool {
	if t.Exempted || t.NeedsRetention {
		return !t.Exempted
	}
	if s.Compaction != Met && !t.Compacted {
		return t.Use == Events || t.Use == Stream
	}
	return t.Use == Events && s.isCompacted(t)
}

// isCompacted reports whether a topic has the subscription __compaction, or gets it when it is created.
func (s *script) isCompacted(t Topic) bool {
	if t.Exists {
		return t.Compacted
	}
	return s.Compacts
}

func (s *script) exempt(t Topic) {
	s.add("# These topics must keep all messages, so they are exempt from compaction.")
	if !t.Exists {
		s.add(Create(t.Name, t.Partitions))
	}
	policies := []string{StopCompaction(t.Name)}
	if t.Keyless {
		policies = KeepAllMessages(t.Name)
	}
	for _, line := range policies {
		s.add(line)
	}
	s.add(keepWhileInactive(t.Name)) // its policies would be deleted with it
	switch {
	case !s.isCompacted(t):
	case !t.Exists && t.Partitions > 1: // the broker loads its partitions only after the exemption
	case t.Empty || !t.Exists:
		s.add(command("topics unsubscribe --subscription __compaction", t.Name))
	case !t.Keyless:
		s.add("# " + t.Name + " is listed as long as it has the subscription __compaction.")
	}
}

func command(words, target string) string {
	return strings.Join([]string{"pulsar-admin", words, errcode.ShellWord(target)}, " ")
}

func keepWhileInactive(topic string) string {
	return command("topicPolicies set-inactive-topic-policies --disable-delete-while-inactive -t 1d -m delete_when_no_subscriptions", topic)
}

// Create returns the command that creates a topic.
func Create(topic string, partitions int32) string {
	if partitions > 1 {
		return command(fmt.Sprint("topics create-partitioned-topic -p ", partitions), topic)
	}
	return command("topics create", topic)
}

// Subscribe returns the command that creates a subscription on all partitions of a topic.
func Subscribe(topic, subscription string) string {
	return command("topics create-subscription -s "+subscription, topic)
}

// AutoSubscribe returns the command that lets clients create their subscriptions.
func AutoSubscribe(namespace string) string {
	return command("namespaces set-auto-subscription-creation --enable", namespace)
}

// Deduplicate returns the command that turns deduplication on.
func Deduplicate(namespace string) string {
	return command("namespaces set-deduplication", namespace) + " --enable"
}

var setThreshold = fmt.Sprintf("set-compaction-threshold --threshold %dM", CompactionThreshold>>20)

// CompactNamespace returns the command that compacts all topics without a policy of their own.
func CompactNamespace(namespace string) string { return command("namespaces "+setThreshold, namespace) }

// CompactTopic returns the command that compacts one topic.
func CompactTopic(topic string) string { return command("topicPolicies "+setThreshold, topic) }

// StopCompaction returns the command that exempts a topic from its namespace's compaction.
func StopCompaction(topic string) string {
	return command("topicPolicies set-compaction-threshold --threshold 0", topic)
}

// KeepAllMessages returns the commands for the topic of a table without a key.
func KeepAllMessages(topic string) []string {
	return []string{
		command("topicPolicies set-retention --time -1 --size -1", topic),
		StopCompaction(topic),
		command("topics update-properties --property "+KeylessProperty+"=retention+compactionThreshold", topic),
	}
}

// ResumeCompaction returns the commands that undo KeepAllMessages.
func ResumeCompaction(topic string) []string {
	return []string{
		CompactTopic(topic),
		command("topics compact", topic), // creates the subscription that keeps the rows from then on
		command("topicPolicies remove-retention", topic),
		command("topics remove-properties --key "+KeylessProperty, topic),
	}
}
