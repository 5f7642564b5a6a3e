package kafka

import (
	"maps"
	"strings"
	"testing"
	"time"
)

const never = "9223372036854775807"

func TestOneCommandGivesATopicAllMirrorSettings(t *testing.T) {
	type settings = map[string]string
	const (
		week = 7 * 24 * time.Hour
		lags = "max.compaction.lag.ms=201600000,min.compaction.lag.ms=86400000"
	)
	for name, c := range map[string]struct {
		topic, configured settings
		eraseWithin       time.Duration
		want              string
	}{
		"Kafka's defaults":          {nil, nil, week, "cleanup.policy=compact," + lags},
		"only compacted":            {settings{configCleanup: "compact"}, nil, week, lags},
		"compacted and expiring":    {settings{configCleanup: "compact,delete"}, nil, week, "cleanup.policy=compact," + lags},
		"an unlimited retention":    {settings{configRetention: "-1"}, nil, week, "cleanup.policy=compact," + lags},
		"that, without a deadline":  {settings{configRetention: "-1"}, nil, 0, ""},
		"no deadline":               {nil, nil, 0, "cleanup.policy=compact,min.compaction.lag.ms=86400000"},
		"a longer minimum lag":      {settings{configMinLag: "604800000"}, nil, week, "cleanup.policy=compact,max.compaction.lag.ms=604800000"},
		"a short maximum lag":       {settings{configMaxLag: "60000"}, nil, week, "cleanup.policy=compact,min.compaction.lag.ms=60000"},
		"a broker without the lags": {settings{configMinLag: "", configMaxLag: ""}, nil, week, "cleanup.policy=compact"},
		"configured settings": {nil, settings{configMinLag: "0", "segment.ms": "1000"}, week,
			"cleanup.policy=compact,max.compaction.lag.ms=201600000,segment.ms=1000"},
		"a configured minimum above the topic's maximum": {settings{configCleanup: "compact", configMaxLag: "1000"}, settings{configMinLag: "5000"}, week,
			"max.compaction.lag.ms=5000,min.compaction.lag.ms=5000"},
		"a list":               {nil, settings{"a.list": "x,y"}, 0, "'a.list=[x,y],cleanup.policy=compact,min.compaction.lag.ms=86400000'"},
		"a mirror's own topic": {settings{configCleanup: "compact", configMinLag: "86400000", configMaxLag: "201600000"}, settings{"segment.ms": "1000"}, week, ""},
	} {
		ta := &topicAdmin{o: &Options{Mirror: true, EraseWithin: c.eraseWithin}}
		ta.o.Topics.Configs = c.configured
		current := settings{configCleanup: "delete", configRetention: "604800000", configMinLag: "0", configMaxLag: never}
		maps.Copy(current, c.topic)
		var got string
		if ta.lacksMirrorSettings("t", current) {
			_, got, _ = strings.Cut(ta.keepKeysCommand("t", current), "--entity-name t --add-config ")
			maps.Copy(current, ta.mirrorChanges("t", current))
		}
		if got != c.want || ta.lacksMirrorSettings("t", current) {
			t.Errorf("%s: got %q, want %q; it leads to %v", name, got, c.want, current)
		}
	}
}
