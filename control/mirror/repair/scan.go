package repair

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// scan is one full comparison of some tables of one topic, with its repairs, or else a batch.
type scan struct {
	*job
	schedule *schedule

	list     *tableList
	topics   []string // "" for a table that is not listed
	tables   map[drift.SinkTable]bool
	batch    bool      // it only proves small tables equal
	started  time.Time // see drift.Attempt
	readOnly bool      // likewise
}

// newScan includes the other tables of the topic that are due, so that it is read once.
func (s *schedule) newScan(ctx context.Context, table drift.SinkTable, started time.Time) *scan {
	topic := s.list.topicOf[table]
	sc := &scan{job: s.job, schedule: s, list: s.list, topics: []string{topic}, tables: map[drift.SinkTable]bool{table: true}, started: started}
	sc.readOnly = drift.Decide(s.Drifts.Of(table, topic), s.settings).ReadOnly
	for _, other := range s.list.byTopic[topic] {
		t := s.Drifts.Of(other, topic)
		if (s.isDue(t) || s.isFilledSoon(t)) && drift.Decide(t, s.settings).ReadOnly == sc.readOnly {
			sc.tables[other] = true
		}
	}
	if t := s.Drifts.Of(table, ""); t.Has(event.DriftDrop) && s.topicOf(t) != "" && !sc.readOnly {
		sc.addDropped(ctx, s.topicOf(t))
	}
	return sc
}

// isFilledSoon reports whether a new table has waited for half of the delay. Tenants that were
// created together then share a scan.
func (j *job) isFilledSoon(t *drift.Table) bool {
	d := drift.Decide(t, j.settings)
	isNew := d.Work == drift.Scan && t.NeedsFill(j.settings) && len(t.Records) == 0 && t.RetryAt.IsZero()
	return isNew && d.At.Before(j.Drifts.Now().Add(j.settings.Delay/2))
}

// addDropped adds the dropped tables of a topic that are due, or that the next probes would pick.
func (s *scan) addDropped(ctx context.Context, topic string) {
	for _, r := range s.Drifts.FindRecords(s.sink.Name, func(r *drift.Record) bool { return r.Cause == event.DriftDrop && !r.IsShared() }) {
		t := s.Drifts.Of(r.SinkTable, "")
		d := drift.Decide(t, s.settings)
		if s.schedule.topicOf(t) != topic || s.tables[r.SinkTable] || d.Work != drift.Scan || d.ReadOnly {
			continue
		}
		awaitsProbe := r.Since.After(s.schedule.probed) && s.Drifts.Now().Sub(r.Since) >= settleTime
		gone := awaitsProbe && s.schedule.isHopeless(ctx, &r)
		if gone || s.isDue(t) {
			s.tables[r.SinkTable] = true
			s.topics = append(s.topics, s.list.topicOf[r.SinkTable])
		}
	}
}

func (s *scan) includes(n tablename.Ref) bool { return s.tables[s.sinkTable(n)] }

func (s *scan) attempt(table drift.SinkTable, topic string, began time.Time) drift.Attempt {
	return drift.Attempt{Table: table, Topic: topic, Began: began, Started: s.started, ReadOnly: s.readOnly, Settings: s.settings}
}

func (s *scan) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(s.schedule.slot.pacer.network.Attach(ctx))
	defer cancel()
	pace, leave := s.schedule.slot.enter(ctx, s, cancel)
	defer leave()
	s.schedule.pace = pace
	var failed map[drift.SinkTable]error
	err := s.schedule.connect()
	if err == nil {
		s.observeTopic(ctx)
		stop := start(ctx, func(ctx context.Context) { s.guard(ctx, cancel) })
		failed, err = s.compare(ctx)
		stop()
	}
	if err == nil && len(failed) == 0 {
		s.unreachable.Succeeded()
		return
	}
	s.schedule.conn.close()
	if lacksConnection(err) || slices.ContainsFunc(slices.Collect(maps.Values(failed)), lacksConnection) {
		s.schedule.refused = time.Now()
	}
	if ctx.Err() != nil || s.isOutdated() || s.batch { // after a batch, each table's own scan finds the cause
		return
	}
	_ = s.schedule.worker.current().observeAccess(ctx) // a denial explains the failure better
	for table := range s.tables {
		if err := cmp.Or(err, failed[table]); err != nil {
			s.noteFailure(s.attempt(table, s.list.topicOf[table], s.Drifts.Now()), err)
		}
	}
}

// observeTopic comes first, because a proof rests on the topic as it is now. It removes
// the tables that cannot be compared after all.
func (s *scan) observeTopic(ctx context.Context) {
	_ = s.schedule.observeTopics(ctx, s.schedule.conn.observer, s.topics) // the comparison reports a broker that fails
	maps.DeleteFunc(s.tables, func(t drift.SinkTable, _ bool) bool { return s.Drifts.Of(t, "").PreventsWork() })
}

