package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/meta"
)

const (
	lockName       = "lock"
	suffix         = ".cursor.json"
	documentSuffix = ".document.json"

	// maxFileName is what every usual file system takes, less the temporary file's additions.
	maxFileName = 240
)

// Store is a directory of cursors. It is safe for concurrent use; calls for one
// identity must be made one at a time.
//
// It implements [meta.Store] and [meta.Documents].
type Store struct {
	values
	meta.SoleOwners // the directory's lock is the lease

	dir      string
	lock     *os.File
	readOnly bool
	chown    func(path string) // see keepOwner; nil if readOnly

	// Steps of Save that tests make fail.
	write  func(*os.File, []byte) (int, error)
	sync   func(*os.File) error
	rename func(from, to string) error
}

var (
	_ meta.Store  = (*Store)(nil)
	_ meta.Owners = (*Store)(nil)
)

func newStore(dir string) *Store {
	s := &Store{dir: dir, write: (*os.File).Write, sync: (*os.File).Sync, rename: os.Rename}
	s.values = newValues(s)
	return s
}

// Open locks the directory, which it creates if it is not there. While another process
// has it locked the error is a *LockedError.
func Open(dir string) (*Store, error) {
	chown := keepOwner(dir)
	_, missing := os.Stat(dir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, errcode.StateAccess.Errorf("state directory: %w", err).
			WithFix("make it writable, or set meta.file.directory to a writable one and move any state there")
	}
	lock, err := lockFile(filepath.Join(dir, lockName))
	if err != nil {
		return nil, err
	}
	s := newStore(dir)
	if missing != nil {
		chown(dir)
	}
	chown(lock.Name())
	restrictFiles(dir)
	s.lock, s.chown = lock, chown
	return s, nil
}

// OpenReadOnly opens a directory that another process may have locked. Save and
// Delete fail.
func OpenReadOnly(dir string) (*Store, error) {
	if _, err := os.Stat(dir); err != nil {
		return nil, errcode.StateAccess.Errorf("state directory: %w", err)
	}
	s := newStore(dir)
	s.readOnly = true
	return s, nil
}

// Close unlocks the directory.
func (s *Store) Close() error {
	if s.lock == nil {
		return nil
	}
	lock := s.lock
	s.lock = nil
	return errcode.StateAccess.Wrap(errors.Join(lock.Truncate(0), lock.Close()))
}

// LockedError reports that another process holds the directory lock.
type LockedError struct {
	Directory string
	PID       int // 0 if unknown
}

func (e *LockedError) Error() string { return e.Unwrap().Error() }

// Unwrap returns the error's code, problem and fix.
func (e *LockedError) Unwrap() error {
	who := "another process"
	if e.PID > 0 {
		who = fmt.Sprintf("process %d", e.PID)
	}
	return errcode.StateInUse.Errorf("state directory %s is in use by %s", e.Directory, who).
		WithFix("stop that process first, or use `binlogmq recover` while it runs; only a separate pipeline may use another meta.file.directory")
}

// fileName returns the name of the identity's file.
func fileName(id meta.Identity) (string, error) {
	if err := id.Validate(); err != nil {
		return "", err
	}
	name := meta.Escape(id.Destination) + "@" + id.Client + suffix
	if len(name) > maxFileName {
		return "", fmt.Errorf("pipeline %s: its name is too long for a file name", id.Destination)
	}
	return name, nil
}

// identityOf returns whose file has that name.
func identityOf(name string) (meta.Identity, bool) {
	base, isCursor := strings.CutSuffix(name, suffix)
	escaped, client, _ := strings.Cut(base, "@") // Validate refuses an empty client
	destination, isEscaped := meta.Unescape(escaped)
	id := meta.Identity{Destination: destination, Client: client}
	return id, isCursor && isEscaped && id.Validate() == nil
}

