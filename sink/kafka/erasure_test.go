package kafka

import (
	"strings"
	"testing"
	"time"
)

func weeklyErasure() *topicAdmin {
	return &topicAdmin{o: &Options{Mirror: true, EraseWithin: 7 * 24 * time.Hour}}
}

func TestErasureNeverLowersTheMinimumLag(t *testing.T) {
	type settings = map[string]string
	for _, test := range []struct {
		configs, defaults settings
		want              string
	}{
		{settings{configMinLag: "86400000"}, nil, "201600000"},
		{settings{}, settings{configMinLag: "604800000"}, "604800000"},
		{settings{configMaxLag: "999999999"}, nil, ""},
		{settings{}, settings{configMaxLag: "100000000"}, ""},
	} {
		if got := weeklyErasure().withErasureLag(test.configs, test.defaults)[configMaxLag]; got != test.want {
			t.Errorf("%v with the defaults %v: the maximum lag is %q, want %q", test.configs, test.defaults, got, test.want)
		}
	}
}

func TestLateErasureHasAFix(t *testing.T) {
	const never = "9223372036854775807"
	for _, test := range []struct {
		cleanup, minLag, maxLag, retention string
		fix                                string
		rollsAfter                         time.Duration
	}{
		{"compact", "86400000", "201600000", "-1", "", 56 * time.Hour},
		{"compact", "86400000", never, "-1", "--add-config max.compaction.lag.ms=201600000", 0},
		{"compact", "864000000", "864000000", "-1", "set erase_within: 720h", 240 * time.Hour},
		{"compact", "0", "", "-1", "upgrade the broker", 0},
		{"delete", "0", never, "86400000", "", 0},
		{"delete", "0", never, "604800000", "cleanup.policy=compact,max.compaction.lag.ms=201600000", 0},
	} {
		e := weeklyErasure().erasureOf("t", map[string]string{
			configCleanup: test.cleanup, configMinLag: test.minLag, configMaxLag: test.maxLag, configRetention: test.retention, configSegmentTime: "86400000",
		})
		if !strings.Contains(e.Fix, test.fix) || (e.Problem == "") != (test.fix == "") || e.RollsAfter != test.rollsAfter {
			t.Errorf("%+v: got %+v", test, e)
		}
	}
}
