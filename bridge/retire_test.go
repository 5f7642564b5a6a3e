package bridge

import (
	"fmt"
	"testing"
	"time"
)

func TestRetire(t *testing.T) {
	now := time.Now()
	st := NewState(now.Add(-time.Minute))
	st.ID, st.Claim.Topics = "me", "t"
	const (
		mine     = `{"state":"me","topics":"t","source":"s"}`
		replaced = `{"state":"old","topics":"t","source":"s"}`
		theirs   = `{"state":"you","topics":"u","source":"r"}`
	)
	yours := "you-unique-u-r-0-[" + theirs + "]"
	for name, c := range map[string]struct {
		value   string
		state   *State
		ordinal int64
		want    Retirement
	}{
		"no marker":          {"", st, 0, Retirement{}},
		"without claims":     {"me-unique-t-s", st, 0, Retirement{Own: true}},
		"after a takeover":   {"me-unique-t-s-0-[" + replaced + "," + mine + "]", st, 0, Retirement{Own: true}},
		"ahead of the clock": {"me-unique-t-s", st, epochStride, Retirement{Own: true, Rest: fmt.Sprint("-retired--", st.Offset+epochStride)}},
		"no state":           {"me-unique-t-s", nil, 0, Retirement{Shared: true, Rest: "me-unique-t-s"}},
		"another state":      {yours, st, 0, Retirement{Shared: true, Rest: yours}},
		"taken over":         {"new-unique-t-s", st, 0, Retirement{Shared: true, SameTopics: true, Rest: "new-unique-t-s"}},
		"shared, theirs":     {"you-unique-u-r-7-[" + mine + "]", st, 0, Retirement{Own: true, Shared: true, Rest: "you-unique-u-r-7"}},
		"shared, mine":       {"me-unique-t-s-7-[" + theirs + "," + mine + "]", st, 0, Retirement{Own: true, Shared: true, Rest: yours}},
	} {
		got := Retire(c.value, c.state, c.ordinal, now)
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
		if again := Retire(got.Rest, c.state, c.ordinal, now); again != (Retirement{Shared: got.Shared, SameTopics: got.SameTopics, Rest: got.Rest}) {
			t.Errorf("%s, repeated: %+v", name, again)
		}
	}
}
