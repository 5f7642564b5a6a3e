package repair

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// simVerifier implements observer and comparer. It uses the real policy.
type simVerifier struct {
	world   *world
	options verify.Options

	table   *simTable
	result  verify.Result
	seen    []*damage
	charged int64
}

func (w *world) dial(_ *job, o verify.Options) *connection {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.connections++
	v := &simVerifier{world: w, options: o}
	return &connection{v, v}
}

func (v *simVerifier) Close() {
	v.world.mu.Lock()
	defer v.world.mu.Unlock()
	v.world.connections--
}

func (*simVerifier) InFirstEpoch() bool { return true }

func (v *simVerifier) TopicSettings(context.Context, tablename.Ref) (string, error) {
	return "compact", v.world.ask(func() {})
}

func (v *simVerifier) List(context.Context) (tables []drift.ListedTable, err error) {
	err = v.world.ask(func() {
		for _, t := range v.world.tables {
			if !t.hidden {
				tables = append(tables, drift.ListedTable{SinkTable: t.SinkTable, Topic: t.Table})
			}
		}
	})
	return tables, err
}

func (v *simVerifier) InspectTopics(ctx context.Context, topics []string) (map[string]ownership.TopicState, error) {
	if err := retry.Sleep(ctx, locked(v.world, func() time.Duration { return v.world.brokerLatency })); err != nil {
		return nil, err
	}
	states := map[string]ownership.TopicState{}
	return states, v.world.ask(func() {
		for _, topic := range topics {
			t := v.world.table(topic)
			states[topic] = ownership.TopicState{Exists: true, Start: t.start, Ends: []int64{t.end}}
		}
	})
}

func (v *simVerifier) Comparable(ctx context.Context, selected func(tablename.Ref) bool) (names []tablename.Ref, err error) {
	tables, err := v.List(ctx)
	for _, t := range tables {
		if selected(t.Ref()) {
			names = append(names, t.Ref())
		}
	}
	return names, err
}

func (v *simVerifier) CompareTables(ctx context.Context, selected func(tablename.Ref) bool, report func(*verify.Result)) error {
	names, err := v.Comparable(ctx, selected)
	if len(names) == 0 {
		return err
	}
	v.table = v.world.table(names[0].Table)
	v.result = verify.Result{}
	if err := v.world.ask(func() { v.table.scans = append(v.table.scans, time.Now()) }); err != nil {
		return err
	}
	return v.compare(ctx, report)
}

// ProveSmall counts as a scan of the tables that it proves.
func (v *simVerifier) ProveSmall(ctx context.Context, selected func(tablename.Ref) bool) (proven []*verify.Result, _ error) {
	if err := locked(v.world, v.world.admitSession); err != nil {
		return nil, err
	}
	scanned := v.options.Drift.Now()
	err := v.world.ask(func() {
		for _, v.table = range v.world.tables {
			t := v.table
			differs := slices.ContainsFunc(t.damages, func(d *damage) bool { return d.stale+d.extra > 0 })
			if selected(t.name()) && t.work <= time.Second && !differs && v.readError() == nil {
				t.scans = append(t.scans, time.Now())
				proven = append(proven, &verify.Result{Name: t.name(), Table: t.Name(), Topic: t.Table, Scanned: scanned})
			}
		}
	})
	return proven, cmp.Or(err, retry.Sleep(ctx, time.Second))
}

// PublishNewColumns takes as long as a scan, and repairs the stale rows from before it began.
func (v *simVerifier) PublishNewColumns(ctx context.Context, selected func(tablename.Ref) bool, send verify.Send, report func(*verify.Result)) error {
	names, err := v.Comparable(ctx, selected)
	if len(names) == 0 {
		return err
	}
	v.table = v.world.table(names[0].Table)
	v.result = verify.Result{Name: v.table.name(), Plan: verify.Repairs{Rows: 1}}
	v.seen = locked(v.world, func() []*damage { return slices.Clone(v.table.damages) })
	v.charged = 0
	if err := send(&verify.Request{Table: v.table.SinkTable, Keys: make([][]byte, 1)}); err != nil {
		return err
	}
	if err := v.work(ctx, locked(v.world, func() time.Duration { return v.table.work })); err != nil {
		return err
	}
	report(new(v.result))
	return v.Repair(ctx, send)
}

