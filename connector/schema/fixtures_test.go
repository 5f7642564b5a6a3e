package schema

import (
	"encoding/json"
	"testing"

	"github.com/binlogmq/binlogmq/test/fixtures"
)

func TestFixtures(t *testing.T) {
	fixtures.Check(t, "schema", func(d fixtures.Document) (any, error) {
		h := NewHistory(nil)
		if err := h.decode(d.Data); err != nil {
			return nil, err
		}
		saved, err := h.encode(nil)
		return json.RawMessage(saved), err
	})
}
