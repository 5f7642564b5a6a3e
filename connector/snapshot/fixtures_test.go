package snapshot

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/fixtures"
)

func TestFixturesOfStates(t *testing.T) {
	fixtures.Check(t, "snapshot", func(d fixtures.Document) (any, error) {
		var s state
		if err := decodeState(d.Data, &s); err != nil {
			return nil, err
		}
		saved, err := encodeState(&s)
		return json.RawMessage(saved), err
	})
}

func headOfFixture(d fixtures.Document) (*head, error) {
	var n int64
	if _, err := fmt.Sscanf(d.Name, logDocument+"-%d", &n); err != nil {
		return nil, err
	}
	h := new(head)
	return h, decodeHead(d.Data, n, h)
}

func TestFixturesOfChunks(t *testing.T) {
	heads := map[string]*head{} // by fixture and name
	fixtures.Check(t, "chunk-head", func(d fixtures.Document) (any, error) {
		h, err := headOfFixture(d)
		if id := fmt.Sprint(d.Fixture, d.Name); heads[id] == nil { // the intact one comes first
			heads[id] = h
		}
		return h, err
	})

	// The fixtures' chunks have one piece each.
	fixtures.Check(t, "chunk-piece", func(piece fixtures.Document) (any, error) {
		name, _, _ := strings.CutLast(piece.Name, "-")
		h := heads[fmt.Sprint(piece.Fixture, name)]
		if h == nil {
			return "a crash has left no head", nil
		}
		c, err := decodeChunk(h, piece.Data)
		if err != nil {
			return nil, err
		}
		var parts []string
		for _, p := range c.Parts {
			parts = append(parts, fmt.Sprintf("%d rows, %.8x", p.Rows, sha256.Sum256(p.Raw)))
		}
		return map[string]any{"chunk": c, "table": c.Table, "parts": parts}, nil
	})
}
