package findings

import (
	"fmt"

	"github.com/binlogmq/binlogmq/sink"
)

// Unchecked returns the finding of a check that ended before its last topics.
func Unchecked(where string, topics int, cause error) sink.Finding {
	return sink.Finding{
		Severity: sink.SeverityWarning,
		Location: where,
		Message:  fmt.Sprintf("could not check %d of the topics: %v", topics, cause),
		Fix:      "check the broker's load, and try again",
	}
}
