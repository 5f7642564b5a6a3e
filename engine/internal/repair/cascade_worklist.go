package repair

import (
	"slices"

	"github.com/binlogmq/binlogmq/internal/control/verify"
	"github.com/binlogmq/binlogmq/internal/control/verify/index"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
)

const (
	maxWorklistBytes = 32 << 20 // I9
	valueOverhead    = 80
	maxNewValues     = 500 // in one SQL condition
)

// fate is what happened to a parent key. Fates are handled in this order. Deletes come first,
// because they can exempt a key from max_deletes. A row gets its new message key before it
// loses the old one.
type fate uint8

const (
	deleted     fate = iota // its delete was read, directly or through deleted ancestors
	arrived                 // an update gave it to a row
	suspect                 // it may have been deleted, even if it exists now
	left                    // an update took it from a row
	arrivedLate             // like arrived, for children whose message keys stay the same
	fates
)

// passDown returns the fate of a row as a parent for the foreign key below, given that its own
// parent by key had the fate f. gone means that the row is no longer the one of its message.
func (f fate) passDown(key, below *foreignkey.Key, gone bool) (next fate, affected bool) {
	cascaded := (f == deleted || f == suspect) && key.OnDelete == foreignkey.Cascade
	switch {
	case below.OnDelete == "" || !cascaded && !gone:
		return left, below.Follows(key) && !(cascaded && f == deleted)
	case gone && cascaded && f == deleted:
		return deleted, true
	}
	return suspect, true
}

// worklist has the parent keys of a round. Each is handled once for each fate, which ends cycles.
type worklist struct {
	keys  []*keyWork
	byKey map[*foreignkey.Key]*keyWork
	bytes int
}

// keyWork is the part of a worklist for one foreign key.
type keyWork struct {
	key   *foreignkey.Key
	types []foreignkey.Type
	seen  map[foreignkey.Tuple][fates]bool
	todo  [fates][]foreignkey.Tuple

	movedAndDeleted bool // so the children of an updated parent may have been deleted
	unknownDone     bool // the messages that do not show their parent have been compared
}

// add returns an error that satisfies needsScan if it cannot keep a value.
func (l *worklist) add(key *foreignkey.Key, types []foreignkey.Type, f fate, value foreignkey.Tuple) error {
	switch value {
	case foreignkey.Null:
		return nil
	case foreignkey.Unknown:
		return verify.NotIndexed("a message of " + key.Parent.String() + " lacks the referenced value")
	}
	w := l.byKey[key]
	if w == nil {
		w = &keyWork{key: key, types: types, seen: map[foreignkey.Tuple][fates]bool{}}
		l.byKey[key], l.keys = w, append(l.keys, w)
	}
	if !slices.Equal(w.types, types) {
		return verify.NotIndexed("the key of " + key.Parent.String() + " was altered")
	}
	seen, known := w.seen[value]
	if !known {
		if l.bytes += valueOverhead + len(value); l.bytes > maxWorklistBytes {
			return index.ErrTooMany
		}
	}
	if !seen[f] {
		seen[f] = true
		w.seen[value], w.todo[f] = seen, append(w.todo[f], value)
		w.movedAndDeleted = w.movedAndDeleted || seen[arrived] && seen[deleted]
	}
	return nil
}

// task is some parent keys with one fate.
type task struct {
	verify.Parents
	fate fate
	work *keyWork
}

// next returns the most urgent task, or nil. Its keys remain until it is done.
func (l *worklist) next() *task {
	for f := range fates {
		for _, w := range l.keys {
			if f == suspect {
				w.todo[f] = slices.DeleteFunc(w.todo[f], func(v foreignkey.Tuple) bool { return w.seen[v][deleted] })
			}
			values := w.todo[f]
			if f == arrived || f == arrivedLate {
				values = values[:min(len(values), maxNewValues)]
			}
			if len(values) > 0 {
				return &task{verify.Parents{Key: w.key, Types: w.types, Values: values}, f, w}
			}
		}
	}
	return nil
}

func (t *task) done() { t.work.todo[t.fate] = t.work.todo[t.fate][len(t.Values):] }
