package engine_test

import (
	"bytes"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/engine/internal/simulated"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/server"
)

// action is something that an application, an operator or a fault does. It does
// nothing where it makes no sense, so that any step can be removed from a schedule.
type action struct {
	weight int
	apply  func(w *world, arg int)
}

var actions = map[string]action{
	"write":      {8, func(w *world, arg int) { w.commit(false, statements(simulated.Upsert, arg)...) }},
	"delete":     {2, func(w *world, arg int) { w.commit(false, statements(simulated.Delete, arg)...) }},
	"rekey":      {2, func(w *world, arg int) { w.commit(false, statements(simulated.Rekey, arg)...) }},
	"unreadable": {1, func(w *world, arg int) { w.commit(true, statements(simulated.Upsert, arg)...) }},
	"large":      {1, (*world).writeLarge},
	"alter":      {2, (*world).alter},

	"hang":     {2, (*world).hang},
	"errant":   {3, (*world).errant},
	"purge":    {1, (*world).purge},
	"restore":  {1, (*world).restore},
	"failover": {2, (*world).failover},
	"broker":   {2, (*world).changeBroker},
	"grow":     {1, (*world).grow},

	"wait":     {2, func(_ *world, arg int) { time.Sleep(time.Duration(arg*arg) * 15 * time.Millisecond) }},
	"linger":   {1, func(w *world, _ int) { w.boot(); time.Sleep(stuckAfter) }},
	"check":    {2, func(w *world, _ int) { w.check() }},
	"crash":    {4, func(w *world, arg int) { w.store.CrashAfter(1 + arg) }},
	"kill":     {1, func(w *world, _ int) { w.kill(w.owner()) }},
	"takeover": {2, (*world).takeover},
	"corrupt":  {1, (*world).corrupt},
	"wipe":     {1, (*world).wipe},

	"tables":  {3, (*world).changeTables},
	"mask":    {2, (*world).toggleMask},
	"sink":    {3, (*world).addOrRemoveSink},
	"standby": {2, (*world).reloadStandby},

	"pause":    {3, (*world).togglePause},
	"rewind":   {1, (*world).rewind},
	"snapshot": {2, (*world).snapshot},
	"export":   {1, (*world).exportAndImport},
	"recover":  {2, (*world).recover},
	"client":   {2, (*world).runClient},
}

func actionNames() []string { return slices.Sorted(maps.Keys(actions)) }

// statements returns a transaction of up to four rows. Key 0 stays, so that no table becomes empty.
func statements(op simulated.Op, arg int) (list []simulated.Statement) {
	for i := range 1 + arg%4 {
		id := simulated.RowID{Table: allTables[(arg+i*i)%3], Key: int64(arg+i) % 3}
		if op != simulated.Upsert {
			id.Key = max(id.Key, 1)
			if i == 0 { // at least one row exists
				list = append(list, simulated.Statement{RowID: id})
			}
		}
		list = append(list, simulated.Statement{Op: op, RowID: id})
	}
	return list
}

func (w *world) writeLarge(arg int) {
	list := statements(simulated.Upsert, arg)
	list[arg%4/2].Large = true
	w.commit(false, list...)
}

func (w *world) alter(arg int) {
	w.commit(false, simulated.Statement{Op: simulated.Alter, Table: allTables[arg%3]})
}

// hang logs a transaction that commits with the next one, unless a failover comes first.
func (w *world) hang(arg int) {
	w.boot()
	w.uncommitted = append(w.uncommitted, statements(simulated.Upsert, arg))
	w.db.HoldCommit(true)
}

// endHang commits the transactions that hang if a replica has received them, and otherwise loses them.
func (w *world) endHang(received bool) {
	waiting := w.uncommitted
	if len(waiting) == 0 {
		return
	}
	w.uncommitted = nil
	w.db.HoldCommit(false)
	if received {
		for _, list := range waiting {
			w.commit(false, list...)
		}
	}
}

func (w *world) commit(unreadable bool, list ...simulated.Statement) {
	w.endHang(true)
	w.acknowledgeDrift()
	var subscribed []*consumer
	for _, c := range w.consumers {
		if w.hasCursor(c) || c.has(wiped) {
			subscribed = append(subscribed, c)
		}
	}
	for _, change := range w.db.Commit(unreadable, list...) {
		for _, c := range w.sinks() {
			if change.Op == simulated.Delete { // a snapshot may come too late for it
				delete(c.snapshots.awaited, change.RowID)
			}
		}
		for _, c := range subscribed {
			if !unreadable && slices.Contains(w.tables, change.Table) {
				c.missing[change.Version] = change
			}
		}
	}
}

// purge deletes the binlog that the running sinks have finished with.
func (w *world) purge(int) {
	w.db.Rotate()
	w.check()
	w.db.Purge()
	w.losePositions(purged)
}

// restore takes every position away. Each subscription must stop, or apply on_lost_position.
func (w *world) restore(int) {
	w.check()
	w.db.Restore()
	w.losePositions(restored)
}

