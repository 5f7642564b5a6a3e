package wire

import (
	"strings"
	"testing"

	"github.com/segmentio/kafka-go/protocol/metadata"
)

func TestOrderOfBrokers(t *testing.T) {
	b := NewBrokers([]string{"a:1"})
	learn := func(hosts ...string) {
		var m metadata.Response
		for _, host := range hosts {
			m.Brokers = append(m.Brokers, metadata.ResponseBroker{Host: host, Port: 1})
		}
		b.learn(&m)
	}
	expect := func(after, want string) {
		t.Helper()
		if got := strings.Join(b.candidates(), " "); got != want {
			t.Errorf("after %s: %s, want %s", after, got, want)
		}
	}
	learn("b", "a", "c")
	expect("the first metadata", "a:1 b:1 c:1")
	b.failed("b:1")
	b.failed("a:1")
	expect("two failures", "c:1 b:1 a:1")
	learn()
	expect("empty metadata", "c:1 b:1 a:1")
	learn("b", "d")
	expect("the replacement of a broker", "d:1 b:1 a:1")
}
