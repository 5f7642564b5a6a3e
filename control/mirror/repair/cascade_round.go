package repair

import (
	"context"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/index"
	"github.com/binlogmq/binlogmq/control/mirror/parentkeys"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// cascadeRound follows a batch of parent keys through all levels of children. Wherever an index
// could miss a row, it asks for full comparisons from that table down. After an error it can resume.
type cascadeRound struct {
	worker      *cascadeWorker
	batch       *parentkeys.Batch
	children    map[tablename.Name]*verify.Child
	givenUp     map[tablename.Name]bool
	unknownDone map[*foreignkey.Key]bool // the messages that do not show their parent have been compared
	blocked     []tablename.Name         // the locked tables and their descendants
	searched    map[tablename.Ref]bool   // see verify.MovedRows
}

func newCascadeRound(w *cascadeWorker, b *parentkeys.Batch) *cascadeRound {
	return &cascadeRound{worker: w, batch: b, givenUp: map[tablename.Name]bool{}, unknownDone: map[*foreignkey.Key]bool{}, searched: map[tablename.Ref]bool{}}
}

// giveUp asks for full comparisons of a table and its descendants, unless reason is nil.
func (r *cascadeRound) giveUp(root tablename.Name, reason error) {
	if reason == nil || r.givenUp[root] {
		return
	}
	r.givenUp[root] = true
	for _, table := range r.batch.Graph.Subtree(root) {
		if r.requireScan(table) {
			r.worker.indexes.explain(table, reason)
		}
	}
}

// requireScan reports whether a cascade concerns the table.
func (r *cascadeRound) requireScan(table tablename.Name) bool {
	return r.worker.keys.RequireScan(r.worker.sink, table)
}

// run repairs one family of tables after another, and clears the drift of each at once.
func (r *cascadeRound) run(ctx context.Context) error {
	if r.worker.kind == parentkeys.MovedRows {
		return r.publishMovedRows(ctx)
	}
	r.blocked = nil
	for _, family := range r.batch.Families() {
		blocked := len(r.blocked)
		if err := r.repairFamily(ctx, family); err != nil {
			return err
		}
		if len(r.blocked) == blocked {
			r.worker.keys.Release(r.worker.sink, r.batch, family)
		}
	}
	return nil
}

func (r *cascadeRound) repairFamily(ctx context.Context, family []tablename.Name) error {
	r.children = map[tablename.Name]*verify.Child{}
	for t := r.batch.Next(family); t != nil; t = r.batch.Next(family) {
		err := r.do(ctx, t)
		if errors.Is(err, index.ErrUnusable) || errors.Is(err, verify.ErrOutdated) {
			err = r.do(ctx, t) // with a new index
		}
		if IsLocked(err) {
			r.worker.noteLock(t.Key.Child)
			locked := r.batch.Graph.Subtree(t.Key.Child)
			r.blocked = append(r.blocked, locked...)
			family = slices.DeleteFunc(slices.Clone(family), func(table tablename.Name) bool { return slices.Contains(locked, table) })
			continue
		}
		if err != nil && !needsScan(err) {
			return err
		}
		r.giveUp(t.Key.Child, err)
		r.batch.Done(t)
		killpoint.Hit("cascade.task")
	}
	return nil
}

// child returns a table whose topic has all that was logged before the round's cascades.
func (r *cascadeRound) child(ctx context.Context, name tablename.Name) (*verify.Child, error) {
	if child := r.children[name]; child != nil {
		return child, nil
	}
	child, err := r.worker.verifier.OpenChild(ctx, r.batch.Graph, name)
	if err == nil {
		err = child.AwaitSink(ctx)
	}
	if err == nil {
		r.children[name] = child
	}
	return child, err
}

func (r *cascadeRound) do(ctx context.Context, t *parentkeys.Task) (err error) {
	if r.worker.locked[t.Key.Child] {
		return errCascadesLocked
	}
	l := &lookup{Task: t, round: r}
	if l.child, err = r.child(ctx, t.Key.Child); err != nil {
		return err
	}
	if t.Fate == parentkeys.Arrived && !l.child.IsRekeyedBy(t.Key) {
		r.batch.Postpone(t)
		return nil
	}
	if l.search, err = l.child.NewSearch(ctx, &verify.Parents{Key: t.Key, Types: t.Types, Values: t.Values}); err != nil {
		return err
	}
	if l.index, err = r.worker.indexes.get(ctx, t.Key.Child, l.child, l.search); err != nil {
		return err
	}
	if err := l.noteUnreachable(ctx); err != nil {
		return err
	}
	if t.Fate.IsNew() {
		err = l.repairNewChildren(ctx)
	} else {
		err = l.repairOldChildren(ctx)
	}
	l.coverRowsWithoutMessages()
	return err
}