// errant excuses no stop. So it waits while a cursor is to be moved, whose new GTIDs would count as published.
func (w *world) errant(int) {
	if !slices.ContainsFunc(w.consumers, func(c *consumer) bool { return c.has(purged | restored | corrupted | wiped) }) {
		w.db.Errant()
	}
}

func (w *world) failover(arg int) {
	w.endHang(arg%3 == 0)
	if arg < 8 {
		w.db.Failover(arg%2 == 0)
	} else {
		w.db.FailBack(arg%2 == 0, w.savedPositions())
	}
	for _, c := range w.consumers {
		w.changeServer(c)
	}
}

func (w *world) savedPositions() (positions []event.Position) {
	store := w.store.Open(nil, false)
	for _, c := range w.consumers {
		if record, err := store.Load(w.t.Context(), c.id); err == nil {
			positions = append(positions, record.Cursor.Position)
		}
	}
	return positions
}

func (w *world) takeover(int) {
	w.stop(w.owner())
	w.boot()
}

func (w *world) changeBroker(arg int) {
	c, condition := w.sink(arg), simulated.Up
	if c.broker.Condition() == simulated.Up {
		condition = []simulated.Condition{simulated.Silent, simulated.Down}[arg/6]
		c.incidents |= interrupted
	}
	c.broker.Set(condition)
}

func (w *world) grow(arg int) {
	c := w.sink(arg)
	w.must(c.broker.Grow(c.name))
}

func (w *world) corrupt(arg int) {
	w.boot()
	w.stopAll()
	if c := w.consumers[arg%len(w.consumers)]; w.store.Corrupt(c.id) {
		c.incidents |= corrupted
		log := state.NewSnapshotLog(w.store.Open(nil, false), destination)
		w.must(log.Load(w.t.Context()))
		w.chunks.loseCursor(c.id, log)
		clear(c.snapshots.awaited)
	}
}

// wipe deletes the whole state, provided that the brokers' markers can reveal that.
func (w *world) wipe(int) {
	w.settle()
	w.stopAll()
	if slices.ContainsFunc(w.sinks(), func(c *consumer) bool { return (c.configured || w.hasCursor(c)) && !c.broker.Marked() }) {
		return
	}
	w.observe()
	w.chunks.discard()
	w.replaceStore()
	for _, c := range w.sinks() {
		c.paused = false
		clear(c.snapshots.awaited)
	}
	clear(w.client().missing) // without its cursor, it is a new client
	for _, c := range w.consumers {
		c.moveBack()
		if c.broker != nil && c.broker.Marked() {
			c.incidents |= wiped
		}
	}
}

func (w *world) changeTables(arg int) {
	tables := tableSets[arg%len(tableSets)]
	if !slices.Equal(tables, w.tables) {
		w.expose(tablesChanged)
		w.tablesSince = w.newest()
	}
	w.allowAddedTables(tables)
	w.tables = tables
	w.reload()
	for _, c := range w.consumers {
		maps.DeleteFunc(c.missing, func(_ int64, m simulated.Change) bool { return !slices.Contains(tables, m.Table) })
		c.snapshots.forget(func(row simulated.RowID) bool { return !slices.Contains(tables, row.Table) })
	}
}

func (w *world) toggleMask(arg int) {
	c := w.sink(arg)
	c.masked, c.protected = !c.masked, false
	c.incidents |= outputChanged
	w.reload()
	w.observe()
	// A destination that has failed saves no settings for its next owner.
	c.protected = c.masked && (!w.cluster || w.owner().status().Phase == "running")
}

func (w *world) addOrRemoveSink(arg int) {
	c := w.sink(arg)
	if c.configured = !c.configured; !slices.ContainsFunc(w.sinks(), func(c *consumer) bool { return c.configured }) {
		c.configured = true
	}
	c.incidents |= absent
	w.reload()
}

// reloadStandby gives the standby settings that the destination has never run with.
func (w *world) reloadStandby(int) {
	w.boot()
	if n := w.standby(); n != nil {
		w.tombstones = !w.tombstones
		w.standbyEdited, w.tombstonesVary = true, true
		w.expose(outputChanged)
		w.writeConfig()
		_, _ = n.engine.Reload(w.t.Context(), admin.ReloadRequest{Force: true})
	}
}

func (w *world) togglePause(arg int) {
	c := w.sink(arg)
	if !c.configured {
		return
	}
	c.paused = !c.paused
	c.incidents |= absent
	if arg < 9 && w.control(func(e *engine.Engine) error {
		if c.paused {
			return e.Pause(w.t.Context(), destination, c.name)
		}
		return e.Resume(w.t.Context(), destination, c.name)
	}) == nil {
		return
	}
	w.stopAll()
	w.must(w.command(func(o *operator.Operator, d *config.Destination) error {
		_, err := o.SetPaused(w.t.Context(), d, c.name, c.paused)
		return err
	}))
}

