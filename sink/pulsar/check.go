package pulsar

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/internal/findings"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// Check verifies that the cluster is reachable, that the sink may produce, that
// deduplication is on, and that topics retain messages. It sends test messages
// to one internal topic per namespace and is safe while the sink is running.
// Checks of policies need AdminURL.
func (s *Sink) Check(ctx context.Context) []sink.Finding { return s.CheckTopics(ctx) }

// CheckTopics is like Check, for topics in addition to Options.CheckTopics.
func (s *Sink) CheckTopics(ctx context.Context, extra ...string) []sink.Finding {
	c := &checker{sink: s, opt: &s.opt, admin: s.admin, notAdmin: map[string]bool{}}
	if s.opt.tokens() != nil && strings.HasPrefix(s.opt.URL, "pulsar://") {
		c.add(sink.SeverityWarning, s.opt.URL, "the token is sent unencrypted", "use pulsar+ssl:// and a TLS port")
	}
	namespaces, topics := c.targets(slices.Concat(s.opt.CheckTopics, extra))
	back, err := s.connect()
	if err != nil {
		c.addError(sink.SeverityError, s.opt.URL, err)
		return c.result(namespaces)
	}
	defer back.close()
	usable := map[string]bool{}
	for _, ns := range namespaces {
		usable[ns] = c.checkAccess(ctx, back, ns)
	}
	if s.admin == nil {
		c.add(sink.SeverityInfo, s.opt.URL, "without admin_url, retention, schemas and topic size limits are not checked, and partitioned topics cannot be created", "set admin_url to http://BROKER:8080")
		return c.result(namespaces)
	}
	for _, ns := range namespaces {
		usable[ns] = c.checkNamespace(ctx, ns) && usable[ns]
	}
	for _, name := range topics {
		if usable[name.namespace] && ctx.Err() == nil {
			c.checkTopic(ctx, name)
		}
	}
	return c.result(namespaces)
}

// checker collects the findings of one call of Check.
type checker struct {
	sink     *Sink
	opt      *Options
	admin    *admin
	notAdmin map[string]bool // namespaces that the role may not administer
	findings []sink.Finding
}

func (c *checker) add(severity, where, what, remedy string) {
	c.findings = append(c.findings, sink.Finding{Severity: severity, What: what, Where: where, Remedy: remedy})
}

// result returns the findings, with one for each problem that topics or
// namespaces share.
func (c *checker) result(namespaces []string) []sink.Finding {
	merged := findings.Merge(c.findings, "namespace", func(where string) (string, bool) {
		name := strings.TrimPrefix(where, c.opt.URL+" ")
		return name, slices.Contains(namespaces, name)
	})
	return findings.Merge(merged, "topic", func(where string) (string, bool) {
		return where, !strings.Contains(where, " ") && where != c.opt.URL && !slices.Contains(namespaces, where)
	})
}

func (c *checker) addError(severity, where string, err error) {
	what, remedy := errcode.Split(err.Error())
	c.add(severity, where, what, remedy)
}

// targets returns the namespaces and topics that have no variables.
func (c *checker) targets(templates []string) (namespaces []string, topics []topicName) {
	if len(templates) == 0 {
		return []string{defaultNamespace}, nil
	}
	for _, template := range templates {
		name, err := parseTopic(template)
		if err != nil {
			c.addError(sink.SeverityError, template, err)
			continue
		}
		if isTemplate(name.namespace) {
			c.add(sink.SeverityInfo, template, "the namespace depends on the table, so the template is not checked", "")
			continue
		}
		if !slices.Contains(namespaces, name.namespace) {
			namespaces = append(namespaces, name.namespace)
		}
		if !isTemplate(name.local) && !slices.Contains(topics, name) {
			topics = append(topics, name)
		}
	}
	return namespaces, topics
}

// checkAccess tests producing, deduplication and consuming in a namespace. It
// reports whether the namespace is accessible.
func (c *checker) checkAccess(ctx context.Context, back backend, ns string) bool {
	topic, err := c.sink.internalTopic(ctx, back.partitions, newTopicName(ns, dedupTestTopic))
	if err != nil {
		c.addError(sink.SeverityError, c.opt.URL+" "+ns, explain("cannot access the namespace", err, back.lastError()))
		return false
	}
	severity := sink.SeverityError
	if c.opt.WithoutDeduplication {
		severity = sink.SeverityWarning
	}
	on, err := retryDeduplicationTest(ctx, back, topic)
	if err != nil {
		c.addError(severity, topic, explain("cannot produce a message to test deduplication", err, back.lastError()))
		return true
	}
	if !on {
		c.add(severity, ns, errcode.PulsarDeduplicationOff.Prefix("deduplication is off, so messages can be duplicated"), dedupCommand(ns))
	}
	err = back.scan(ctx, topic, wire.From{Entries: 1}, func(*wire.Stored) error { return nil })
	if fix := readRemedy(err, ns); fix != "" {
		c.add(sink.SeverityWarning, ns, "the sink cannot consume, so it cannot detect lost state or verify duplicates after a crash: "+err.Error(), fix)
	}
	return true
}

