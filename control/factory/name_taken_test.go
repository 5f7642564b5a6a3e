package factory

import (
	"context"
	"errors"
	"regexp"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
)

type inspectedTopics struct {
	ownership.Broker
	states map[string]ownership.TopicState
}

func (inspectedTopics) EmptyTopics(context.Context, []string) (map[string]ownership.Emptiness, error) {
	return nil, nil
}

func (b inspectedTopics) InspectTopics(context.Context, []string) (map[string]ownership.TopicState, error) {
	return b.states, nil
}

func TestTopicsAreNewOnlyOnEvidence(t *testing.T) {
	broker := inspectedTopics{states: map[string]ownership.TopicState{
		"missing": {}, "empty": {Exists: true, Ends: []int64{0}}, "used": {Exists: true, Ends: []int64{3}}, "denied": {GrantCommand: "grant"},
	}}
	for _, c := range []struct {
		topics []string
		err    error
		want   bool
	}{
		{[]string{"missing", "empty"}, nil, true},
		{[]string{"missing", "used"}, nil, false},
		{[]string{"denied"}, nil, false},
		{[]string{"unanswered"}, nil, false},
		{nil, nil, false},
		{[]string{"missing"}, errors.New("the source is unreachable"), false},
	} {
		list := func(context.Context) ([]string, error) { return c.topics, c.err }
		if got := hasNewTopics(t.Context(), broker, list); got != c.want {
			t.Errorf("%v, %v: got %t", c.topics, c.err, got)
		}
	}
}

func TestNameForAPipelineWhoseNameIsTaken(t *testing.T) {
	for _, c := range []struct {
		name   string
		tables []string
		sinks  int
		want   string
	}{
		{"mysql", []string{"crm.*"}, 1, "pipeline .*`name: crm`"},
		{"crm", []string{"crm.*"}, 1, "pipeline .*`name: crm_[0-9a-f]{8}`"},
		{"mysql", []string{"!crm.cards"}, 1, "pipeline .*`name: mysql_[0-9a-f]{8}`"},
		{"mysql", []string{"tenant_*.*"}, 1, "pipeline .*`name: mysql_[0-9a-f]{8}`"},
		{"mysql", []string{"crm.*"}, 2, "sink .*`name: kafka_[0-9a-f]{8}`"},
	} {
		d := &config.Destination{Name: c.name, Tables: c.tables, Sinks: make([]config.Sink, c.sinks)}
		if got := renameFix(d, &config.Sink{Name: "kafka"}); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
