package repair

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/control/mirror/index"
	"github.com/binlogmq/binlogmq/internal/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/control/mirror/verify/scratch"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
)

const (
	maintainEvery = time.Minute // bounds how much of its topic a cascade must read first
	unindexedFor  = time.Hour   // after an index did not fit the disk
)

// indexSet has the indexes of one sink. It builds each on first use.
type indexSet struct {
	space *scratch.Space
	log   *slog.Logger

	store     *index.Store // nil without tables
	tables    map[foreignkey.Table]*tableIndex
	unindexed map[foreignkey.Table]time.Time // until when
	explained map[foreignkey.Table]bool      // the log says why they need full comparisons

	maintained time.Time          // when maintenance was last considered
	ordinal    int64              // that the sink had acknowledged when it last began
	due        []foreignkey.Table // what is left of it
}

type tableIndex struct {
	name  foreignkey.Table
	graph *foreignkey.Graph
	disk  *index.Table
	topic *verify.TopicIndex
	built bool
}

func newIndexSet(space *scratch.Space, log *slog.Logger) *indexSet {
	return &indexSet{space: space, log: log, maintained: time.Now(), tables: map[foreignkey.Table]*tableIndex{},
		unindexed: map[foreignkey.Table]time.Time{}, explained: map[foreignkey.Table]bool{}}
}

// close deletes all indexes. s may be nil.
func (s *indexSet) close() {
	if s == nil || s.store == nil {
		return
	}
	if err := s.store.Close(); err != nil {
		s.log.Warn("cannot remove the cascade index", "error", err)
	}
	s.store = nil
	clear(s.tables)
}

// check discards a store that has failed.
func (s *indexSet) check() {
	if s.store == nil {
		return
	}
	if err := s.store.Check(); err != nil {
		s.discard(err)
	}
}

// discard deletes all indexes. If space ran out, the largest table does without one for a while.
func (s *indexSet) discard(err error) {
	fix := "set TMPDIR to another writable directory"
	if errors.Is(err, scratch.ErrFull) {
		fix = s.space.Fix()
	}
	s.log.Warn("cascade index discarded; its topics will be read again", "error", err, "hint", "if this repeats, "+fix)
	var largest *tableIndex
	for _, x := range s.tables {
		if largest == nil || x.disk.Written() > largest.disk.Written() {
			largest = x
		}
	}
	if largest != nil && errors.Is(err, scratch.ErrFull) {
		s.unindexed[largest.name] = time.Now().Add(unindexedFor)
	}
	s.close()
}

// get returns an index that is up to date and serves a search. Without disk, that costs a
// read of the whole topic.
func (s *indexSet) get(ctx context.Context, graph *foreignkey.Graph, name foreignkey.Table, child *verify.Child, search *verify.Search) (*verify.TopicIndex, error) {
	for time.Now().After(s.unindexed[name]) {
		fresh := s.store == nil
		x, err := s.update(ctx, graph, name, child)
		if errors.Is(err, verify.ErrOutdated) {
			x, err = s.update(ctx, graph, name, child)
		}
		if !errors.Is(err, index.ErrUnusable) {
			return x, err
		}
		s.discard(err)
		if fresh {
			s.unindexed[name] = time.Now().Add(unindexedFor)
		}
	}
	x := search.NewFilter()
	return x, child.Update(ctx, x)
}

// update builds or extends an index. It drops an outdated one.
func (s *indexSet) update(ctx context.Context, graph *foreignkey.Graph, name foreignkey.Table, child *verify.Child) (_ *verify.TopicIndex, err error) {
	if s.store == nil {
		if s.store, err = index.Open(s.space); err != nil {
			return nil, err
		}
	}
	x, began := s.tables[name], time.Now()
	if x == nil {
		x = &tableIndex{name: name, disk: s.store.NewTable()}
		x.topic = child.NewIndex(x.disk)
		s.tables[name] = x
	}
	x.graph = graph
	if err = child.Update(ctx, x.topic); errors.Is(err, verify.ErrOutdated) {
		s.drop(x)
	}
	if err != nil {
		return nil, err
	}
	keys, err := x.disk.Keys()
	if err == nil && !x.built {
		x.built = true
		s.log.Info("cascade index built", "table", name.String(), "keys", keys, "took", time.Since(began).Round(time.Millisecond), "total_bytes", s.store.Size())
	}
	return x.topic, err
}

func (s *indexSet) drop(x *tableIndex) {
	delete(s.tables, x.name)
	_ = x.disk.Drop() // check reports a failed store
}

// needMaintenance reports whether indexes wait for maintain. They all become due together, so
// that one verifier serves them, and only if the sink has moved on.
func (s *indexSet) needMaintenance(host Host, sink string) bool {
	if len(s.due) == 0 && time.Since(s.maintained) > maintainEvery {
		s.maintained = time.Now()
		if cursor := host.Acknowledged(sink); cursor.Last() != s.ordinal {
			s.ordinal, s.due = cursor.Last(), slices.Collect(maps.Keys(s.tables))
		}
	}
	return len(s.due) > 0 && host.Ready(sink)
}

// maintain follows topics between cascades, for about one tick. No cascade from before oldest is waiting.
func (s *indexSet) maintain(ctx context.Context, v *verify.Verifier, oldest time.Time) (err error) {
	for began := time.Now(); err == nil && len(s.due) > 0 && time.Since(began) < defaultTick; s.due = s.due[1:] {
		if x := s.tables[s.due[0]]; x != nil && v.HasNews(ctx, x.topic) {
			err = s.follow(ctx, v, x, oldest)
		}
	}
	return err
}

func (s *indexSet) follow(ctx context.Context, v *verify.Verifier, x *tableIndex, oldest time.Time) error {
	child, err := v.OpenChild(ctx, x.graph, x.name)
	if needsScan(err) {
		s.drop(x)
	}
	if err == nil {
		_, err = s.update(ctx, x.graph, x.name, child)
	}
	if err != nil {
		return err
	}
	return x.disk.Sweep(ctx, oldest)
}

// explain logs the first reason for which a table's cascades need a full comparison.
func (s *indexSet) explain(table foreignkey.Table, reason error) {
	if !s.explained[table] {
		s.explained[table] = true
		s.log.Info("a cascade needs a full comparison", "table", table.String(), "reason", reason)
	}
}

// needsScan reports whether err says that no index can help.
func needsScan(err error) bool {
	return errors.As(err, new(verify.NotIndexed)) || errors.Is(err, index.ErrTooMany)
}
