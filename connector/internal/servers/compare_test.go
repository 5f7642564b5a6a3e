package servers

import (
	"cmp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
)

const uuidPrefix = "00000000-0000-0000-0000-00000000000"

// observed describes server id in words: "read-only", a state of its channel from the
// other server or its state in group 9, and a set such as "1:1-5". Without a set, it has no GTIDs.
func observed(t *testing.T, id uint32, text string) *Observation {
	o := &Observation{file: "binlog.1", offset: uint64(len(text)), Server: &source.Server{ID: id, UUID: uuidPrefix + strconv.Itoa(int(id)), Vars: map[string]string{}}}
	for word := range strings.FieldsSeq(text) {
		switch word {
		case "read-only":
			o.Server.Vars["read_only"] = "ON"
		case "replicating", "stopped", "disconnected", "receiving":
			o.Replica.Channels = []source.Channel{{SourceID: 3 - id, Applying: word == "replicating" || word == "disconnected", Receiving: word == "replicating" || word == "receiving"}}
		case "online":
			o.Replica.Group = source.Group{Name: uuidPrefix + "9", Online: true}
		case "offline", "minority":
			o.Replica.Group = source.Group{Name: uuidPrefix + "9", Problem: word, Stopped: word == "offline"}
		case "written":
		default:
			set, err := event.ParseGTIDSet(uuidPrefix + word)
			if err != nil {
				t.Fatal(err)
			}
			o.Server.GTIDs, o.Executed = true, o.Executed.Union(set)
		}
	}
	return o
}

func TestContest(t *testing.T) {
	for name, c := range map[string]struct {
		current, other, currentLater, otherLater string
		want                                     verdict
	}{
		"switchover":                    {"read-only 1:1-5", "1:1-5 2:1", "", "", ahead},
		"stalled replica":               {"read-only receiving 2:1-5", "2:1-6", "", "2:1-9", ahead},
		"lagging replica":               {"read-only replicating 2:1-5", "2:1-900", "", "", stay},
		"applying its relay log":        {"read-only disconnected 2:1-5", "2:1-900", "read-only disconnected 2:1-50", "", stay},
		"equal servers":                 {"read-only 1:1-5", "1:1-5", "", "", stay},
		"write on a following replica":  {"1:1-5", "replicating 1:1-5 2:1", "", "", stay},
		"switchover that lost a write":  {"read-only 1:1-6", "1:1-5 2:1", "", "", diverged},
		"writes to both":                {"1:1-6", "1:1-5 2:1", "", "1:1-5 2:1-2", diverged},
		"former primary with leftovers": {"1:1-9 2:1-4", "read-only 2:1-5", "", "", stay},
		"lead that ends":                {"read-only stopped 2:1-5", "2:1-6", "read-only replicating 2:1-5", "", stay},
		"lagging member":                {"read-only online 9:1-5", "online 9:1-900", "", "", stay},
		"member left an idle group":     {"read-only offline 9:1-5", "online 9:1-5", "", "", ahead},
		"primary without a quorum":      {"minority replicating 9:1-5", "online 9:1-6", "", "", ahead},
		"member left, the other lags":   {"read-only offline 9:1-5", "read-only online 9:1-3", "", "", stay},
		"both members left":             {"read-only offline 9:1-5", "read-only offline 9:1-5", "", "", stay},
		"write outside the group":       {"offline 9:1-5 1:1", "read-only online 9:1-6", "", "", diverged},
		"idle without GTIDs":            {"read-only", "", "", "", unknown},
		"busy without GTIDs":            {"", "", "written", "", stay},
	} {
		var contest contest
		begin := time.Now()
		for _, elapsed := range []time.Duration{0, leaveAfter - time.Second} {
			if got := contest.judge(observed(t, 1, c.current), observed(t, 2, c.other), begin.Add(elapsed)); got != stay {
				t.Errorf("%s: verdict %d after %v", name, got, elapsed)
			}
		}
		current, other := observed(t, 1, cmp.Or(c.currentLater, c.current)), observed(t, 2, cmp.Or(c.otherLater, c.other))
		if got := contest.judge(current, other, begin.Add(leaveAfter)); got != c.want {
			t.Errorf("%s: verdict %d, want %d", name, got, c.want)
		}
	}
}

func TestStallWatch(t *testing.T) {
	own, replicated := event.Stamp{Began: 1, ServerID: 1}, event.Stamp{Began: 1, ServerID: 2}
	for name, c := range map[string]struct {
		before, now string
		last        event.Stamp
		stalled     bool
	}{
		"primary":                    {"", "", own, false},
		"replica":                    {"read-only replicating", "read-only replicating", replicated, false},
		"stopped replica":            {"read-only replicating", "read-only stopped", replicated, true},
		"stopped writable replica":   {"replicating", "stopped", replicated, true},
		"stopped applier":            {"replicating", "receiving", own, true},
		"source is gone":             {"read-only replicating", "read-only disconnected", replicated, true},
		"promoted, before any write": {"read-only replicating", "stopped", replicated, false},
		"promoted, with its writes":  {"disconnected", "disconnected", own, false},
	} {
		var w stallWatch
		begin := time.Now()
		_ = w.update(observed(t, 1, c.before), c.last, begin)
		if err := w.update(observed(t, 1, c.now), c.last, begin); err != nil {
			t.Errorf("%s: no grace: %v", name, err)
		}
		if err := w.update(observed(t, 1, c.now), c.last, begin.Add(stallGrace)); (err != nil) != c.stalled {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestServerOutsideItsGroup(t *testing.T) {
	for name, c := range map[string]struct {
		state, lastWrite string
		stalled          bool
	}{
		"restarted primary":          {"offline 9:1-5", "9:5", true},
		"dissolved group":            {"offline 9:1-5 1:1", "1:1", false},
		"has never joined":           {"offline 1:1", "1:1", false},
		"left before any write":      {"read-only offline 1:1", "1:1", true},
		"no quorum before any write": {"minority 1:1", "1:1", true},
		"now an ordinary replica":    {"read-only offline replicating 9:1-5", "9:5", false},
	} {
		gtid, err := event.ParseGTID(uuidPrefix + c.lastWrite)
		if err != nil {
			t.Fatal(err)
		}
		o := observed(t, 1, c.state)
		o.forgetFormerGroup(event.Stamp{Began: 1, GTID: gtid, ServerID: 1})
		if err := stallOf(o, true); (err != nil) != c.stalled || o.live() == c.stalled {
			t.Errorf("%s: live is %t: %v", name, o.live(), err)
		}
	}
}
