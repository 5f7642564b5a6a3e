package admin

import (
	"testing"
	"time"
)

func TestConnectingToTheStateStoreIsNoFailure(t *testing.T) {
	for age, want := range map[time.Duration]string{0: "", time.Hour: "failing"} {
		d := Destination{Name: "shop", State: Standby, Error: "[STATE_UNREACHABLE] connecting to the state database"}
		w := watcher{report: func() Report { return Report{Started: time.Now().Add(-age), Destinations: []Destination{d}} }}
		w.observe()
		got := ""
		for _, e := range w.log.list() {
			got += e.Kind
		}
		if got != want {
			t.Errorf("%v after the start: events %q, want %q", age, got, want)
		}
	}
}
