package check

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
)

// brokerWithTopics only knows which topics exist. With nil, it does not answer.
type brokerWithTopics struct {
	sink.Broker
	partitions map[string]int32
}

func (b brokerWithTopics) Recount(context.Context, []string) (map[string]int32, error) {
	if b.partitions == nil {
		return nil, errors.New("unreachable")
	}
	return b.partitions, nil
}

func TestCollisionsSpareTheExistingTopic(t *testing.T) {
	const first, second = "crm.eu_orders", "crm_eu.orders"
	for name, test := range map[string]struct {
		destinations [][]string // the tables of each, which are also their topics
		existing     map[string]int32
		otherBrokers bool
		fix          string // "" if nothing collides
	}{
		"neither exists":    {[][]string{{first, second}}, map[string]int32{}, false, `{table: "crm_eu.orders", topic: "crm_eu.orders_`},
		"the first exists":  {[][]string{{first, second}}, map[string]int32{first: 1}, false, `{table: "crm_eu.orders"`},
		"the second exists": {[][]string{{first, second}}, map[string]int32{second: 1}, false, `{table: "crm.eu_orders"`},
		"no answer":         {[][]string{{first, second}}, nil, false, "does not exist yet"},
		"two sinks":         {[][]string{{first}, {second}}, map[string]int32{second: 1}, false, `{table: "crm.eu_orders"`},
		"two clusters":      {[][]string{{first}, {second}}, map[string]int32{}, true, ""},
		"a shared topic":    {[][]string{{first}, {first}}, map[string]int32{}, false, ""},
	} {
		var c checker
		for i, tables := range test.destinations {
			c.section = strings.Repeat("d", i+1)
			s := &config.Sink{Name: "out", Kafka: &config.Kafka{Brokers: []string{"kafka:9092"}}}
			if test.otherBrokers {
				s.Kafka.Brokers = []string{c.section + ":9092"}
			}
			for _, topic := range tables {
				schema, table, _ := strings.Cut(topic, ".")
				c.addTable(TableRoute{Schema: schema, Name: table, Topic: topic}, primaryKey)
			}
			check := newSinkCheck(&c, &config.Destination{Name: c.section}, s)
			check.broker = brokerWithTopics{partitions: test.existing}
			check.topicCollisions(t.Context(), tables)
		}
		var fixes []string
		for _, f := range c.findings {
			if f.Severity == SeverityError {
				fixes = append(fixes, f.Fix)
			}
		}
		if want := min(len(test.fix), 1); len(fixes) != want || !strings.Contains(strings.Join(fixes, ""), test.fix) {
			t.Errorf("%s: %q", name, fixes)
		}
	}
}
