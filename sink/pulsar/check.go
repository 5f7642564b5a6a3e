package pulsar

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/internal/findings"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// Check verifies that the cluster is reachable, that the sink may produce and
// subscribe, and that deduplication is on. It sends test messages
// to one internal topic per namespace and is safe while the sink is running.
// Checks of policies need AdminURL. The extra topics add to Options.CheckTopics.
func (s *Sink) Check(ctx context.Context, extra ...string) []sink.Finding {
	c := &checker{Sink: s, reached: map[string]bool{}, notAdmin: map[string]bool{}, policies: map[string]namespacePolicies{}}
	if s.opt.tokens() != nil && strings.HasPrefix(s.opt.URL, "pulsar://") {
		c.warn(s.opt.URL, "the token is sent unencrypted", "use pulsar+ssl:// and a TLS port")
	}
	templates := slices.Concat(s.opt.CheckTopics, extra)
	c.checkTemplates(templates)
	namespaces, topics := targets(templates)
	c.topics = topics
	back, err := s.connect()
	if err != nil {
		c.fail(s.opt.URL, err)
		return c.result(namespaces)
	}
	defer back.close()
	usable := map[string]bool{}
	for _, ns := range namespaces {
		usable[ns] = c.checkAccess(ctx, back, ns)
		if usable[ns] {
			silence.Progress(ctx)
		}
	}
	for _, name := range topics {
		if usable[name.namespace] && ctx.Err() == nil {
			c.checkSchemaType(ctx, name)
		}
	}
	c.checkMissing(ctx, topics)
	if s.admin == nil {
		c.warn(s.opt.URL, "without admin_url, backlog quotas, size limits and other producers are not checked, "+
			"partitioned topics cannot be created, and two-way geo-replication blocks the sink or builds a backlog in the other cluster",
			"set admin_url to http://BROKER:8080, and use only one-way replication")
		for _, name := range topics {
			if usable[name.namespace] {
				c.checkCompaction(ctx, name)
			}
			c.checkCompactionBacklog(ctx, name)
		}
		return c.result(namespaces)
	}
	for _, ns := range namespaces {
		usable[ns] = c.checkNamespace(ctx, ns) && usable[ns]
		if usable[ns] {
			silence.Progress(ctx)
		}
	}
	for i, name := range topics {
		if ctx.Err() != nil {
			return append(c.result(namespaces), findings.Unchecked(s.opt.URL, len(topics)-i, ctx.Err()))
		}
		if usable[name.namespace] {
			c.checkTopic(ctx, name)
			c.checkFirstSchema(ctx, name)
			c.checkCompaction(ctx, name)
			c.checkCompactionBacklog(ctx, name)
		}
	}
	return c.result(namespaces)
}

// checker collects the findings of one call of Check.
type checker struct {
	*Sink
	topics   []topicName
	reached  map[string]bool // namespaces that exist and admit the role
	notAdmin map[string]bool // namespaces that the role may not administer
	policies map[string]namespacePolicies
	findings []sink.Finding
}

