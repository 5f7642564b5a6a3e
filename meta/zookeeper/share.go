package zookeeper

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/meta/internal/placement"
)

// MaxWeight is the highest weight of a process.
const MaxWeight = 1000

// memberData is the content of a member's node.
type memberData struct {
	Node         string   `json:"node"`
	Weight       int      `json:"weight"`
	Destinations []string `json:"destinations"`

	Notes json.RawMessage `json:"notes,omitempty"`
}

// parseMember reads a member's node.
func parseMember(data []byte) (m placement.Member, notes cluster.Notes, err error) {
	var d memberData
	if err := json.Unmarshal(data, &d); err != nil {
		return m, notes, err
	}
	if d.Weight < 0 || d.Weight > MaxWeight {
		return m, notes, fmt.Errorf("weight %d: 0 to %d", d.Weight, MaxWeight)
	}
	if d.Node == "" {
		return m, notes, errors.New("no name")
	}
	return placement.NewMember(0, d.Node, d.Weight, d.Destinations...), cluster.ParseNotes(d.Notes), nil
}
