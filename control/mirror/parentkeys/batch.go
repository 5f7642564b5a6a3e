package parentkeys

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	maxBatchBytes = 32 << 20 // with the keys that its repair adds (I9)
	batchOverhead = 4 << 10
	valueOverhead = 80
	maxNewValues  = 500 // in one SQL condition
)

// The reasons why a batch cannot keep a key. Only a full comparison finds its children then.
var (
	errTooMany = errors.New("too many parent keys")
	errUnknown = errors.New("a message lacks the value that the table refers to")
	errAltered = errors.New("the parent's key was altered")
)

// Batch is the cascades of a period. Each key is handled once for each fate, which ends cycles.
type Batch struct {
	Graph *foreignkey.Graph // the foreign keys under which they were read

	mu      *sync.Mutex             // the Store's; it guards the fields below
	tables  map[tablename.Name]bool // those whose drift records stand for the cascades
	since   time.Time
	opened  time.Time // before its first event, on the clock of the drift records; zero if it was loaded
	kind    Kind
	sealed  bool // later cascades go to another batch
	parked  bool // see Store.Park
	removed bool // from its queue
	lists   []*keyList
	byKey   map[*foreignkey.Key]*keyList
	shared  map[tablename.Name]*foreignkey.Key // see canonical
	bytes   int
	added   int64 // counts the keys, once for each fate

	last     *foreignkey.Trigger // it comes again for each affected table
	lastKept bool

	hidden map[foreignkey.Tuple]bool // see Store.isHidden
}

// keyList is the part of a batch for one foreign key.
type keyList struct {
	number int // its index in Batch.lists
	key    *foreignkey.Key
	types  []foreignkey.Type
	seen   map[foreignkey.Tuple][fates]bool
	all    [fates][]byte // as saved: a tuple of tuples, which only grows
	todo   [fates][]foreignkey.Tuple

	updatedAndDeleted bool // so the children of an updated parent may have been deleted
}

// addTrigger reports whether the batch has all keys of a rows event, within a size.
func (b *Batch) addTrigger(t *foreignkey.Trigger, limit int) bool {
	if t == b.last {
		return b.lastKept
	}
	b.last, b.lastKept = t, true
	for _, c := range t.Changes {
		add := func(f Fate, all []string) {
			for values := range slices.Chunk(all, len(c.Types)) {
				b.lastKept = b.lastKept && b.add(c.Key, c.Types, f, foreignkey.NewTuple(values), limit) == nil
			}
		}
		if c.Deleted {
			add(Deleted, c.Old)
		} else {
			add(Arrived, c.New)
			add(Moved, c.Old)
		}
	}
	return b.lastKept
}

// Add adds the key of a row in between, or says why it cannot.
func (b *Batch) Add(key *foreignkey.Key, types []foreignkey.Type, f Fate, value foreignkey.Tuple) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.add(key, types, f, value, maxBatchBytes)
}

func (b *Batch) add(key *foreignkey.Key, types []foreignkey.Type, f Fate, value foreignkey.Tuple, limit int) error {
	switch value {
	case foreignkey.Null:
		return nil
	case foreignkey.Unknown:
		return errUnknown
	}
	key = b.canonical(key)
	l := b.byKey[key]
	if l == nil {
		l = &keyList{number: len(b.lists), key: key, types: types, seen: map[foreignkey.Tuple][fates]bool{}}
		b.byKey[key], b.lists = l, append(b.lists, l)
	}
	seen, known := l.seen[value]
	size := valueOverhead + 2*len(value)
	switch {
	case !slices.Equal(l.types, types):
		return errAltered
	case seen[f]:
		return nil
	case !known && b.bytes+size > limit:
		return errTooMany
	case !known:
		b.bytes += size
	}
	seen[f] = true
	l.seen[value], l.todo[f], l.all[f] = seen, append(l.todo[f], value), foreignkey.AppendValue(l.all[f], value)
	l.updatedAndDeleted = l.updatedAndDeleted || seen[Arrived] && seen[Deleted]
	b.added++
	return nil
}

// Task is some parent keys with one fate.
type Task struct {
	Key    *foreignkey.Key
	Types  []foreignkey.Type
	Values []foreignkey.Tuple
	Fate   Fate

	// UpdatedAndDeleted says that a parent was deleted under its new key. The messages of its
	// children still have the old one.
	UpdatedAndDeleted bool
}

// Families divides the tables that the keys lead to. No key of one family leads to a table of
// another, so each can be finished by itself. The oldest keys come first.
func (b *Batch) Families() (families [][]tablename.Name) {
	b.mu.Lock()
	defer b.mu.Unlock()
	tables := reach(b.Graph, b.lists)
	unassigned := map[tablename.Name]bool{}
	for _, table := range tables {
		unassigned[table] = true
	}
	var family []tablename.Name
	assign := func(table tablename.Name) {
		if unassigned[table] {
			delete(unassigned, table)
			family = append(family, table)
		}
	}
	for _, first := range tables {
		family = nil
		assign(first)
		for i := 0; i < len(family); i++ {
			for _, key := range slices.Concat(b.Graph.ByParent[family[i]], b.Graph.ByChild[family[i]]) {
				assign(key.Parent)
				assign(key.Child)
			}
		}
		if family != nil {
			families = append(families, family)
		}
	}
	return families
}

// listsOf returns the lists of some children, oldest first.
func (b *Batch) listsOf(children []tablename.Name) (lists []*keyList) {
	for _, table := range children {
		for _, key := range b.Graph.ByChild[table] {
			if l := b.byKey[key]; l != nil {
				lists = append(lists, l)
			}
		}
	}
	slices.SortFunc(lists, func(a, b *keyList) int { return a.number - b.number })
	return lists
}

// Next returns the most urgent task for some tables, or nil. Its keys remain until it is done.
func (b *Batch) Next(children []tablename.Name) *Task {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.removed {
		return nil
	}
	lists := b.listsOf(children)
	for f := range fates {
		for _, l := range lists {
			if f == Suspect {
				l.todo[f] = slices.DeleteFunc(l.todo[f], func(v foreignkey.Tuple) bool { return l.seen[v][Deleted] })
			}
			values := l.todo[f]
			if f.IsNew() {
				values = values[:min(len(values), maxNewValues)]
			}
			if len(values) > 0 {
				return &Task{l.key, l.types, values, f, l.updatedAndDeleted}
			}
		}
	}
	return nil
}

// Done removes the task that Next has returned.
func (b *Batch) Done(t *Task) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.byKey[t.Key]
	l.todo[t.Fate] = l.todo[t.Fate][len(t.Values):]
}

// Postpone makes the keys of a task come again as ArrivedLate.
func (b *Batch) Postpone(t *Task) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.byKey[t.Key]
	l.todo[ArrivedLate] = append(l.todo[ArrivedLate], t.Values...)
}
