package operator

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/binlogmq/binlogmq/test/fixtures"
)

// The records and documents in an export have tests of their own.
func TestFixtures(t *testing.T) {
	fixtures.Check(t, "export", func(d fixtures.Document) (any, error) {
		if _, err := readExport(bytes.NewReader(d.Data)); err != nil {
			return nil, err
		}
		all := new(exported)
		return all, json.Unmarshal(d.Data, all)
	})
}
