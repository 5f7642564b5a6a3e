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
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/operator"
	"github.com/binlogmq/binlogmq/internal/testenv/simulated"
	"github.com/binlogmq/binlogmq/server"
)

// action is something that an application, an operator or a fault does. It does
// nothing where it makes no sense, so that any step can be removed from a schedule.
type action struct {
	weight int
	apply  func(w *world, arg int)
}

var actions = map[string]action{
	"write":      {8, func(w *world, arg int) { w.write(arg, false, false) }},
	"large":      {1, func(w *world, arg int) { w.write(arg, true, false) }},
	"unreadable": {1, func(w *world, arg int) { w.write(arg, false, true) }},
	"purge":      {1, (*world).purge},
	"restore":    {1, (*world).restore},
	"failover":   {2, (*world).failover},
	"broker":     {2, (*world).changeBroker},

	"wait":     {2, func(_ *world, arg int) { time.Sleep(time.Duration(arg*arg) * 15 * time.Millisecond) }},
	"check":    {2, func(w *world, _ int) { w.check() }},
	"crash":    {4, func(w *world, arg int) { w.store.CrashAfter(1 + arg) }},
	"kill":     {1, func(w *world, _ int) { w.owner().kill() }},
	"takeover": {2, func(w *world, _ int) { w.owner().stop(); w.boot() }},
	"corrupt":  {1, (*world).corrupt},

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

func (w *world) write(arg int, large, unreadable bool) {
	w.boot()
	t := simulated.Transaction{Unreadable: unreadable}
	for i := range 1 + arg%4 {
		t.Rows = append(t.Rows, simulated.Row{Table: allTables[(arg+i*i)%3], Key: int64(arg+i) % 3, Large: large && i == arg%4/2})
	}
	var subscribed []*consumer
	for _, c := range w.consumers {
		if w.hasCursor(c) {
			subscribed = append(subscribed, c)
		}
	}
	rows := w.db.Commit(t)
	for _, c := range w.consumers {
		c.newest, c.poisoned = rows[len(rows)-1].Version, c.poisoned || large || unreadable
	}
	for _, c := range subscribed {
		for _, row := range rows {
			if !unreadable && slices.Contains(w.tables, row.Table) && slices.Contains(c.captured, row.Table) && !(c.lost && w.onLost == "snapshot") {
				c.missing[row.Version] = change{row, large, rows[0].Version}
			}
		}
	}
}

// purge deletes the binlog that the running sinks have finished with.
func (w *world) purge(int) {
	w.db.Rotate()
	w.check()
	w.db.Purge()
	for _, c := range w.consumers {
		if !c.current {
			c.lost, c.relocated = true, true
			clear(c.missing)
		}
	}
}

func (w *world) failover(arg int) {
	// Without GTIDs, a cursor at the start of the binlog cannot be found on another server.
	if w.gtids || !w.has("purge", "corrupt", "rewind", "restore") {
		w.db.Failover(arg%2 == 0)
	}
}

// restore takes every position away. Each subscription must stop, or apply on_lost_position.
func (w *world) restore(int) {
	w.check()
	w.db.Restore()
	for _, c := range w.consumers {
		c.lost, c.relocated = true, true
		clear(c.missing)
	}
}

func (w *world) changeBroker(arg int) {
	c, condition := w.sink(arg), simulated.Up
	if c.broker.Condition() == simulated.Up {
		c.interrupted, condition = true, []simulated.Condition{simulated.Silent, simulated.Down}[arg/6]
	}
	c.broker.Set(condition)
}

func (w *world) corrupt(arg int) {
	w.boot()
	w.stopAll()
	if c := w.consumers[arg%len(w.consumers)]; w.store.Corrupt(c.id) {
		c.corrupt, c.snapshots = true, nil
		time.Sleep(30 * 24 * time.Hour) // a new state takes its sequences from the clock
	}
}

func (w *world) changeTables(arg int) {
	w.tables = tableSets[arg%len(tableSets)]
	for _, c := range w.consumers {
		// A sink that must first replay switches to added tables later.
		c.captured = slices.DeleteFunc(slices.Clone(w.tables), func(table string) bool {
			return !slices.Contains(c.captured, table) && w.has("crash", "kill", "broker", "pause", "sink", "takeover", "corrupt", "export", "failover", "rewind")
		})
		maps.DeleteFunc(c.missing, func(_ int64, m change) bool { return !slices.Contains(w.tables, m.Table) })
		maps.DeleteFunc(c.snapshots, func(table string, _ int) bool { return !slices.Contains(w.tables, table) })
	}
	w.reload()
}

func (w *world) toggleMask(arg int) {
	c := w.sink(arg)
	c.masked, c.protected = !c.masked, false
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
	w.reload()
}

// reloadStandby gives the standby settings that the destination has never run with.
func (w *world) reloadStandby(int) {
	w.boot()
	if n := w.standby(); n != nil {
		w.tombstones = !w.tombstones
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
	c.mayRepeat = c.newest
	_ = w.control(func(e *engine.Engine) error { // it is refused if there is nothing to repeat
		_, err := e.Rewind(w.t.Context(), destination, c.name, admin.RewindRequest{At: "earliest"})
		return err
	})
}

func (w *world) snapshot(arg int) {
	var request admin.SnapshotOrder
	recipients := w.sinks()
	if arg < 6 {
		request.Sinks, recipients = []string{w.sink(arg).name}, []*consumer{w.sink(arg)}
	}
	w.boot()
	w.observe()
	recipients = slices.DeleteFunc(slices.Clone(recipients), func(c *consumer) bool { return !w.hasCursor(c) || c.corrupt })
	seen := map[*consumer]int{}
	for _, c := range recipients {
		seen[c] = c.seen
	}
	if w.control(func(e *engine.Engine) error {
		_, err := e.StartSnapshot(w.t.Context(), destination, request)
		return err
	}) == nil {
		for _, c := range recipients {
			c.expectSnapshot(w.tables, seen[c])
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
	w.store = simulated.NewStore()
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
			return n.engine.Recover(w.t.Context(), destination, request)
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
		// Prefer the choice after retry, which the error recommends.
		choice := stop.Choices[min(1+arg/4, len(stop.Choices)-1)]
		w.log.Info("CHOICE", "sink", stop.Sink, "code", stop.Code, "choice", choice.Name, "effects", choice.Effects)
		w.observe()
		for _, effect := range choice.Effects {
			w.consumers[slices.IndexFunc(w.consumers, func(c *consumer) bool { return c.name == effect.Sink })].accept(choice.Name, effect, w.has("tables"))
		}
		if _, err := call(admin.RecoverRequest{Choice: choice.Name, Stops: []string{stop.ID}}); err != nil {
			w.log.Info("REFUSED", "error", err)
		} else if choice.Name == "snapshot" {
			for _, effect := range choice.Effects {
				if c := w.consumers[slices.IndexFunc(w.consumers, func(c *consumer) bool { return c.name == effect.Sink })]; c != w.client() {
					c.expectSnapshot(w.tables, c.seen)
				}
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
			if e.Kind == event.Rows && e.Txn.Snapshot == nil {
				delete(c.missing, simulated.Version(e))
			}
		}
		c.failure = client.Ack(ctx, batch.ID, nil)
	}
	_ = client.Disconnect(ctx) // a restart may have done it
}
