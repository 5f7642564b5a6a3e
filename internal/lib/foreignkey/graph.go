package foreignkey

import (
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Graph is a set of foreign keys. It is immutable.
type Graph struct {
	All               []*Key // by child
	ByChild, ByParent map[tablename.Name][]*Key
}

// NewGraph takes over keys.
func NewGraph(keys []*Key) *Graph {
	slices.SortStableFunc(keys, func(a, b *Key) int {
		return tablename.Compare(a.Child, b.Child)
	})
	g := &Graph{All: keys, ByChild: map[tablename.Name][]*Key{}, ByParent: map[tablename.Name][]*Key{}}
	for _, k := range keys {
		g.ByChild[k.Child] = append(g.ByChild[k.Child], k)
		g.ByParent[k.Parent] = append(g.ByParent[k.Parent], k)
	}
	return g
}

// Size estimates the memory of g, without the keys, which graphs share.
func (g *Graph) Size() int { return 160 * len(g.All) }

// Linked returns the columns that a key refers to, and all that foreign keys give the same values.
func (g *Graph) Linked(key *Key) (all []Column) {
	seen := map[Column]bool{}
	add := func(c Column) {
		if !seen[c] {
			seen[c], all = true, append(all, c)
		}
	}
	for _, name := range key.ParentColumns {
		add(Column{key.Parent, name})
	}
	for i := 0; i < len(all); i++ {
		for _, k := range slices.Concat(g.ByParent[all[i].Table], g.ByChild[all[i].Table]) {
			for n := range k.Columns {
				if parent, child := (Column{k.Parent, k.ParentColumns[n]}), (Column{k.Child, k.Columns[n]}); all[i] == parent || all[i] == child {
					add(parent)
					add(child)
				}
			}
		}
	}
	return all
}

// Subtree returns a table, and then all that refer to it through any number of levels.
func (g *Graph) Subtree(root tablename.Name) []tablename.Name {
	return g.Subtrees([]tablename.Name{root})
}

// Subtrees is Subtree for several tables. It returns each table once.
func (g *Graph) Subtrees(roots []tablename.Name) (tables []tablename.Name) {
	seen := map[tablename.Name]bool{}
	add := func(t tablename.Name) {
		if !seen[t] {
			seen[t], tables = true, append(tables, t)
		}
	}
	for _, root := range roots {
		add(root)
	}
	for i := 0; i < len(tables); i++ {
		for _, k := range g.ByParent[tables[i]] {
			add(k.Child)
		}
	}
	return tables
}

// Effect is what foreign keys may do to one table.
type Effect struct {
	Table   tablename.Name
	Columns []string // those that ON UPDATE CASCADE gives new values
}

// edit is a delete from a table, or with a column an update of it.
type edit struct {
	table  tablename.Name
	column string
}

// Effects returns what an update of a column affects, or for "" a delete, through any number of levels.
func (g *Graph) Effects(parent tablename.Name, column string) (all []Effect) {
	first := edit{parent, column}
	seen, positions := map[edit]bool{first: true}, map[tablename.Name]int{}
	for todo := []edit{first}; len(todo) > 0; todo = todo[1:] {
		for _, key := range g.ByParent[todo[0].table] {
			for _, next := range key.consequences(todo[0].column) {
				if _, listed := positions[next.table]; !listed {
					positions[next.table] = len(all)
					all = append(all, Effect{Table: next.table})
				}
				effect := &all[positions[next.table]]
				if column != "" && key.OnUpdate == Cascade {
					effect.Columns = lists.AppendNew(effect.Columns, next.column)
				}
				if !seen[next] {
					seen[next], todo = true, append(todo, next)
				}
			}
		}
	}
	return all
}

// consequences returns the edits of a child after a delete or an update of its parent.
func (k *Key) consequences(column string) (all []edit) {
	action, i := k.OnDelete, slices.Index(k.ParentColumns, column)
	if column != "" {
		action = k.OnUpdate
	}
	switch {
	case action == "" || column != "" && i < 0:
	case action == SetNull:
		for _, c := range k.Columns {
			all = append(all, edit{k.Child, c})
		}
	case column == "":
		all = []edit{{table: k.Child}}
	default:
		all = []edit{{k.Child, k.Columns[i]}}
	}
	return all
}
