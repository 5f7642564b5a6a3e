package kafka

import (
	"encoding/hex"
	"testing"

	"github.com/binlogmq/binlogmq/test/fixtures"
)

func TestFixtures(t *testing.T) {
	fixtures.Check(t, "kafka", func(d fixtures.Document) (any, error) {
		if isProducerState(d.Data) {
			return parseProducerState(d.Data)
		}
		s, err := parseState(d.Data)
		saved := s.encodeHeader(nil)
		for _, topic := range s.topics {
			saved = topic.encode(saved)
		}
		return hex.EncodeToString(saved), err
	})
}
