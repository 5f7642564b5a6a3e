package schema

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Supplier identifies the server that definitions came from. Another server
// can have other definitions at the same GTID, because a rolling schema change
// is not logged (I15).
type Supplier struct {
	UUID string `json:"uuid"`
	Host string `json:"host,omitempty"` // its own name and port, since servers may share a UUID; "" if not known
	ID   uint32 `json:"id,omitempty"`   // server_id; 0 if not known
}

// serverChanges tracks which server a history follows.
type serverChanges struct {
	supplier Supplier      // the server with which the newest definitions agree; guarded by History.mu
	roster   *roster       // nil while it has definitions; guarded likewise
	deleted  event.GTIDSet // see History.DeletedDomains; guarded likewise

	// rewrites counts the server changes that replaced versions. They outdate all views.
	rewrites atomic.Int64
}

// isOther reports whether next is known to be another server than s.
func (s Supplier) isOther(next Supplier) bool {
	same := s.UUID == next.UUID && (s.Host == "" || s.Host == next.Host)
	return next != Supplier{} && !same
}

// leaves returns the history's supplier, and whether a reader is on another
// server of the same kind.
func (h *History) leaves(o ViewOptions) (former Supplier, changed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.servers.supplier, h.defs.describes(o.Server) && h.servers.supplier.isOther(o.Supplier)
}

func (h *History) suppliedBy(s Supplier) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.servers.roster = nil
	if s != h.servers.supplier && s != (Supplier{}) {
		h.servers.supplier = s
		h.saver.changed()
	}
}

// supplied reports whether the version records a difference between servers.
func (v *version) supplied() bool { return v.Supplier != Supplier{} }

// supplied returns all such versions.
func (d *definitions) supplied() (all []*version) {
	for _, list := range d.lists {
		for _, v := range list {
			if v.supplied() {
				all = append(all, v)
			}
		}
	}
	return all
}

// Differing returns the tables that get the definition of another server at the view's start or later.
func (v *View) Differing() (tables []tablename.Name) {
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	for _, x := range v.h.defs.supplied() {
		if at := x.position(); x.Table != "" && at.Reached(&v.start) {
			tables = append(tables, x.name())
		}
	}
	return append(tables, v.appeared...)
}

// errRewritten makes a reader reconnect.
var errRewritten = errors.New("another reader has moved the schema history to another server")

// current fails if the view's versions may no longer be part of the history.
func (v *View) current() error {
	if v.rewrites != v.h.servers.rewrites.Load() {
		return errRewritten
	}
	return nil
}

// cross adopts the definitions of another server that the reader has reached,
// and reports whether there were any.
func (v *View) cross() (bool, error) {
	if err := v.current(); err != nil || len(v.pending) == 0 {
		return false, err
	}
	here, err := v.src.Here()
	if err != nil {
		return false, err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	waiting := len(v.pending)
	v.pending = slices.DeleteFunc(v.pending, func(x *version) bool {
		if !x.within(&here) {
			return false
		}
		// Compaction may have removed both from the list.
		n, list := x.name(), v.h.defs.lists[x.name()]
		if slices.Index(list, x) >= slices.Index(list, v.at(n)) {
			v.cur[n] = x
		}
		return true
	})
	return len(v.pending) < waiting, nil
}

// upcomingOwn returns the definition that the reader's own server was found to
// have later, if no statement changes the table until then. Otherwise it is nil.
func (v *View) upcomingOwn(n tablename.Name) *ddl.Table {
	if len(v.pending) == 0 {
		return nil
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	list := v.h.defs.lists[n]
	for _, x := range list[slices.Index(list, v.at(n))+1:] {
		if !x.Looked {
			break
		}
		if x.Supplier == v.supplier && x.State == ddl.Known {
			return x.Def
		}
	}
	return nil
}
