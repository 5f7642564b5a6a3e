package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// disagreementFix blames no file. The settings that ran last need not be the right ones: a node
// that has missed a deployment makes its own current if it is alone for a moment.
const disagreementFix = "decide which file is right, give it to all nodes, and reload"

// disagreement warns if other live nodes have other column rules than this one, whose name is self.
func (s *settings) disagreement(self string, nodes []cluster.Node) []admin.RuleWarning {
	own := s.notes()
	var others []string
	for _, node := range nodes {
		noted, configured := node.Settings[s.Name]
		agrees := noted.Output.Digest == own.Output.Digest || noted.Columns == own.Columns
		if node.Self || !configured || agrees {
			continue
		}
		others = append(others, node.Name)
	}
	if len(others) == 0 {
		return nil
	}
	slices.Sort(others)
	text := fmt.Sprintf("the nodes disagree on the column rules of %s (%s versus %s), so one of them can publish protected values",
		s.Name, self, strings.Join(others, ", "))
	return []admin.RuleWarning{{Reason: admin.RulesDiffer, Text: errcode.Join(text, disagreementFix)}}
}