// retryDeduplicationTest retries while another connection holds the producer name.
func retryDeduplicationTest(ctx context.Context, back backend, topic string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	for wait := newBackoff(); ; {
		on, err := back.deduplicates(ctx, topic)
		if err == nil || !isFenced(err.Error()) || wait.Wait(ctx) != nil {
			return on, err
		}
	}
}

// checkNamespace checks the policies that new topics inherit. It reports whether
// the namespace's topics can be checked.
func (c *checker) checkNamespace(ctx context.Context, ns string) bool {
	switch err := c.admin.namespace(ctx, ns); {
	case isStatus(err, http.StatusNotFound):
		c.add(sink.SeverityError, ns, errcode.PulsarTopicMissing.Prefix("the namespace does not exist"), "pulsar-admin namespaces create "+ns)
		return false
	case isDenied(err):
		c.notAdmin[ns] = true
		c.add(sink.SeverityWarning, ns, "the role is not a tenant admin, so policies are not checked and the sink cannot create partitioned topics", "create partitioned topics in advance, or use a tenant admin role")
		return true
	case err != nil:
		c.addError(sink.SeverityWarning, ns, err)
		return false
	}
	if c.admin.enforcesSchema(ctx, "namespaces/"+ns) {
		c.add(sink.SeverityWarning, ns, "schema validation is enforced, so any topic with a schema rejects the sink", schemaFix)
	}
	// The test topic shows the effective policy, including broker defaults.
	switch r, err := c.admin.retention(ctx, newTopicName(ns, dedupTestTopic)); {
	case err != nil:
		c.addError(sink.SeverityInfo, ns, err)
	case r == (retention{}):
		c.add(sink.SeverityWarning, ns, "retention is 0, so topics without a subscription lose their messages", retentionFix(ns))
	}
	return true
}

func (c *checker) checkTopic(ctx context.Context, name topicName) {
	want := c.opt.Topics.Partitions
	exists, partitions, err := c.admin.lookup(ctx, name)
	switch {
	case err != nil:
		c.addError(sink.SeverityWarning, name.full, err)
	case exists:
		if want > 1 && int32(partitions) != want {
			c.add(sink.SeverityWarning, name.full, fmt.Sprintf("the topic keeps its %d partitions, although topics.partitions is %d", partitions, want), "")
		}
		c.checkTopicPolicies(ctx, name, partitions)
	case !c.opt.Topics.Create:
		c.addError(sink.SeverityError, name.full, missingTopic(name, "topics.create is false", createCommand(name, want)))
	case want > 1 && c.notAdmin[name.namespace]:
		c.addError(sink.SeverityError, name.full, missingTopic(name, "the role is not allowed to create it", createCommand(name, want)))
	}
}

func (c *checker) checkTopicPolicies(ctx context.Context, name topicName, partitions int) {
	if c.admin.hasSchema(ctx, name) {
		switch {
		case c.notAdmin[name.namespace]:
			c.add(sink.SeverityWarning, name.full, "the topic has a schema, so it rejects the sink if schema validation is enforced", schemaFix)
		case c.admin.enforcesSchema(ctx, name.path()):
			c.add(sink.SeverityError, name.full, errcode.PulsarSchemaEnforced.Prefix("the topic has a schema and enforces schema validation"), schemaFix)
		}
	}
	if size, err := c.admin.maxMessageSize(ctx, name); err == nil && size > 0 && size < c.opt.MaxMessageBytes {
		c.add(sink.SeverityWarning, name.full, fmt.Sprintf("the topic limits messages to %d bytes", size), "pulsar-admin topicPolicies remove-max-message-size "+name.full)
	}
	if r, err := c.admin.retention(ctx, name); err != nil || r != (retention{}) {
		return
	}
	first := name
	if partitions > 0 {
		first.local += "-partition-0"
	}
	if subs, err := c.admin.subscriptions(ctx, first); err == nil && len(subs) == 0 {
		c.add(sink.SeverityWarning, name.full, "retention is 0 and the topic has no subscription, so messages can be deleted unread",
			"run pulsar-admin topics create-subscription -s NAME "+name.full+", or set a retention")
	}
}
