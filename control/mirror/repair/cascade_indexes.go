package repair

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/index"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/mirror/verify/scratch"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	maintainEvery = time.Minute // bounds how much of its topic a cascade must read first
	unindexedFor  = time.Hour   // after an index did not fit the disk
)

// indexSet has the indexes of one sink. It builds each on first use.
type indexSet struct {
	space    *scratch.Space
	log      *slog.Logger
	progress indexProgress

	store     *index.Store // nil without indexes
	indexes   map[indexName]*topicIndex
	split     map[string]bool              // topics whose index did not fit, so that each table gets its own
	unindexed map[tablename.Name]time.Time // until when
	explained map[tablename.Name]bool      // the log says why they need full comparisons

	maintained time.Time   // when maintenance was last considered
	ordinal    int64       // that the sink had acknowledged when it last began
	due        []indexName // what is left of it
}

type indexName struct {
	topic string
	table tablename.Name // zero unless the topic is split
}

type topicIndex struct {
	*verify.TopicIndex
	name indexName
	user tablename.Name // the last one
}

func newIndexSet(space *scratch.Space, log *slog.Logger, progress indexProgress) *indexSet {
	return &indexSet{space: space, log: log, progress: progress, maintained: time.Now(), indexes: map[indexName]*topicIndex{},
		split: map[string]bool{}, unindexed: map[tablename.Name]time.Time{}, explained: map[tablename.Name]bool{}}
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
	clear(s.indexes)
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

// discard deletes all indexes. If space ran out, the largest is split by table, or else its
// table does without one for a while. It reports whether it has split one.
func (s *indexSet) discard(err error) (split bool) {
	defer s.close()
	s.log.Info("cascade index discarded; its topics will be read again", "error", err)
	if len(s.indexes) == 0 || !errors.Is(err, scratch.ErrFull) {
		return false
	}
	largest := slices.MaxFunc(slices.Collect(maps.Values(s.indexes)), func(a, b *topicIndex) int {
		return cmp.Compare(a.Disk().Written(), b.Disk().Written())
	})
	if largest.Tables() <= 1 {
		s.doWithout(largest.user, err)
		return false
	}
	s.split[largest.name.topic] = true
	s.log.Info("the cascade index of a shared topic does not fit, so each of its tables will read it", "topic", largest.name.topic, "hint", s.space.Fix())
	return true
}

// doWithout gives up a table's index for a while. Unlike an index that is built again, that needs a person.
func (s *indexSet) doWithout(table tablename.Name, cause error) {
	if time.Now().Before(s.unindexed[table]) {
		return
	}
	s.unindexed[table] = time.Now().Add(unindexedFor)
	fix := "set TMPDIR to another writable directory"
	if errors.Is(cause, scratch.ErrFull) {
		fix = s.space.Fix()
	}
	s.log.Warn("cannot keep a cascade index, so each cascade reads the whole topic", "table", table.String(), "error", cause, "hint", fix)
}

// get returns an index that is up to date and serves a search. Without disk, that costs a
// read of the whole topic.
func (s *indexSet) get(ctx context.Context, name tablename.Name, child *verify.Child, search *verify.Search) (*verify.TopicIndex, error) {
	defer s.progress.end()
	for time.Now().After(s.unindexed[name]) {
		fresh := s.store == nil
		x, err := s.update(ctx, name, child)
		if errors.Is(err, verify.ErrOutdated) {
			x, err = s.update(ctx, name, child)
		}
		if !errors.Is(err, index.ErrUnusable) || ctx.Err() != nil {
			return x, err
		}
		if split := s.discard(err); fresh && !split {
			s.doWithout(name, err)
		}
	}
	x := search.NewFilter()
	return x, child.Update(ctx, x)
}

// update builds or extends the index for a table. It drops an outdated one.
func (s *indexSet) update(ctx context.Context, table tablename.Name, child *verify.Child) (*verify.TopicIndex, error) {
	x, err := s.open(ctx, table, child)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	before, _ := x.Builds()
	err = child.Update(ctx, x.TopicIndex)
	if errors.Is(err, verify.ErrOutdated) {
		s.drop(x)
	}
	if err != nil {
		return nil, err
	}
	builds, messages := x.Builds()
	if builds > before {
		s.progress.show(verify.Progress{Step: "sorting the index of topic " + x.name.topic})
	}
	keys, err := child.Keys(x.TopicIndex)
	if err == nil && builds > before {
		s.log.Info("cascade index built", "table", table.String(), "keys", keys, "topic", x.name.topic, "tables", x.Tables(), "messages", messages,
			"took", time.Since(began).Round(time.Millisecond), "total_bytes", s.store.Size())
	}
	return x.TopicIndex, err
}

// open returns the index for a table, which may be empty.
func (s *indexSet) open(ctx context.Context, table tablename.Name, child *verify.Child) (_ *topicIndex, err error) {
	if s.store == nil {
		s.store, err = index.Open(ctx, s.space)
		if err != nil {
			return nil, err
		}
	}
	name := indexName{topic: child.Topic()}
	if s.split[name.topic] {
		name.table = table
	}
	if s.indexes[name] == nil {
		s.indexes[name] = &topicIndex{name: name, TopicIndex: child.NewIndex(s.store, s.split[name.topic])}
	}
	s.indexes[name].user = table
	return s.indexes[name], nil
}

func (s *indexSet) drop(x *topicIndex) {
	delete(s.indexes, x.name)
	_ = x.Disk().Drop() // check reports a failed store
}

// needMaintenance reports whether indexes wait for maintain. They all become due together, so
// that one verifier serves them, and only if the sink has moved on.
func (s *indexSet) needMaintenance(host Host, sink string) bool {
	if len(s.due) == 0 && time.Since(s.maintained) > maintainEvery {
		s.maintained = time.Now()
		if cursor := host.Acknowledged(sink); cursor.Last() != s.ordinal {
			s.ordinal, s.due = cursor.Last(), slices.Collect(maps.Keys(s.indexes))
		}
	}
	return len(s.due) > 0 && host.Ready(sink)
}

// maintain follows topics between cascades, for about one tick. No cascade from before oldest is waiting.
func (s *indexSet) maintain(ctx context.Context, v *verify.Verifier, oldest time.Time) (err error) {
	for began := time.Now(); err == nil && len(s.due) > 0 && time.Since(began) < defaultTick; s.due = s.due[1:] {
		if x := s.indexes[s.due[0]]; x != nil && v.HasNews(ctx, x.TopicIndex) {
			err = s.follow(ctx, v, x, oldest)
		}
	}
	return err
}

func (s *indexSet) follow(ctx context.Context, v *verify.Verifier, x *topicIndex, oldest time.Time) error {
	defer s.progress.end()
	err := v.Follow(ctx, x.TopicIndex)
	if errors.Is(err, verify.ErrOutdated) {
		s.drop(x)
		return nil
	}
	if err != nil {
		return err
	}
	return x.Disk().Sweep(ctx, oldest)
}

// explain logs the first reason for which a table's cascades need a full comparison.
func (s *indexSet) explain(table tablename.Name, reason error) {
	if !s.explained[table] {
		s.explained[table] = true
		s.log.Info("a cascade needs a full comparison", "table", table.String(), "reason", reason)
	}
}

// needsScan reports whether err says that no index can help.
func needsScan(err error) bool {
	return errors.As(err, new(verify.NotIndexed)) || errors.Is(err, index.ErrTooMany)
}
