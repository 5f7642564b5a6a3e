package pulsar

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/sync/errgroup"

	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// maxSurveyedTables limits the data topics of a namespace that Setup makes the broker load.
const maxSurveyedTables = 100

// Setup returns what an administrator must do for the topics and those of Options.CheckTopics.
// It omits the namespaces that the role administers itself. Call KeepAllMessages and SetKeyless first.
func (s *Sink) Setup(ctx context.Context, topics []string) (needs []pulsarsetup.Namespace, _ error) {
	back, err := newWireBackend(s) // pulsar-client-go retries a denied request
	if err != nil {
		return nil, err
	}
	defer back.close()
	namespaces, names := targets(slices.Concat(s.opt.CheckTopics, topics))
	byNamespace := map[string][]topicName{}
	for _, ns := range namespaces {
		byNamespace[ns] = []topicName{newTopicName(ns, dedupTestTopic)}
	}
	for _, name := range append(names, s.opt.markerTopic()) {
		byNamespace[name.namespace] = append(byNamespace[name.namespace], name)
	}
	for _, ns := range slices.Sorted(maps.Keys(byNamespace)) {
		if s.administers(ctx, ns) {
			continue
		}
		v := survey{sink: s, back: back, URL: s.opt.URL, Name: ns, Role: s.opt.role(ctx)}
		if err := v.run(ctx, byNamespace[ns]); err != nil {
			return nil, err
		}
		needs = append(needs, v.Namespace)
	}
	return needs, nil
}

// survey finds out what a namespace lacks, with the permissions to produce and consume at most.
type survey struct {
	pulsarsetup.Namespace
	sink *Sink
	back backend
}

