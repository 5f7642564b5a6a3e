package recovery_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// editedFile returns a fixture with the given destination, and the cursor that a
// file with the source mysql://u@db/shop and no names has left.
func editedFile(t *testing.T, destination, formerTopic string) *fixture {
	f := newFixture(t, "")
	var err error
	f.cfg, err = config.Parse([]byte("destinations: [{"+destination+"}]"), nil)
	must(t, err)
	f.precede(func(c *former) {
		c.id = state.SinkID("shop", "kafka")
		c.recipe.Destination = "shop"
		c.recipe.Tables = []string{"shop.*"}
		c.recipe.Topic = formerTopic
	})
	return f
}

const (
	secondDatabase = `source: "mysql://u@db", tables: ["shop.*", "crm.*"], `
	plainSink      = `sinks: [{kafka: {brokers: "k:1"}}]`
	debeziumSink   = `sinks: [{kafka: {brokers: "k:1"}, codec: debezium}]`
)

// I3: nothing is dropped silently.
func TestEditThatChangesADefaultNameStops(t *testing.T) {
	for name, c := range map[string]struct {
		destination, formerTopic string
		stops                    bool
	}{
		"a second database":            {secondDatabase + plainSink, "{schema}.{table}", true},
		"all databases":                {`source: "mysql://u@db", ` + plainSink, "{schema}.{table}", true},
		"topics follow the name":       {secondDatabase + debeziumSink, "shop.{schema}.{table}", true},
		"a name for the default":       {`name: eu, source: "mysql://u@db/shop", ` + debeziumSink, "shop.{schema}.{table}", true},
		"a name and more tables":       {"name: eu, " + secondDatabase + plainSink, "{schema}.{table}", true},
		"a name and topics of its own": {"name: eu, " + secondDatabase + debeziumSink, "shop.{schema}.{table}", false},
		"another database":             {`source: "mysql://u@db/crm", ` + plainSink, "{schema}.{table}", false},
	} {
		f := editedFile(t, c.destination, c.formerTopic)
		err := f.start(recovery.Facts{})
		stopped := errcode.Of(err) == errcode.StatePredecessor && strings.Contains(fmt.Sprint(err), "`name: shop`")
		if c.stops && !stopped || !c.stops && err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if f.load().NeverRan() != c.stops {
			t.Errorf("%s: a cursor must be saved only without a stop", name)
		}
	}
}

func TestTakeoverWithMoreTables(t *testing.T) {
	f := editedFile(t, secondDatabase+plainSink, "{schema}.{table}")
	f.decide(recovery.TakeOver)
	if got := f.cursor("sink-kafka").Position.GTIDs.String(); got != sidA+":1-5" {
		t.Errorf("the sink is at %s", got)
	}
}

func TestTakeoverPrefersTheCursorWithTheSinksTables(t *testing.T) {
	f := editedFile(t, secondDatabase+`sinks: [{name: new, tables: [shop.orders], kafka: {brokers: "k:1"}}]`, "{schema}.{table}")
	f.precede(func(c *former) {
		c.id = state.SinkID("shop", "orders")
		c.recipe.Filter = "shop.orders"
		c.position = at(t, "B", sidA+":1-3")
	})
	f.decide(recovery.TakeOver)
	if got := f.cursor("sink-new").Position.GTIDs.String(); got != sidA+":1-3" {
		t.Errorf("the sink is at %s", got)
	}
}