func (c *checker) warn(where, what, remedy string) {
	c.findings = append(c.findings, sink.Finding{Severity: sink.SeverityWarning, Message: what, Location: where, Fix: remedy})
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

func (c *checker) addError(severity finding.Severity, where string, err error) {
	c.findings = append(c.findings, finding.FromError(severity, where, err))
}

func (c *checker) warnOf(where string, err error) { c.addError(sink.SeverityWarning, where, err) }

func (c *checker) fail(where string, err error) { c.addError(sink.SeverityError, where, err) }

func (c *checker) checkTemplates(templates []string) {
	for _, template := range templates {
		if name, err := parseTopic(template); err != nil {
			c.fail(template, err)
		} else if isTemplate(name.namespace) {
			c.warn(template, "the namespace depends on the table, so only those of existing tables are checked", "")
		}
	}
}

// checkAccess tests producing, deduplication and consuming in a namespace. It
// reports whether the namespace is accessible.
func (c *checker) checkAccess(ctx context.Context, back backend, ns string) bool {
	topic, err := c.internalTopic(ctx, back.partitions, newTopicName(ns, dedupTestTopic))
	if err != nil {
		c.fail(c.opt.URL+" "+ns, explain("cannot access the namespace", err, back.lastError()))
		c.reached[ns] = strings.Contains(err.Error(), notAutoCreated)
		return false
	}
	c.reached[ns] = true
	severity := sink.SeverityError
	if !*c.opt.RequireDeduplication {
		severity = sink.SeverityWarning
	}
	on, err := retryDeduplicationTest(ctx, back, topic)
	if err != nil {
		c.addError(severity, topic, explain("cannot produce a message to test deduplication", err, back.lastError()))
		return true
	}
	if !on {
		c.addError(severity, ns, errcode.PulsarDeduplicationOff.New("deduplication is off, so messages can be duplicated").WithFix(pulsarsetup.Deduplicate(ns)))
	}
	err = back.scan(ctx, topic, wire.From{Entries: 1}, func(*wire.Stored) error { return nil })
	if fix := readRemedy(err, ns); fix != "" {
		c.warn(ns, "the sink cannot consume, so it cannot detect lost state or verify duplicates after a crash: "+err.Error(), fix)
	}
	if c.opt.Hold != nil {
		c.checkHold(ctx, ns, topic)
	}
	// The test topic stands for those that do not exist yet. Other checks report a failing admin API.
	stats, _ := c.admin.stats(ctx, topic)
	c.checkReplication(ns, stats)
	return true
}

// checkHold creates the subscription on the test topic, where it stays.
func (c *checker) checkHold(ctx context.Context, ns, topic string) {
	switch err := c.marker.client.ReleaseAll(ctx, topic); {
	case wire.Code(err) == wire.CodeNoSubscription:
		c.checkPreparedHolds(ctx, ns)
	case isRefused(err):
		c.fail(ns, holdDenied(topic, err))
	case err != nil:
		c.warnOf(ns, fmt.Errorf("could not check whether the sink may subscribe: %w", err))
	}
}

// CompactedTopics returns those of the topics that the broker is known to compact automatically.
func (s *Sink) CompactedTopics(ctx context.Context, topics []string) (compacted []string) {
	for _, topic := range topics {
		if yes, _ := s.judgeCompaction(ctx, topic); yes {
			compacted = append(compacted, topic)
		}
	}
	return compacted
}

// judgeCompaction reports whether a topic is compacted, and how severe a conflict with that is.
// Without the policy it is a warning, because the subscription outlasts a threshold.
func (s *Sink) judgeCompaction(ctx context.Context, topic string) (compacted bool, severity finding.Severity) {
	name, err := parseTopic(topic)
	if err != nil {
		return false, ""
	}
	severity = sink.SeverityError
	if s.admin != nil {
		compacted, err = s.compacts(ctx, name)
	}
	if s.admin == nil || isDenied(err) {
		severity = sink.SeverityWarning
		compacted, _, err = s.willShowCompaction(ctx, name)
		compacted = compacted && (s.keyless.find(name) == nil || !s.isExempted(ctx, name))
	}
	if unlessWithheld(err) == nil {
		silence.Progress(ctx)
	}
	return compacted, severity
}

// CheckCompaction reports conflicts between compaction and topics that must keep
// all messages. contents maps each such topic to a description of those messages.
func (s *Sink) CheckCompaction(ctx context.Context, contents map[string]string) []sink.Finding {
	c := &checker{Sink: s}
	for _, topic := range slices.Sorted(maps.Keys(contents)) {
		if compacted, severity := s.judgeCompaction(ctx, topic); compacted {
			c.addError(severity, topic, errcode.PulsarCompactedTopic.New("the topic is compacted, so compacted reads will miss "+contents[topic]).WithFix(compactionFix(topic)))
		}
	}
	return c.result(nil)
}

func compactionFix(topic string) string {
	return "create the topic, then run " + pulsarsetup.StopCompaction(topic)
}

// checkCompaction reports an unreadable policy, and settings under which compaction fails.
func (c *checker) checkCompaction(ctx context.Context, name topicName) {
	if c.admin != nil && !c.notAdmin[name.namespace] {
		if _, err := c.compacts(ctx, name); err != nil {
			c.warnOf(name.full, fmt.Errorf("the compaction policy is not checked: %w", errcode.Quote(err)))
		}
	}
	if !c.opt.Batching || c.opt.Compression == "none" {
		return
	}
	if compacted, severity := c.judgeCompaction(ctx, name.full); compacted {
		c.addError(severity, name.full, errcode.PulsarCompactedTopic.New("the topic is compacted, and compaction fails on compressed batches").
			WithFix("set compression: none or batching: false"))
	}
}

// checkCompactionBacklog warns where the sink cannot keep uncompacted messages below a backlog quota.
func (c *checker) checkCompactionBacklog(ctx context.Context, name topicName) {
	if !c.opt.wantsCompaction() || c.threshold(name) == 0 {
		return
	}
	if c.admin == nil || c.notAdmin[name.namespace] {
		c.warn(name.full, "the sink cannot start compactions, so subscription "+compactionSubscription+" can fill a backlog quota, which blocks the sink or evicts rows",
			"let the sink use the admin API as a tenant admin; or, before a quota is full, "+compactionBacklogFix(name.full))
		return
	}
	quota, err := c.admin.backlogQuota(ctx, name)
	if isStatus(err, http.StatusNotFound) {
		quota, err = c.admin.backlogQuota(ctx, newTopicName(name.namespace, dedupTestTopic)) // what a new topic inherits
	}
	if unlessWithheld(err) != nil {
		c.warnOf(name.full, fmt.Errorf("could not check the backlog quota: %w", errcode.Quote(err)))
	}
	if !quota.evictsByAge {
		return
	}
	if compacted, _ := c.mayCompact(ctx, name); compacted {
		c.warn(name.full, fmt.Sprintf("a backlog quota evicts rows from subscription %s after %v, so a stop of binlogmq can lose them", compactionSubscription, quota.Time),
			"give the quota the policy producer_request_hold; or, after each stop, "+compactionBacklogFix(name.full))
	}
}

// checkKeyShared warns of subscriptions that cannot spread the sink's batches over their consumers.
func (c *checker) checkKeyShared(ctx context.Context, name topicName, partitions int) {
	stats, _ := c.admin.stats(ctx, name.partitions(int32(partitions))[0]) // the other checks report errors
	for _, subscription := range slices.Sorted(maps.Keys(stats.Subscriptions)) {
		if stats.Subscriptions[subscription].Type == "Key_Shared" {
			c.warn(name.full, fmt.Sprintf("subscription %q is Key_Shared, but with batching one of its consumers gets all messages of a partition", subscription),
				"set pulsar.batching: false")
		}
	}
}

// checkNamespace checks the policies that new topics inherit. It reports whether
// the namespace's topics can be checked.
func (c *checker) checkNamespace(ctx context.Context, ns string) bool {
	policies, err := c.admin.policies(ctx, ns)
	switch {
	case isStatus(err, http.StatusNotFound):
		c.fail(ns, errcode.PulsarTopicMissing.New("the namespace does not exist").WithFix(namespaceFix(ns)))
		return false
	case isDenied(err):
		c.notAdmin[ns] = true
		c.warn(ns, "the role is not a tenant admin, so policies are not checked and the sink cannot create partitioned topics",
			"let the namespace auto-create them, create them in advance, or use a tenant admin role")
		return true
	case err != nil:
		c.warnOf(ns, err)
		return false
	}
	if c.opt.SchemaType == nil && c.admin.enforcesSchema(ctx, "namespaces/"+ns) {
		c.warn(ns, "schema validation is enforced, so any topic with a schema rejects the sink", schemaFix)
	}
	c.policies[ns] = policies
	c.checkInactiveTopics(ns)
	c.checkSubscriptionExpiry(ns)
	c.checkTTL(ctx, ns)
	return true
}

// checkTTL warns of a message TTL that old brokers also apply to compaction (apache/pulsar#21865).
func (c *checker) checkTTL(ctx context.Context, ns string) {
	if !c.opt.wantsCompaction() {
		return
	}
	var seconds int64
	err := c.admin.get(ctx, newTopicName(ns, dedupTestTopic).path()+"/messageTTL?applied=true", &seconds)
	switch {
	case unlessWithheld(err) != nil:
		c.warnOf(ns, err)
	case seconds > 0:
		c.warn(ns, "messages have a TTL, with which Pulsar before 3.0.3 or 3.2.1 loses rows that are not compacted yet",
			"on such a version, run pulsar-admin namespaces set-message-ttl --messageTTL 0 "+ns)
	}
}

func (c *checker) checkTopic(ctx context.Context, name topicName) {
	want := c.opt.partitionsOf(name)
	exists, partitions, err := c.admin.lookup(ctx, name)
	if unlessWithheld(err) == nil {
		silence.Progress(ctx)
	}
	switch {
	case err != nil:
		c.warnOf(name.full, err)
		c.checkProducers(ctx, name, 0)
	case exists:
		if want > 1 && int32(partitions) != want {
			c.warn(name.full, fmt.Sprintf("the topic keeps its %d partitions, although topics.partitions is %d", partitions, want), "")
		}
		c.checkTopicPolicies(ctx, name)
		c.checkProducers(ctx, name, partitions)
		if c.opt.Batching {
			c.checkKeyShared(ctx, name, partitions)
		}
	}
}

func (c *checker) checkTopicPolicies(ctx context.Context, name topicName) {
	if c.opt.SchemaType == nil && c.admin.hasSchema(ctx, name) {
		switch {
		case c.notAdmin[name.namespace]:
			c.warn(name.full, "the topic has a schema, so it rejects the sink if schema validation is enforced", schemaFix)
		case c.admin.enforcesSchema(ctx, name.path()):
			c.fail(name.full, errcode.PulsarSchemaEnforced.New("the topic has a schema and enforces schema validation").WithFix(schemaFix))
		}
	}
	if size, err := c.admin.maxMessageSize(ctx, name); err == nil && size > 0 && size < int(c.opt.MaxMessageBytes) {
		c.warn(name.full, fmt.Sprintf("the topic limits messages to %d bytes", size), "pulsar-admin topicPolicies remove-max-message-size "+errcode.ShellWord(name.full))
	}
}
