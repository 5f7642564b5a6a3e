package ownership

import "slices"

// Limits of a claim, which is saved with each cursor.
const (
	maxProducers = 32
	maxRuns      = 128
)

// Claim lists the producers of one saved state. It is a stored format. Methods never
// modify its slices, so copies may share them.
type Claim struct {
	Pipeline
	Cluster   string     `json:"cluster,omitempty"` // that the sink publishes to
	Producers []Producer `json:"producers,omitempty"`
	Runs      []string   `json:"runs,omitempty"`   // the PerRun producers in Cluster
	Offset    int64      `json:"offset,omitempty"` // of the state's sequences
	Seen      int64      `json:"seen,omitempty"`   // in a marker: when the sink last renewed it, in Unix seconds
}

// Pipeline identifies a saved state, and has hashes of its settings.
type Pipeline struct {
	State  string `json:"state,omitempty"`
	Topics string `json:"topics,omitempty"` // as in the marker
	Source string `json:"source,omitempty"` // likewise
	Rows   string `json:"rows,omitempty"`   // of all settings that select rows
}

// Matches reports whether two pipelines have the same source and topics.
func (p Pipeline) Matches(other Pipeline) bool {
	return p.Topics == other.Topics && p.Source == other.Source
}

// Producer is a broker's ID or name for a writer.
type Producer struct {
	Cluster string `json:"cluster,omitempty"` // "" if ID means the same in every cluster
	ID      string `json:"id"`

	// Since excludes earlier messages, in Unix milliseconds. Another pipeline may have
	// written those under the same ID.
	Since int64 `json:"since,omitempty"`
}

// Scope says who else may get a producer's ID.
type Scope uint8

// The scopes of producers.
const (
	PerRun   Scope = iota // nobody: each session has a new one
	PerState              // later runs with the same saved state
	PerName               // every sink with the same deployment, destination and sink names
)

func (c *Claim) find(cluster, id string) int {
	return slices.IndexFunc(c.Producers, func(p Producer) bool { return p.Cluster == cluster && p.ID == id })
}

// Wrote reports whether the claim covers a message, published at a time in Unix milliseconds.
func (c *Claim) Wrote(cluster, id string, published int64) bool {
	if i := c.find(cluster, id); i >= 0 {
		return published >= c.Producers[i].Since
	}
	return cluster == c.Cluster && slices.Contains(c.Runs, id)
}

// Add lists a producer, and reports whether it is new.
func (c *Claim) Add(p Producer, scope Scope) bool {
	switch {
	case p.ID == "" || c.find(p.Cluster, p.ID) >= 0:
		return false
	case scope != PerRun:
		c.Producers = appendBounded(c.Producers, p, maxProducers)
	case p.Cluster != c.Cluster || slices.Contains(c.Runs, p.ID):
		return false
	default:
		c.Runs = appendBounded(c.Runs, p.ID, maxRuns)
	}
	return true
}

// appendBounded evicts from the middle. The first producers wrote the snapshot, and
// the last ones the recent changes.
func appendBounded[T any](list []T, element T, limit int) []T {
	if len(list) >= limit {
		list = slices.Concat(list[:limit/2], list[len(list)-limit/2+1:])
	}
	return append(slices.Clip(list), element)
}

// MoveTo sets the cluster that the sink publishes to.
func (c *Claim) MoveTo(cluster string) {
	if c.Cluster != cluster {
		c.Cluster, c.Runs = cluster, nil
	}
}

// Inherit adds the producers that a marker lists for this state. If the marker does not
// know the state, it adds those of the states that this one replaces.
func (c *Claim) Inherit(marker Claims) {
	for _, earlier := range marker {
		if !earlier.Matches(c.Pipeline) || !marker.replaces(c, &earlier) {
			continue
		}
		merged := Claim{Pipeline: c.Pipeline, Cluster: c.Cluster, Offset: c.Offset}
		for _, from := range []*Claim{&earlier, c} { // oldest first
			for _, p := range from.Producers {
				merged.Add(p, PerState)
			}
			for _, id := range from.Runs {
				merged.Add(Producer{Cluster: from.Cluster, ID: id}, PerRun)
			}
		}
		*c = merged
	}
}

// Equal compares all fields but Seen.
func (c *Claim) Equal(other *Claim) bool {
	return c.Pipeline == other.Pipeline && c.Cluster == other.Cluster && c.Offset == other.Offset &&
		slices.Equal(c.Producers, other.Producers) && slices.Equal(c.Runs, other.Runs)
}
