package migrate

import (
	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Size limits of the input.
const (
	MaxInputBytes   = 4 << 20  // all of Input.Files together
	MaxOffsetsBytes = 16 << 20 // a dump of an offsets topic includes its history

	maxPositionsBytes = 1 << 20 // Maxwell's table has one row per client
	maxOptions        = 50_000
	maxRescanBytes    = 64 << 20 // see extractJSON
	maxYAMLDepth      = 200
	maxYAMLCost       = 2_000_000
)

// A short input can stand for much work: expressions expand into many patterns,
// and lists are compared pair by pair. A translation therefore has a budget,
// which lasts for a few seconds. Comparing two patterns costs one step.
const (
	maxSteps = 50_000_000

	stepsPerMatch     = 5      // of a regular expression
	stepsPerPattern   = 500    // that an expression expands to
	stepsPerExpansion = 20_000 // that may reach maxShapes
)

var errTooComplex = errcode.ConfigFileTooLarge.New("the input has too many options, patterns or transforms to translate").
	WithFix("replace long lists of tables with wildcards, or migrate fewer instances at a time")

// spend charges the budget and reports whether the work may be done. Once it
// returns false, the translation's result is discarded.
func (t *translator) spend(steps int) bool {
	t.steps += steps
	return t.steps <= maxSteps
}

// checkYAML refuses a document that would be too expensive to decode, and adds
// its cost to total. The decoder expands aliases, compares all pairs of a
// mapping's keys, and reports each pair of duplicates.
func checkYAML(n *yaml.Node, depth int, total *int) error {
	*total += 1 + len(n.Value)/16
	if n.Kind == yaml.MappingNode {
		*total += len(n.Content) * len(n.Content) / 256
	}
	if *total > maxYAMLCost || depth > maxYAMLDepth {
		return errcode.ConfigFileTooLarge.Errorf("line %d: too many keys, aliases or nested values", n.Line).WithFix("pass only the connector's resource")
	}
	if n.Kind == yaml.AliasNode {
		return checkYAML(n.Alias, depth+1, total)
	}
	lines := map[string]int{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			if first := lines[child.Value]; first != 0 {
				return errcode.Errorf("line %d: duplicate key, also on line %d", child.Line, first).WithFix("remove one")
			}
			lines[child.Value] = child.Line
		}
		if err := checkYAML(child, depth+1, total); err != nil {
			return err
		}
	}
	return nil
}
