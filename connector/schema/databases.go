package schema

import (
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// databaseList proves that a database did not exist. The server logs CREATE
// DATABASE IF NOT EXISTS either way, and only a new database has the statement's
// character set and no tables.
type databaseList struct {
	At savedPlace `json:"at"`

	// Visible holds LIKE patterns for the names that the account could see.
	Visible []string `json:"visible,omitempty"`

	// Untracked holds, in order, the databases that may exist although the
	// history has no entry for them. It only grows, so it is valid for every
	// reader after At.
	Untracked []string `json:"untracked,omitempty"`
}

// maxUntracked bounds a databaseList. A list that outgrows it proves nothing.
const maxUntracked = 50_000

// add records that a database may exist, and reports whether the list changed.
func (l *databaseList) add(name string) bool {
	if l == nil || len(l.Visible) == 0 {
		return false
	}
	i, found := slices.BinarySearch(l.Untracked, name)
	if found {
		return false
	}
	if l.Untracked = slices.Insert(l.Untracked, i, name); len(l.Untracked) > maxUntracked {
		l.Visible, l.Untracked = nil, nil
	}
	return true
}

// excludes reports whether the list rules out an untracked database at st.
func (l *databaseList) excludes(name string, st *binlog.Statement) bool {
	if l == nil {
		return false
	}
	at := l.At.position()
	before := event.Position{File: st.File, Offset: st.Start, ServerUUID: st.ServerUUID}
	later := before.Reached(&at) || !st.GTID.IsZero() && !at.GTIDs.IsEmpty() && !at.GTIDs.Contains(st.GTID)
	_, listed := slices.BinarySearch(l.Untracked, name)
	return later && !listed && slices.ContainsFunc(l.Visible, func(pattern string) bool {
		return tablefilter.One(name, "").Within(tablefilter.LikeSchema(pattern))
	})
}

// listDatabases adds the database list to a history that has none. h.opening is held.
func (h *History) listDatabases(op Opening) error {
	h.mu.Lock()
	listed := h.defs.databases != nil
	h.mu.Unlock()
	if listed || op.Databases == nil {
		return nil
	}
	names, visible, at, err := op.Databases()
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.defs.databases = &databaseList{At: saved(&at), Visible: visible}
	for _, name := range names {
		if n := h.defs.srv.Fold(tablename.Name{Schema: name}); h.defs.base[n] == nil {
			h.defs.databases.add(n.Schema)
		}
	}
	h.saver.changed()
	return nil
}

// beforeStatement is the ddl.Tables that a statement is applied to: the view,
// plus the databases that are known not to exist and a table that was looked up.
// h.mu is held.
type beforeStatement struct {
	*View
	st       *binlog.Statement
	original original
}

func (b beforeStatement) Lookup(n tablename.Name) (ddl.State, *ddl.Table) {
	if b.original.def != nil && n == b.original.name {
		return ddl.Known, b.original.def
	}
	state, t := b.View.Lookup(n)
	if state != ddl.Unknown || n.Table != "" || b.behind || !b.follows(n.Schema) || b.at(n) != nil {
		return state, t
	}
	// Known tables reveal a database that was created with sql_log_bin=0.
	if b.h.defs.databases.excludes(n.Schema, b.st) && len(b.Names(n.Schema)) == 0 {
		return ddl.Absent, nil
	}
	return state, t
}
