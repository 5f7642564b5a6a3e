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
	for _, test := range []struct {
		cleanup, minLag, maxLag string
		fix                     string
		rollsAfter              time.Duration
	}{
		{"compact", "86400000", "201600000", "", 56 * time.Hour},
		{"compact", "864000000", "864000000", "set erase_within: 720h", 240 * time.Hour},
		{"compact", "0", "", "upgrade the broker", 0},
		{"compact", "86400000", never, "", 0}, // MirrorCommands fixes these two
		{"delete", "0", never, "", 0},
	} {
		e := weeklyErasure().erasureOf("t", map[string]string{configCleanup: test.cleanup, configMinLag: test.minLag, configMaxLag: test.maxLag})
		if !strings.Contains(e.Fix, test.fix) || (e.Problem == "") != (test.fix == "") || e.RollsAfter != test.rollsAfter {
			t.Errorf("%+v: got %+v", test, e)
		}
	}
}
