package finding

import (
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func TestFromErrorKeepsThePartsApart(t *testing.T) {
	got := FromError(Error, "topic a", errcode.KafkaTopicMissing.New("it is missing").WithFix("create it\nthen retry"))
	want := Finding{Severity: Error, Code: "KAFKA_TOPIC_MISSING", Message: "it is missing", Location: "topic a", Fix: "create it\nthen retry"}
	if got != want || got.Summary() != "[KAFKA_TOPIC_MISSING] it is missing" {
		t.Errorf("got %+v", got)
	}
}
