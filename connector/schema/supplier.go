package schema

import (
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
)

// Supplier identifies the server that definitions came from. Another server
// can have other definitions at the same GTID, because a rolling schema change
// is not logged (I15).
type Supplier struct {
	UUID string `json:"uuid"`
	Host string `json:"host,omitempty"` // its own name and port, since servers may share a UUID; "" if not known
	ID   uint32 `json:"id,omitempty"`   // server_id; 0 if not known
}

// leaves returns the history's supplier, and whether a reader is on another
// server of the same kind.
func (h *History) leaves(o ViewOptions) (former Supplier, changed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	former = h.supplier
	same := former.UUID == o.Supplier.UUID && (former.Host == "" || former.Host == o.Supplier.Host)
	return former, h.describes(o.Server) && o.Supplier != Supplier{} && !same
}

func (h *History) suppliedBy(s Supplier) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s != h.supplier && s != (Supplier{}) {
		h.supplier = s
		h.changes++
	}
}

// supplied reports whether the version records a difference between servers.
func (v *version) supplied() bool { return v.Supplier != Supplier{} }

// supplied returns all such versions. h.mu is held.
func (h *History) supplied() (all []*version) {
	for _, list := range h.lists {
		for _, v := range list {
			if v.supplied() {
				all = append(all, v)
			}
		}
	}
	return all
}

// errRewritten makes a reader reconnect.
var errRewritten = errors.New("another reader has moved the schema history to another server")

// current fails if the view's versions may no longer be part of the history.
func (v *View) current() error {
	if v.rewrites != v.h.rewrites.Load() {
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
		n, list := x.name(), v.h.lists[x.name()]
		if slices.Index(list, x) >= slices.Index(list, v.at(n)) {
			v.cur[n] = x
		}
		return true
	})
	return len(v.pending) < waiting, nil
}

// upcomingOwn returns the definition that the reader's own server was found to
// have later, if no statement changes the table until then. Otherwise it is nil.
func (v *View) upcomingOwn(n ddl.Name) *ddl.Table {
	if len(v.pending) == 0 {
		return nil
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	list := v.h.lists[n]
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
