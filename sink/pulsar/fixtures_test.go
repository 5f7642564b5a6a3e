package pulsar

import (
	"testing"

	"github.com/binlogmq/binlogmq/test/fixtures"
)

func TestFixtures(t *testing.T) {
	fixtures.Check(t, "pulsar", func(d fixtures.Document) (any, error) {
		s, err := parseState(d.Data)
		return map[string]any{"last_receipt": s.lastReceipt, "confirmed": s.confirmed, "suspects": s.suspects, "phases": s.phases, "held": s.held}, err
	})
}
