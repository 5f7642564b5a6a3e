package schema

import (
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Without GTIDs, the positions of a history mean nothing on another server. Its
// statements are the same there, so they are recognized by their text and time.

// digestOf identifies a statement. The time distinguishes a migration that ran twice.
func digestOf(st *binlog.Statement) string {
	return definitionOf(fmt.Appendf(nil, "%d %s", st.Time, st.Text))[:16]
}

// inherited is a table's definition before a statement whose position on the
// current server is not known.
type inherited struct {
	Digest string
	Def    *ddl.Table // nil: not known
}

// inherit adds the newest inherited definition of a table.
func (d *definitions) inherit(n tablename.Name, x *inherited) {
	if d.earlier == nil {
		d.earlier = map[tablename.Name][]*inherited{}
	}
	d.earlier[n] = append(d.earlier[n], x)
	d.touch(n)
}

// inheritedBefore returns a table's definition before a statement, or nil if it
// is not known or the same statement ran on different definitions.
func (d *definitions) inheritedBefore(n tablename.Name, digest string) (t *ddl.Table) {
	for _, x := range d.earlier[n] {
		if x.Digest != digest {
			continue
		}
		if x.Def == nil || t != nil && t != x.Def {
			return nil
		}
		t = x.Def
	}
	return t
}

// rebase makes the definitions at the reader's start the base of the history,
// in the positions of the new server.
func (x *handover) rebase() error {
	upcoming := map[tablename.Name][]string{}
	v := x.looker(x.h, x.start)
	_, err := x.op.Scan(x.start, x.end, func(st *binlog.Statement) error {
		digest := digestOf(st)
		for _, n := range v.touched(st) {
			if list := upcoming[n]; len(list) < maxUndo {
				upcoming[n] = append(list, digest)
			}
		}
		return nil
	}, nil)
	if err != nil {
		return err
	}
	h := x.h
	h.mu.Lock()
	defer h.mu.Unlock()
	for n, list := range h.defs.lists {
		h.defs.fold(n, list, upcoming[n])
	}
	h.defs.places, h.defs.databases = map[string][]*version{}, nil
	h.defs.at, h.defs.read = x.start, x.start
	h.defs.at.GTIDs, h.defs.read.GTIDs = x.start.GTIDs.Clone(), x.start.GTIDs.Clone()
	h.defs.retain()
	h.saver.changed()
	h.servers.rewrites.Add(1)
	return nil
}

// fold moves a table's versions into base, up to those that the upcoming
// statements will make again. It drops the others.
func (d *definitions) fold(n tablename.Name, list []*version, upcoming []string) {
	repeated, sure := firstRepeated(list, upcoming)
	t := d.base[n] // nil: absent
	if list[0].within(&d.at) {
		t = tablepool.Omitted // base was read after it
	}
	for _, v := range list[:repeated] {
		if !v.Looked && v.Digest != "" {
			before := &inherited{Digest: v.Digest}
			if t != nil && t != tablepool.Omitted && !t.CharsetAssumed {
				before.Def = t
			}
			d.inherit(n, before)
		}
		if t = v.Def; v.State == ddl.Unknown {
			t = tablepool.Omitted
		}
	}
	if !sure {
		t = tablepool.Omitted
	}
	delete(d.lists, n)
	d.setBase(n, t)
}

// firstRepeated returns the index of the first version whose statement is among
// the upcoming ones. sure is false unless all later versions follow in order.
func firstRepeated(list []*version, upcoming []string) (first int, sure bool) {
	first = len(list)
	rest := upcoming
	for i, v := range list {
		at := slices.Index(rest, v.Digest)
		switch {
		case v.Looked, len(upcoming) == 0:
		case v.Digest == "": // saved before format 3
			return len(list), false
		case at >= 0:
			first, rest = min(first, i), rest[at+1:]
		case first < i:
			return first, false
		}
	}
	return first, true
}