func (s *scan) guard(ctx context.Context, cancel func()) {
	s.repeat(ctx, func() {
		if s.isOutdated() {
			s.log.Info("comparison canceled, because its settings have changed", "topic", s.topics[0])
			cancel()
		}
	})
}

// isOutdated reports whether a reload has changed what the scan would find, or what it may do.
func (s *scan) isOutdated() bool {
	current := s.schedule.worker.current()
	if current.job == s.job {
		return false
	}
	reconfigured := func(t drift.SinkTable) bool { return s.Drifts.Of(t, "").IsReconfiguredSince(s.started) }
	list := current.tables.Load()
	return !s.comparesLike(current.job) || slices.ContainsFunc(s.topics, func(topic string) bool {
		siblings := s.list.byTopic[topic]
		// The keys of a table that has joined the topic would look like leftovers.
		regrouped := list != nil && !slices.Equal(list.byTopic[topic], siblings)
		return topic == "" || regrouped || slices.ContainsFunc(siblings, reconfigured)
	})
}

// awaitSink returns once the scan may publish. A reload restarts the sink, which must not cost
// a scan its work.
func (s *scan) awaitSink(ctx context.Context) error {
	for began := time.Now(); ; {
		ready := s.Host.Ready(s.sink.Name)
		_, d := s.Host.Settings()
		current := s.schedule.worker.current()
		caughtUp := current.destination == d && current.tables.Load() != nil
		switch {
		case s.isOutdated(), ctx.Err() != nil:
			return errNotReady
		case ready && caughtUp:
			return nil
		case time.Since(began) > sinkWait:
			return errNotReady
		}
		s.schedule.slot.pacer.idle()
		if err := s.sleep(ctx); err != nil {
			return err
		}
	}
}

// discountOutage watches the sink until stop is called. Waiting for a broker is no load on the
// source. Otherwise a restart of one minute would pause comparisons for nine more.
func (s *scan) discountOutage(ctx context.Context) (stop func()) {
	interrupted := false
	stopWatching := start(ctx, func(ctx context.Context) {
		for !interrupted && s.sleep(ctx) == nil {
			interrupted = !s.Host.Ready(s.sink.Name)
		}
	})
	return func() {
		stopWatching()
		if interrupted {
			s.schedule.slot.pacer.idle()
		}
	}
}

// publishNewColumns saves the comparison that would find every row of a table outdated.
func (s *scan) publishNewColumns(ctx context.Context) error {
	extended := map[drift.SinkTable]bool{}
	for table := range s.tables {
		if len(s.Drifts.Of(table, s.list.topicOf[table]).AddedColumns()) > 0 {
			extended[table] = true
		}
	}
	if s.readOnly || len(extended) == 0 {
		return nil
	}
	c := &convergence{job: s.job, comparer: s.schedule.conn.comparer, scan: s}
	defer c.logRepairs(ctx)
	selected := func(n tablename.Ref) bool { return extended[s.sinkTable(n)] }
	return c.comparer.PublishNewColumns(ctx, selected, func(r *verify.Request) error { return c.publish(ctx, r) }, c.collect)
}

// compare returns the errors of single tables, or one for all.
func (s *scan) compare(ctx context.Context) (failed map[drift.SinkTable]error, err error) {
	if len(s.tables) == 0 {
		return nil, nil
	}
	shown := &s.schedule.running
	*shown = admin.Comparison{Started: time.Now()}
	defer func() { *shown = admin.Comparison{} }()
	for table := range s.tables {
		shown.Tables = append(shown.Tables, table.Name())
	}
	slices.Sort(shown.Tables)
	if s.batch {
		return nil, s.proveSmall(ctx)
	}

	// Cascades that wait for a lock would fail the scan at its end.
	compared := func(schema, table string) bool {
		return s.tables[drift.SinkTable{Sink: s.sink.Name, Schema: schema, Table: table}]
	}
	if err := s.flushCascades(ctx, compared); err != nil {
		return nil, err
	}
	if err := s.publishNewColumns(ctx); err != nil {
		return nil, err
	}
	began := s.Drifts.Now()
	c := &convergence{job: s.job, comparer: s.schedule.conn.comparer, scan: s}
	if err := c.comparer.CompareTables(ctx, s.includes, c.collect); err != nil {
		return nil, err
	}
	if s.readOnly {
		s.recordDifferences(c.results)
	} else if err := c.repair(ctx); err != nil {
		return nil, err
	}
	failed = map[drift.SinkTable]error{}
	missing := maps.Clone(s.tables)
	for _, r := range slices.DeleteFunc(c.results, isAbsent) {
		table := s.sinkTable(r.Name)
		delete(missing, table)
		if err := s.conclude(ctx, r, began, c.overtaken); err != nil {
			failed[table] = err
		}
	}
	for table := range missing {
		if err := s.concludeGone(ctx, table, began); err != nil {
			failed[table] = err
		}
	}
	return failed, nil
}