func (w *world) rewind(arg int) {
	c := w.sink(arg)
	w.boot()
	crashes := w.crashes
	w.chunks.interrupt(c.id)
	err := w.control(func(e *engine.Engine) error { // it is refused if there is nothing to repeat
		_, err := e.Rewind(w.t.Context(), destination, c.name, admin.RewindRequest{At: "earliest"})
		return err
	})
	if err == nil || w.crashes > crashes {
		c.mayRepeat = w.newest()
		c.moveBack()
		w.chunks.interrupt(c.id)
	}
}

func (w *world) snapshot(arg int) {
	var request admin.SnapshotOrder
	recipients := w.sinks()
	if arg < 6 {
		request.Sinks, recipients = []string{w.sink(arg).name}, []*consumer{w.sink(arg)}
	}
	w.boot()
	w.observe()
	started := slices.DeleteFunc(slices.Clone(recipients), func(c *consumer) bool { return !w.hasCursor(c) || c.has(corrupted) })
	if w.control(func(e *engine.Engine) error {
		for _, c := range recipients {
			c.snapshots.allow(allTables) // a process may save the request and then die
		}
		_, err := e.StartSnapshot(w.t.Context(), destination, request)
		return err
	}) == nil {
		for _, c := range started {
			c.snapshots.expect(w.db.Rows(w.tables), c.seen)
		}
	}
}

// exportAndImport moves the state to a new store. In a cluster, the standby keeps
// its settings and takes over.
func (w *world) exportAndImport(int) {
	w.boot()
	w.stopAll()
	var export bytes.Buffer
	if w.command(func(o *operator.Operator, _ *config.Destination) error {
		return o.ExportCursors(w.t.Context(), "", &export)
	}) != nil {
		return // it refuses corrupt cursors and rewinds
	}
	path := filepath.Join(w.dir, "export.json")
	w.must(os.WriteFile(path, export.Bytes(), 0o600))
	w.replaceStore()
	w.must(w.command(func(o *operator.Operator, _ *config.Destination) error {
		return o.ImportCursors(w.t.Context(), "", path)
	}))
}

// recover applies one of the choices of each stop.
func (w *world) recover(arg int) {
	w.settle()
	call := func(request admin.RecoverRequest) (result admin.RecoverResult, err error) {
		if arg%2 == 0 {
			n := w.owner()
			result, err = n.engine.Recover(w.t.Context(), destination, request)
			w.boot() // notices a crash
			return result, err
		}
		w.stopAll()
		err = w.command(func(o *operator.Operator, d *config.Destination) (err error) {
			result, _, err = o.Recover(w.t.Context(), d, request)
			return err
		})
		return result, err
	}
	listed, err := call(admin.RecoverRequest{})
	w.log.Info("STOPS", "count", len(listed.Stops), "error", err)
	for _, stop := range listed.Stops {
		// A retry cannot end any of these stops.
		choice := stop.Choices[min(1+arg/4, len(stop.Choices)-1)]
		w.log.Info("CHOICE", "sink", stop.Sink, "code", stop.Code, "choice", choice.Name, "effects", choice.Effects)
		w.observe()
		w.db.ReplicateErrant() // the GTIDs of a moved cursor count as published
		w.allowSnapshotRows(choice)
		crashes, done := w.crashes, func() {}
		if movesBack(choice) {
			done = w.db.MoveBack()
		}
		_, err := call(admin.RecoverRequest{Choice: choice.Name, Stops: []string{stop.ID}})
		done()
		w.log.Info("APPLIED", "error", err)
		for _, effect := range choice.Effects {
			if err == nil || w.crashes > crashes { // a crash may leave it partly applied
				w.accept(stop, choice, effect)
			}
			if w.crashes > crashes {
				w.allowFirstSnapshotAgain(w.named(effect.Sink))
			}
			if err == nil {
				w.recovered(w.named(effect.Sink), stop, choice)
			}
		}
	}
}

// runClient connects an embedded subscriber until no more events come.
func (w *world) runClient(int) {
	c, n := w.client(), w.owner()
	ctx, cancel := context.WithTimeout(n.process.Context, time.Minute)
	defer cancel()
	client := n.engine.Server().Client(c.id)
	if c.failure = n.engine.WaitReady(ctx, destination); c.failure == nil {
		c.failure = client.Subscribe(ctx, "")
	}
	for c.failure == nil {
		var batch *server.Batch
		if batch, c.failure = client.GetWithoutAck(ctx, server.Size{Events: 3}, server.WaitAtMost(10*time.Second)); c.failure != nil || batch.ID == server.NoBatch {
			break
		}
		for _, e := range batch.Events {
			if e.Txn.Snapshot == nil {
				for _, version := range w.db.Versions(e) {
					c.receive(version)
				}
			}
		}
		c.failure = client.Ack(ctx, batch.ID, nil)
	}
	_ = client.Disconnect(ctx) // a restart may have done it
}
