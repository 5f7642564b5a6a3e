package cluster

import (
	"encoding/json"
	"sync"
)

// Roster connects an engine with its state store. The engine sets this node's notes, and the
// store publishes them and supplies the view. It is safe for concurrent use.
type Roster struct {
	changed func()

	mu         sync.Mutex
	notes      Notes
	token      string // signs notes.URL
	joining    bool
	lastResort map[string]bool
	view       View
}

// NewRoster returns a roster that calls changed when the store has something to publish.
// changed must not block.
func NewRoster(changed func()) *Roster {
	return &Roster{
		changed:    changed,
		notes:      Notes{Stopped: map[string]int64{}, Problems: map[string][]Problem{}},
		lastResort: map[string]bool{},
	}
}

// Edit changes this node's notes.
func (r *Roster) Edit(change func(*Notes)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.encode(0)
	change(&r.notes)
	if r.encode(0) != before {
		r.changed()
	}
}

// Advertise sets the address of this node, and the token that signs it.
func (r *Roster) Advertise(url, token string) {
	r.Edit(func(notes *Notes) {
		notes.URL = url
		r.token = token
	})
}

// Encode returns the notes to publish under a session, or "" if there are none.
func (r *Roster) Encode(session int64) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.encode(session)
}

func (r *Roster) encode(session int64) string {
	notes := r.notes
	if notes.URL != "" {
		notes.Signature = sign(r.token, session, notes.URL)
	}
	data, _ := json.Marshal(notes) // the type has no value that could fail
	if string(data) == "{}" {
		return ""
	}
	return string(data)
}

// SetJoining makes this node the last resort for all destinations, or ends that.
func (r *Roster) SetJoining(joining bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.joining = joining
	r.changed()
}

// SetLastResort makes this node the last resort for one destination, or ends that.
func (r *Roster) SetLastResort(destination string, lastResort bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastResort[destination] = lastResort
	r.changed()
}

// IsLastResort reports whether this node takes a destination only if no other node does. The
// store then omits it from the node's offer, so that no owner of any release hands it over.
func (r *Roster) IsLastResort(destination string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.joining || r.lastResort[destination]
}

// SetView records what the store has read.
func (r *Roster) SetView(v View) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.view = v
}

// View returns the last view, even if the store has become unreachable since.
func (r *Roster) View() View {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.view
}
