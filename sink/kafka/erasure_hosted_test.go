package kafka

import (
	"strings"
	"testing"
)

func TestTieredStorageOfRedpandaDefeatsErasure(t *testing.T) {
	for _, tiered := range []string{"true", "false"} {
		configs := map[string]string{configCleanup: "compact", configMinLag: "86400000", configMaxLag: "201600000", configRemoteWrite: tiered}
		e := weeklyErasure().erasureOf("t", configs)
		if named := strings.Contains(e.Fix, configRemoteWrite); named != (tiered == "true") || named != (e.Problem != "") {
			t.Errorf("with %s=%s: got %+v", configRemoteWrite, tiered, e)
		}
	}
}

func TestServerlessGetsNoCommandThatItRefuses(t *testing.T) {
	ta := weeklyErasure()
	ta.o.Brokers = []string{"boot-abc.c1.kafka-serverless.example:9098"}
	configs := map[string]string{configCleanup: "compact", configMinLag: "0", configMaxLag: never}
	if ta.lacksMirrorSettings("t", configs) {
		t.Errorf("it is asked to set %v", ta.mirrorChanges("t", configs))
	}
	if e := ta.erasureOf("t", configs); !strings.Contains(e.Problem, configMaxLag) || !strings.Contains(e.Fix, "erase_within: 0") {
		t.Errorf("got %+v", e)
	}
}
