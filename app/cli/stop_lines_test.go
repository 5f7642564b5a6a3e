package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	maxStopLine    = 200 // characters of piped output, without commands and the destination, which have any length
	maxStopWording = 135 // of a problem or a fix in the source, which leaves room for the code or the advice
)

var (
	recordedStop   = regexp.MustCompile(`(?m)^error: (\[.*)`)
	commandInLine  = regexp.MustCompile("`" + tools + " [^`]*`|binlogmq (recover|reload|run) ?(-.*)?$")
	subjectInLine  = regexp.MustCompile(`pipeline shop[:,] (reading stopped: )?`)
	streamPackages = regexp.MustCompile(`^\.\./\.\./(bridge|codec|connector|event|meta|server|sink|control/recovery)/`)
	// These files have queries, or the warnings of check and of the log.
	withoutStops = regexp.MustCompile(`check|test/|meta/mysql/|/(partitions|columns|enum|provider|session|table|compaction|listing|lane_sync|hold|options)\.go`)
)

func TestStopsFitOnALine(t *testing.T) {
	var texts []string
	files, _ := filepath.Glob("../../connector/binlog/testdata/machine/*.txt")
	for _, file := range files {
		script, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range recordedStop.FindAllStringSubmatch(string(script), -1) {
			texts = append(texts, strings.Replace(m[1], "] ", "] pipeline shop: reading stopped: ", 1))
		}
	}
	if len(texts) == 0 {
		t.Fatal("found none of the reader's stops")
	}
	for _, e := range errcode.All() { // for their choices
		texts = append(texts, e.Code.Prefix("it failed"))
	}
	for _, text := range texts {
		stop, _ := stopOf(t, state.Failure{Code: errcode.Parse(text).Code, Error: text, Transaction: failedTransaction, Reading: true}, executor.Reachable)
		var out strings.Builder
		r := &recoverRun{app: &app{out: &out}}
		r.printStops([]admin.Stop{stop}, "")
		r.printDestination(&admin.Destination{Name: "shop", Error: stop.Error}, time.Time{})
		for line := range strings.SplitSeq(out.String(), "\n") {
			if strings.Contains(line, "ERROR  ") && !strings.Contains(line, "pipeline shop") {
				t.Errorf("a piped error does not name its destination: %s", line)
			}
			line = subjectInLine.ReplaceAllString(line, "")
			if length := len(commandInLine.ReplaceAllString(line, "")); length > maxStopLine {
				t.Errorf("%d characters: %s", length, line)
			}
		}
	}
}

func TestWordingOfStopsIsShort(t *testing.T) {
	for location, text := range sourceTexts(t) {
		if !streamPackages.MatchString(location) || withoutStops.MatchString(location) || !isProse(text) {
			continue
		}
		if len(commandInLine.ReplaceAllString(text, "")) > maxStopWording {
			t.Errorf("%s: too long: %s", location, text)
		}
	}
}
