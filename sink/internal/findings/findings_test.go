package findings

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }

func TestMerge(t *testing.T) {
	newFinding := func(severity finding.Severity, where, what, remedy string) sink.Finding {
		return sink.Finding{Severity: severity, Location: where, Message: what, Fix: remedy}
	}
	var found []sink.Finding
	for _, name := range []string{"t5", "t2", "t4", "t1", "t3"} {
		found = append(found,
			newFinding("warning", "topic "+name, "one replica", "add brokers"),
			newFinding("error", "topic "+name, "topic "+name+" is missing", "create "+name),
			newFinding("info", "topic "+name, "keeps "+name[1:]+" bytes", ""))
	}
	others := []sink.Finding{
		newFinding("error", "topic t1", "one replica", ""),
		newFinding("warning", "topic t1", "no leader", ""),
		newFinding("warning", "broker b1", "one replica", ""),
		newFinding("warning", "broker b2", "one replica", ""),
	}
	want := append([]sink.Finding{
		newFinding("warning", "5 topics: t1, t2, t3 and 2 more", "one replica", "add brokers"),
		newFinding("error", "5 topics: t1, t2, t3, t4, t5", "topic t1 is missing (topic t1; the others are similar)", "create t1\n(that is for t1; do the same for each topic)"),
		newFinding("info", "5 topics: t1, t2, t3 and 2 more", "keeps 1 bytes (topic t1; the others are similar)", ""),
	}, others...)
	got := Merge(append(found, others...), "topic", func(where string) (string, bool) { return strings.CutPrefix(where, "topic ") })
	if !slices.Equal(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
