package bridge

import (
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
)

// retiredRule takes the place of the key rule in what is left of a removed marker. Such a
// value names no state and no topics, and has the last sequence in place of the source.
const retiredRule = "retired"

// Retirement says what becomes of an identity marker when a sink's state is deleted.
type Retirement struct {
	Own        bool // the marker names the state
	Shared     bool // another state uses the marker, so it must stay
	SameTopics bool // that state may publish to the same topics

	// Rest is the marker without the state. Unless Shared is set, it is empty or only keeps
	// a later sink of that name from reusing sequences, which Pulsar would reject.
	Rest string
}

// Retire removes a state, which may be nil, from the value of a marker. ordinal is the
// last one that the sink acknowledged. Only the state's ID proves that a marker is its own.
func Retire(value string, st *State, ordinal int64, now time.Time) Retirement {
	r := withoutState(value, st, ordinal, now)
	if rest := parseMarker(r.Rest); r.Shared && st != nil {
		same := func(c ownership.Claim) bool { return c.Topics == st.Claim.Topics }
		r.SameTopics = st.Claim.Topics == "" || rest.topics == st.Claim.Topics || slices.ContainsFunc(ownership.ParseMarker(rest.claims), same)
	}
	return r
}

func withoutState(value string, st *State, ordinal int64, now time.Time) Retirement {
	found := parseMarker(value)
	if found.stateID == "" {
		return Retirement{Rest: value}
	}
	claims := ownership.ParseMarker(found.claims)
	if st == nil || st.ID == "" || found.stateID != st.ID && claims.Of(st.ID) == nil {
		return Retirement{Shared: true, Rest: value}
	}
	heads := found.stateID == st.ID
	others := slices.DeleteFunc(claims, func(c ownership.Claim) bool {
		return c.State == st.ID || heads && c.Matches(found.pipeline()) // or a state that it replaced
	})
	switch last := st.Offset + ordinal; {
	case !heads:
	case len(others) > 0:
		heir := others[len(others)-1]
		found = marker{stateID: heir.State, keyRule: found.keyRule, topics: heir.Topics, source: heir.Source}
	case last < NewState(now).Offset:
		return Retirement{Own: true}
	default: // each epoch moves the sequences ahead of the clock
		return Retirement{Own: true, Rest: marker{keyRule: retiredRule, source: strconv.FormatInt(last, 10)}.String()}
	}
	if found.claims = ""; len(others) > 0 {
		found.claims = others.String()
	}
	return Retirement{Own: true, Shared: true, Rest: found.String()}
}

// retiredSequence returns the last sequence of a retired sink, if m records one.
func (m marker) retiredSequence() (int64, bool) {
	last, err := strconv.ParseInt(m.source, 10, 64)
	return last, err == nil && m.keyRule == retiredRule
}
