package cluster

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"
)

// Notes is what a node tells the others, besides the destinations that it offers to run.
// It is a stored format.
type Notes struct {
	URL       string `json:"url,omitempty"` // of its admin server
	Signature string `json:"signature,omitempty"`

	// Stopped has the destinations that it keeps after a stop, with the term of its last lease.
	Stopped map[string]int64 `json:"stopped,omitempty"`
	// NotRunning has the destinations whose lease it holds, but which do not work yet.
	NotRunning []string `json:"not_running,omitempty"`

	// Problems says, by destination, why it could not take over.
	Problems map[string][]Problem `json:"problems,omitempty"`
	// Shared has those Problems of other nodes that it has too, as the owner.
	Shared map[string][]Problem `json:"shared,omitempty"`

	// Settings has each destination in its configuration. It is nil if its notes are missing or unreadable.
	Settings map[string]Settings `json:"settings,omitempty"`
}

// Settings identifies the settings that a node has for a destination.
type Settings struct {
	Output   Stamp    `json:"output"`
	Shared   Stamp    `json:"shared,omitzero"`    // only with admin.advertise
	All      string   `json:"all,omitempty"`      // the digest of Shared, only without admin.advertise
	Effect   string   `json:"effect,omitempty"`   // see state.Stamps
	Columns  string   `json:"columns,omitempty"`  // the digest of the column rules
	Replaced []string `json:"replaced,omitempty"` // the digests before its last reload
}

// Stamp is the digest of some settings.
type Stamp struct {
	Digest   string    `json:"digest"`
	Reloaded time.Time `json:"reloaded,omitzero"` // if a reload has chosen them
}

// Problem is an error in the access to a source or sink.
type Problem struct {
	Sink string `json:"sink,omitempty"` // "" for the source
	Code string `json:"code,omitempty"`
}

// ParseNotes returns empty notes for missing or invalid ones.
func ParseNotes(data []byte) Notes {
	var notes Notes
	if json.Unmarshal(data, &notes) != nil {
		return Notes{}
	}
	return notes
}

// Node is a process that runs destinations, as opposed to a command.
type Node struct {
	Session int64
	Name    string
	Self    bool
	Notes
}

// Lease is a lease that a node or a command holds.
type Lease struct{ Session, Term int64 }

// Owner is the node that answers for a destination.
type Owner struct {
	Node
	Term      int64
	KeepsStop bool // instead of holding the lease
}

// View is the cluster as the store last showed it. It is immutable.
type View struct {
	Nodes  []Node // by name
	Owners map[string]Owner
}

// NewView finds the owners. A node's lease comes first, and then the most recent stop.
func NewView(self int64, nodes []Node, leases map[string]Lease) View {
	slices.SortFunc(nodes, func(a, b Node) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Session, b.Session))
	})
	v := View{Nodes: nodes, Owners: map[string]Owner{}}
	for i := range nodes {
		nodes[i].Self = nodes[i].Session == self
		for destination, term := range nodes[i].Stopped {
			if other, found := v.Owners[destination]; !found || term > other.Term {
				v.Owners[destination] = Owner{Node: nodes[i], Term: term, KeepsStop: true}
			}
		}
	}
	for destination, lease := range leases {
		if node, found := v.Node(lease.Session); found {
			v.Owners[destination] = Owner{Node: node, Term: lease.Term}
		}
	}
	return v
}

// Node finds a node by its session.
func (v View) Node(session int64) (Node, bool) {
	for _, node := range v.Nodes {
		if node.Session == session {
			return node, true
		}
	}
	return Node{}, false
}

// Self returns this node, once it has joined.
func (v View) Self() (Node, bool) {
	for _, node := range v.Nodes {
		if node.Self {
			return node, true
		}
	}
	return Node{}, false
}

// OtherOwner returns the owner of a destination, if that is another node.
func (v View) OtherOwner(destination string) (Owner, bool) {
	owner, found := v.Owners[destination]
	if !found || owner.Self {
		return Owner{}, false
	}
	return owner, true
}