// run expects the test topic first, unless the namespace has only the marker.
func (v *survey) run(ctx context.Context, names []topicName) error {
	if err := v.testAccess(ctx, names[0]); err != nil {
		return err
	}
	autoCreates, _ := v.sink.autoCreates(ctx, v.Name) // without access, all topics are listed
	createsData := autoCreates && *v.sink.opt.Topics.Create && names[0].local == dedupTestTopic
	createsCount := map[int32]bool{} // so that the broker is asked once for each partition count
	v.Topics = make([]pulsarsetup.Topic, len(names))
	var group errgroup.Group
	group.SetLimit(maxConcurrentRecounts)
	for i, name := range names {
		count := v.sink.opt.partitionsOf(name)
		if _, asked := createsCount[count]; createsData && !asked {
			createsCount[count] = count <= 1 || v.sink.requireAutoPartitions(ctx, name) == nil
		}
		t := &v.Topics[i]
		*t = v.describe(name, autoCreates, createsCount[count])
		group.Go(func() error { return v.inspect(ctx, name, t, i > maxSurveyedTables) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if names[0].local == dedupTestTopic {
		v.judgeCompaction()
		v.inferDeduplication(ctx)
	}
	return nil
}

// testAccess tests the permissions on an internal topic, and on the test topic also deduplication.
// The broker checks a permission first, so the topic need not exist.
func (v *survey) testAccess(ctx context.Context, name topicName) error {
	count, err := v.back.partitions(ctx, name.full)
	if err := v.note(err); err != nil {
		return err
	}
	topic := name.partitions(int32(count))[0]
	_, err = v.sink.marker.client.LastEntry(ctx, topic)
	if err := v.note(err); err != nil || name.local != dedupTestTopic {
		return err
	}
	on, err := retryDeduplicationTest(ctx, v.back, topic)
	switch {
	case on || !*v.sink.opt.RequireDeduplication:
	case err != nil:
		v.Deduplication = pulsarsetup.Unknown
	default:
		v.Deduplication = pulsarsetup.Unmet
	}
	return v.note(err)
}

// note records why the broker has refused a request. It returns any other error.
func (v *survey) note(err error) error {
	switch {
	case err == nil || needsRolePrefix(err):
	case lacksNamespace(err.Error()):
		v.Missing = true
		v.Denied = v.sink.opt.tokens() != nil || v.Role != ""
	case wire.Code(err) == wire.CodeAuthorization:
		v.Denied = true
	case wire.Code(err) == wire.CodeAuthentication && v.sink.opt.tokens() == nil: // as in the file of init
		v.Denied = true
	case !wire.Forbidden(err):
		return err
	}
	return nil
}

// describe takes whether the broker creates internal topics, and data topics as configured.
func (v *survey) describe(name topicName, autoCreates, createsData bool) pulsarsetup.Topic {
	s := v.sink
	t := pulsarsetup.Topic{Name: name.full, Creatable: autoCreates}
	switch {
	case name.local == dedupTestTopic || name == s.opt.markerTopic():
		return t
	case s.threshold(name) == 0:
		t.Use = pulsarsetup.Events
		t.Keyless = s.keyless.find(name) != nil
		// Without admin_url, the sink could not see that the commands have been run.
		t.NeedsRetention = t.Keyless && s.opt.wantsCompaction() && s.admin != nil
	case s.opt.wantsCompaction():
		t.Use = pulsarsetup.Table
	default:
		t.Use = pulsarsetup.Stream
	}
	t.Partitions = s.opt.partitionsOf(name)
	t.Creatable = createsData
	return t
}

// inspect fills in the state of a topic. With brief, it assumes that a table's topic is like the first ones.
func (v *survey) inspect(ctx context.Context, name topicName, t *pulsarsetup.Topic, brief bool) error {
	exists, err := v.sink.exists(ctx, name)
	if err != nil && !v.Denied && !v.Missing && !wire.Forbidden(err) {
		return err
	}
	silence.Progress(ctx)
	t.Exists = exists
	assumed := brief && (t.Use == pulsarsetup.Table || t.Use == pulsarsetup.Stream)
	if !t.Exists || assumed {
		t.Compacted = t.Exists && t.Use == pulsarsetup.Table
		return nil
	}
	t.Compacted, _, err = v.sink.showsCompaction(ctx, name)
	if err != nil || t.Use != pulsarsetup.Events {
		return err
	}
	_, filled, err := v.sink.content(ctx, name)
	t.Empty = !filled
	t.Exempted = t.Keyless && v.sink.isExempted(ctx, name)
	return err
}

// judgeCompaction takes the namespace's policy from the internal topics, which have none of their own.
func (v *survey) judgeCompaction() {
	tables, compacted := 0, 0
	need := pulsarsetup.Unknown
	for _, t := range v.Topics {
		if t.Use == pulsarsetup.Internal && t.Exists {
			v.Compacts = t.Compacted
			need = pulsarsetup.Unmet
		}
		if t.Use == pulsarsetup.Table {
			tables++
		}
		if t.Use == pulsarsetup.Table && t.Compacted {
			compacted++
		}
	}
	dataNamespaces, _ := targets(v.sink.opt.CheckTopics[:min(1, len(v.sink.opt.CheckTopics))])
	awaitsTables := tables == 0 && slices.Contains(dataNamespaces, v.Name)
	if v.sink.opt.wantsCompaction() && !v.Compacts && (compacted < tables || awaitsTables) {
		v.Compaction = need
	}
}

// inferDeduplication asks another topic while the test topic is missing.
func (v *survey) inferDeduplication(ctx context.Context) {
	i := slices.IndexFunc(v.Topics, func(t pulsarsetup.Topic) bool { return t.Exists })
	if i < 0 || v.Deduplication != pulsarsetup.Unknown {
		return
	}
	name := topicOf(v.Topics[i].Name)
	count, _ := v.back.existingPartitions(ctx, name.full) // after an error, the setting stays unknown
	stats, _ := v.sink.admin.stats(ctx, name.partitions(int32(count))[0])
	if stats.DeduplicationStatus == "Enabled" {
		v.Deduplication = pulsarsetup.Met
	}
}

// role returns the role that a broker derives from the credentials by default, or "".
func (o *Options) role(ctx context.Context) (role string) {
	switch {
	case o.tokens() != nil:
		token, _ := o.tokens().Token(ctx) // a connection reports the error
		role = tokenSubject(token)
	case o.TLSConfig != nil && len(o.TLSConfig.Certificates) > 0 && o.TLSConfig.Certificates[0].Leaf != nil:
		role = o.TLSConfig.Certificates[0].Leaf.Subject.CommonName
	}
	if strings.ContainsFunc(role, unicode.IsControl) {
		return ""
	}
	return role
}

// tokenSubject returns the subject of a JSON web token, or "".
func tokenSubject(token string) string {
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, err := base64.RawURLEncoding.DecodeString(encoded)
	var claims struct{ Sub string }
	if err != nil || json.Unmarshal(payload, &claims) != nil {
		return ""
	}
	return claims.Sub
}