// Confirm looks only at the published rows if the real one would. It then misses all newer damage.
func (v *simVerifier) Confirm(ctx context.Context, report func(*verify.Result)) error {
	r := &v.result
	if r.Extra > 0 || v.options.Drift.Of(v.table.SinkTable, r.Topic).HasNewsAfter(r.Scanned) {
		return v.compare(ctx, report)
	}
	*r = verify.Result{Name: r.Name, Table: r.Table, Topic: r.Topic, Scanned: r.Scanned, Repaired: r.Repaired}
	report(r)
	return cmp.Or(ctx.Err(), locked(v.world, v.readError))
}

// compare sees only the damage from before it began.
func (v *simVerifier) compare(ctx context.Context, report func(*verify.Result)) error {
	t := v.table
	var stale, extra int64
	var work time.Duration
	err := v.world.ask(func() {
		v.result = verify.Result{Name: t.name(), Table: t.Name(), Topic: t.Table, Scanned: v.options.Drift.Now(), Repaired: v.result.Repaired}
		v.seen = slices.Clone(t.damages)
		work = t.work
		for _, d := range v.seen {
			stale += d.stale
			extra += d.extra
		}
	})
	if err != nil {
		return err
	}
	if err := v.work(ctx, work); err != nil {
		return err
	}
	v.options.Progress(verify.Progress{})
	v.judge(stale, extra)
	report(&v.result)
	return ctx.Err()
}

func (v *simVerifier) work(ctx context.Context, left time.Duration) (err error) {
	if v.table.readers.Add(1) > 1 {
		v.world.t.Errorf("two scans work on %s", v.table.Table)
	}
	defer v.table.readers.Add(-1)
	for ; left > 0 && err == nil; left -= time.Minute {
		v.options.Progress(verify.Progress{Unit: "rows", Total: left.Milliseconds()})
		err = cmp.Or(retry.Sleep(ctx, min(left, time.Minute)), locked(v.world, v.readError))
	}
	return err
}

func (w *world) admitSession() error {
	if !w.sourceFull {
		return nil
	}
	w.refusals = append(w.refusals, time.Now())
	return errcode.SourceConnectionLimit.Errorf("too many connections")
}

func (v *simVerifier) readError() error {
	if err := v.world.admitSession(); err != nil {
		return err
	}
	switch {
	case v.table.locked:
		return mysql.NewError(mysql.ER_LOCK_WAIT_TIMEOUT, "locked")
	case v.table.hidden || v.table.broken || v.world.outage:
		return errors.New("cannot read the table")
	}
	return nil
}

func (v *simVerifier) judge(stale, extra int64) {
	r, known := &v.result, v.options.Drift.Of(v.table.SinkTable, "")
	r.Stale, r.Extra = stale, extra
	r.Plan.Rows = stale
	facts := policy.Table{Mirror: true, Tombstones: true, Approved: known.Approved(), ShownDeletes: known.Waiting(),
		AllowedDeletes: deleteLimit - known.RecentDeletes(v.options.Drift.Now())}
	if !facts.Approved {
		facts.WaitingDeletes = known.Waiting()
	}
	d := policy.Decide(facts, []policy.Counted{{Remove: true, Last: policy.Orphan, Keys: extra}})[0]
	if d.Action == policy.Ask && extra > 0 {
		r.Outcome = verify.Outcome{Action: d.Action, Obstacle: d.Obstacle, Keys: extra, DeletesWaiting: extra}
	} else if stale+extra > 0 {
		r.Outcome.Action = policy.Apply
		r.Plan.Deletes = extra
	}
	r.Outcome.Applicable = r.Plan.Rows + r.Plan.Deletes
	v.charged = 0
	if d.Charged {
		v.charged = extra
	}
}

func (v *simVerifier) Repair(_ context.Context, send verify.Send) error {
	plan := v.result.Plan
	v.options.Progress(verify.Progress{Unit: "keys"})
	defer v.options.Progress(verify.Progress{})
	if err := send(&verify.Request{Table: v.table.SinkTable, Keys: make([][]byte, plan.Rows), Deletes: make([][]byte, plan.Deletes), Charged: v.charged}); err != nil {
		return err
	}
	v.result.Repaired.Rows += plan.Rows
	v.result.Repaired.Deletes += plan.Deletes
	return v.world.ask(func() {
		for _, d := range v.seen {
			d.stale = 0
			if plan.Deletes > 0 {
				d.extra = 0
			}
		}
	})
}