func (s records) Load(_ context.Context, id meta.Identity) (*meta.Record, error) {
	name, err := fileName(id)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(s.dir, name)
	data, err := readFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", id, meta.ErrNotFound)
	}
	if err != nil {
		return nil, errcode.StateAccess.Errorf("read the saved position of %s: %w", id, err)
	}
	got, r, err := meta.DecodeRecord(data)
	if err == nil && got != id {
		err = fmt.Errorf("it belongs to %s", got)
	}
	if err != nil {
		return nil, errcode.StateCorrupt.Errorf("cursor file %s of %s is %w: %w", path, id, meta.ErrDamaged, err).
			WithFix("restore it from a backup")
	}
	return r, nil
}

func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, meta.MaxRecord+1))
	if err == nil && len(data) > meta.MaxRecord {
		err = fmt.Errorf("%s: larger than %d bytes", path, meta.MaxRecord)
	}
	return data, err
}

var errReadOnly = errors.New("the state directory is open read-only")

func (s records) Save(_ context.Context, id meta.Identity, r *meta.Record) error {
	if s.readOnly {
		return errReadOnly
	}
	name, err := fileName(id)
	if err != nil {
		return err
	}
	data, err := meta.EncodeRecord(id, r)
	if err != nil {
		return fmt.Errorf("saved position of %s: %w", id, err)
	}
	path := filepath.Join(s.dir, name)
	tmp := filepath.Join(s.dir, "."+name+".tmp")
	if err := s.replace(path, tmp, data); err != nil {
		return errcode.StateAccess.Errorf("position of %s not saved: %w", id, err)
	}
	return nil
}

// replace puts data into path so that a crash at any instant leaves the old or
// the new content (I7).
func (s *Store) replace(path, tmp string, parts ...[]byte) (err error) {
	defer func() {
		if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
			err = errcode.Errorf("%w", err).WithFixf("free disk space in %s", s.dir)
		}
		err = errcode.StateAccess.Wrap(err)
	}()
	f, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, fileMode)
	if err != nil {
		return s.explainMissing(err)
	}
	s.chown(tmp)
	err = s.writeParts(f, parts)
	killpoint.Hit("file.written")
	if err == nil {
		err = s.sync(f)
	}
	err = cmp.Or(err, f.Close())
	if err == nil {
		killpoint.Hit("file.rename")
		err = s.rename(tmp, path)
	}
	if err != nil {
		_ = os.Remove(tmp) // gives its room back; if that fails the next save writes over it
		return err
	}
	killpoint.Hit("file.renamed")
	return s.syncDir()
}

// explainMissing adds the fix to an error that means that the directory has disappeared.
func (s *Store) explainMissing(err error) error {
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errcode.StateAccess.Errorf("the directory was deleted or moved while in use: %w", err).
		WithFixf("move it back; "+
			"or create it, and restart only once status is healthy; as the process's user, run: mkdir -p %s", errcode.ShellWord(s.dir))
}

// syncDir makes renames and removals durable.
func (s *Store) syncDir() error {
	d, err := os.Open(s.dir)
	if err != nil {
		return s.explainMissing(err)
	}
	err = s.sync(d)
	return errors.Join(err, d.Close())
}

func (s records) Delete(_ context.Context, id meta.Identity) error {
	if s.readOnly {
		return errReadOnly
	}
	name, err := fileName(id)
	if err != nil {
		return err
	}
	err = os.Remove(filepath.Join(s.dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = s.syncDir()
	}
	if err != nil {
		return errcode.StateAccess.Errorf("position of %s not deleted: %w", id, err)
	}
	return nil
}

// List implements meta.Store. Files that are not cursors are ignored.
func (s *Store) List(_ context.Context, destination string) ([]meta.Identity, error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, errcode.StateAccess.Errorf("state directory: %w", s.explainMissing(err))
	}
	var ids []meta.Identity
	for _, e := range entries {
		if id, ok := identityOf(e.Name()); ok && (destination == "" || id.Destination == destination) {
			ids = append(ids, id)
		}
	}
	meta.SortIdentities(ids)
	return ids, nil
}
