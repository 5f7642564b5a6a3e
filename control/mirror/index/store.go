package index

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/binlogmq/binlogmq/control/mirror/verify/extsort"
	"github.com/binlogmq/binlogmq/control/mirror/verify/scratch"
)

const (
	memTableBytes = 8 << 20
	cacheBytes    = 4 << 20
	blockBytes    = 16 << 10
	maxSublevels  = 24 // of unmerged files; each slows a lookup
)

// ErrUnusable wraps every failure of a [Store].
var ErrUnusable = errors.New("the index is unusable")

// Store holds tables in a temporary directory. It is not safe for concurrent use.
type Store struct {
	ctx        context.Context
	dir        *scratch.Dir
	db         *pebble.DB
	pending    pendingWrites
	commits    int
	ingested   map[keyRange]int64 // the live keys that the last commit has put in files
	dictionary dictionary
	ranges     uint32                // key prefixes in use
	failure    atomic.Pointer[error] // the first one; Pebble's goroutines set it too
}

// Open creates an empty store, which is usable until ctx ends.
func Open(ctx context.Context, space *scratch.Space) (_ *Store, err error) {
	s := &Store{ctx: ctx}
	if s.dir, err = space.NewDir(); err != nil {
		return nil, s.fail(err)
	}
	o := &pebble.Options{
		FS:                    tableFS{vfs.NewMem()},
		Logger:                quietLogger{},
		DisableWAL:            true,
		MemTableSize:          memTableBytes,
		CacheSize:             2*memTableBytes + cacheBytes, // memtables count against it
		MaxOpenFiles:          100,
		MaxManifestFileSize:   1 << 20,
		L0CompactionThreshold: 8,
		// Pebble's own stalls would never end on a full disk. See awaitDisk.
		MemTableStopWritesThreshold: 1 << 10,
		L0StopWritesThreshold:       math.MaxInt32,
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) { _ = s.fail(err) },
			DataCorruption:  func(info pebble.DataCorruptionInfo) { _ = s.fail(fmt.Errorf("%s is missing or corrupt", info.Path)) },
		},
	}
	o.Levels[0].BlockSize = blockBytes // lower levels inherit it
	if s.db, err = pebble.Open(s.dir.Path(), o); err != nil {
		return nil, s.fail(errors.Join(err, s.dir.Remove()))
	}
	s.pending.Sorter = extsort.NewCompressed(keyOf, sortBytes)
	return s, nil
}

// Close deletes the store.
func (s *Store) Close() error {
	s.pending.Clear()
	_ = s.db.Close() // its content is discarded
	return s.dir.Remove()
}

// Size returns the bytes on disk.
func (s *Store) Size() int64 {
	spilled, _ := s.pending.Spilled()
	return spilled + int64(s.db.Metrics().DiskSpaceUsage())
}

// Check reports a failure of background work, or that the store has outgrown its space.
// Call it regularly, because Pebble retries failed work until it is closed.
func (s *Store) Check() error { return s.fail(s.dir.SetSize(s.Size())) }

// fail records err unless it is nil, and returns the store's first failure.
func (s *Store) fail(err error) error {
	if err != nil && !errors.Is(err, pebble.ErrCancelledCompaction) {
		s.failure.CompareAndSwap(nil, new(fmt.Errorf("%w: %w", ErrUnusable, err)))
	}
	if first := s.failure.Load(); first != nil {
		return *first
	}
	return nil
}

// newIterator returns an iterator over the keys with a prefix, which the caller closes.
func (s *Store) newIterator(prefix []byte) (*pebble.Iterator, error) {
	if err := s.commit(); err != nil {
		return nil, err
	}
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: after(prefix)})
	if err != nil {
		return nil, s.fail(err)
	}
	return it, nil
}

// scan visits the keys with a prefix, without it. The arguments are valid during the visit only.
func (s *Store) scan(prefix []byte, visit func(key, value []byte) error) error {
	it, err := s.newIterator(prefix)
	if err != nil {
		return err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		err = visit(it.Key()[len(prefix):], it.Value())
	}
	if failed := s.fail(it.Close()); failed != nil {
		return failed
	}
	return err
}

// after returns the lowest key that follows all those with a prefix.
func after(prefix []byte) []byte {
	last := len(prefix) - 1
	for prefix[last] == 0xff {
		last--
	}
	return append(prefix[:last:last], prefix[last]+1)
}

// tableFS puts only sorted tables on disk. Pebble ends the process if it cannot write its
// other files, which are small and matter only for reopening.
type tableFS struct{ vfs.FS }

func (fs tableFS) of(name string) vfs.FS {
	if filepath.Ext(name) == ".sst" {
		return vfs.Default
	}
	return fs.FS
}

func (fs tableFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return fs.of(name).Create(name, category)
}

func (fs tableFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	return fs.of(name).Open(name, options...)
}

func (fs tableFS) Stat(name string) (vfs.FileInfo, error) { return fs.of(name).Stat(name) }

func (fs tableFS) Link(from, to string) error { return fs.of(to).Link(from, to) }

func (fs tableFS) Remove(name string) error { return fs.of(name).Remove(name) }

// quietLogger drops Pebble's log, which can quote keys. With tableFS, only bugs are fatal.
type quietLogger struct{}

func (quietLogger) Infof(string, ...any)           {}
func (quietLogger) Errorf(string, ...any)          {}
func (quietLogger) Fatalf(format string, _ ...any) { panic("pebble: " + format) }
