package pulsar

import (
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

const defaultNamespace = defaults.PulsarNamespace

func isTemplate(s string) bool { return strings.ContainsAny(s, "{}") }

// topicName is a persistent topic's name in its parts.
type topicName struct {
	full      string // persistent://tenant/namespace/local
	namespace string // tenant/namespace
	local     string
}

func newTopicName(namespace, local string) topicName {
	return topicName{full: "persistent://" + namespace + "/" + local, namespace: namespace, local: local}
}

// partition returns the full name of one partition.
func (n topicName) partition(i int32) string { return fmt.Sprintf("%s-partition-%d", n.full, i) }

// partitions returns the full names of a topic's partitions. count is 0 for a
// non-partitioned topic.
func (n topicName) partitions(count int32) (names []string) {
	if count == 0 {
		return []string{n.full}
	}
	for i := range count {
		names = append(names, n.partition(i))
	}
	return names
}

// parseTopic accepts persistent://tenant/namespace/topic, tenant/namespace/topic
// and topic (in public/default), as every Pulsar client does.
func parseTopic(s string) (topicName, error) {
	bad := func(why string) (topicName, error) {
		return topicName{}, errcode.PulsarTopicName.Errorf("invalid topic name %q", s).WithFix(why)
	}
	rest := s
	if domain, r, ok := strings.Cut(s, "://"); ok {
		if domain != "persistent" {
			return bad("use a persistent:// topic")
		}
		rest = r
	} else if !strings.Contains(s, "/") {
		rest = defaultNamespace + "/" + s
	}
	parts := strings.SplitN(rest, "/", 3)
	if len(parts) != 3 || parts[0] == "" || parts[1] == "" || parts[2] == "" || strings.Contains(parts[2], "/") {
		return bad("use the form persistent://TENANT/NAMESPACE/TOPIC")
	}
	if strings.Contains(parts[2], "-partition-") {
		return bad("remove -partition-, which Pulsar reserves")
	}
	for _, r := range rest {
		if r <= ' ' || r == 0x7f {
			return bad("remove spaces and control characters")
		}
	}
	return topicName{full: "persistent://" + rest, namespace: parts[0] + "/" + parts[1], local: parts[2]}, nil
}

// namespaceOf returns the namespace in the full name of a topic or partition.
func namespaceOf(full string) string {
	return strings.TrimPrefix(full[:max(strings.LastIndexByte(full, '/'), 0)], "persistent://")
}

// topicOf returns the topic of a full partition name.
func topicOf(partition string) topicName {
	full, _, _ := strings.Cut(partition, "-partition-")
	return newTopicName(namespaceOf(full), full[strings.LastIndexByte(full, '/')+1:])
}

// targets returns the distinct namespaces and topics of those templates that are valid and have no variables there.
func targets(templates []string) (namespaces []string, topics []topicName) {
	if len(templates) == 0 {
		return []string{defaultNamespace}, nil
	}
	seen := map[topicName]bool{}
	for _, template := range templates {
		name, err := parseTopic(template)
		if err != nil || isTemplate(name.namespace) || seen[name] {
			continue
		}
		seen[name] = true
		namespaces = lists.AppendNew(namespaces, name.namespace)
		if !isTemplate(name.local) {
			topics = append(topics, name)
		}
	}
	return namespaces, topics
}
