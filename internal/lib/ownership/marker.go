package ownership

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

const (
	maxClaims = 64

	// A running sink renews its claim. It counts as in use for much longer, which
	// covers restarts and clocks that differ.
	renewAfter = 10 * time.Minute
	inUseFor   = time.Hour
)

// Claims are the claims in one marker, least recently renewed first.
type Claims []Claim

// ParseMarker returns the claims in a marker's value: a JSON array at its end. A
// corrupt array counts as empty, and running sinks then restore their claims.
func ParseMarker(value string) (claims Claims) {
	i := strings.IndexByte(value, '[')
	if i < 0 || json.Unmarshal([]byte(value[i:]), &claims) != nil {
		return nil
	}
	return claims
}

// String returns the stored form.
func (m Claims) String() string {
	text, _ := json.Marshal([]Claim(m)) // only strings and numbers
	return string(text)
}

// Of returns the claim of a state, or nil.
func (m Claims) Of(state string) *Claim {
	return lists.Find(m, func(c Claim) bool { return c.State == state })
}

// replaces reports whether own takes the place of a claim in the marker.
func (m Claims) replaces(own, listed *Claim) bool {
	return listed.State == own.State || listed.Matches(own.Pipeline) && m.Of(own.State) == nil
}

// With returns the claims with own, which must have inherited from them. It returns
// m itself if that needs no change.
func (m Claims) With(own Claim, now time.Time) Claims {
	if listed := m.Of(own.State); listed != nil && listed.Equal(&own) && now.Sub(time.Unix(listed.Seen, 0)) < renewAfter {
		return m
	}
	others := slices.DeleteFunc(slices.Clone(m), func(c Claim) bool { return m.replaces(&own, &c) })
	own.Seen = now.Unix()
	return append(others[max(0, len(others)-maxClaims+1):], own)
}

// Attribute says who wrote a message that own does not cover. It is the sink's own if the
// claim has grown since own was read. A peer is in use, and publishes other rows.
func (m Claims) Attribute(own *Claim, cluster, id string, published int64, now time.Time) (isOwn, isPeer bool) {
	for i := range m {
		switch c := &m[i]; {
		case !c.Wrote(cluster, id, published):
		case c.Pipeline == own.Pipeline:
			return true, false
		case c.State != own.State && c.Rows != own.Rows && now.Sub(time.Unix(c.Seen, 0)) < inUseFor:
			isPeer = true
		}
	}
	return false, isPeer
}
