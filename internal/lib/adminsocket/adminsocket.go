// Package adminsocket is the Unix socket in a state directory, through which the
// user who runs the process reaches its admin API. The socket's mode replaces the token.
package adminsocket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	name     = "admin.sock"
	noteName = "admin.sock.error" // says why the process has no socket

	maxAddress = 103 // bytes on macOS and FreeBSD; Linux allows 107
)

// ErrNoProcess means that the socket is missing, or left from a process that was killed.
var ErrNoProcess = errors.New("binlogmq is not running")

// Path returns the path of the socket in a state directory.
func Path(dir string) string { return filepath.Join(dir, name) }

// Listen creates the socket, in place of any older one. If it cannot, [Check] reports why.
// The caller must hold the directory's lock until it has called remove, even after an error.
func Listen(dir string) (_ net.Listener, remove func(), _ error) {
	path, note := Path(dir), filepath.Join(dir, noteName)
	_ = os.Remove(note) // there is rarely one
	l, err := listenPrivately(dir)
	if err != nil {
		_ = os.WriteFile(note, []byte(err.Error()), 0o600) // the caller also logs it
		return nil, func() { _ = os.Remove(note) }, err
	}
	own, _ := os.Lstat(path)
	return l, func() {
		_ = l.Close() // a server may have closed it
		// If the directory was moved away, the path may be another process's by now.
		if now, err := os.Lstat(path); err == nil && os.SameFile(own, now) {
			_ = os.Remove(path) // the next start replaces it
		}
	}, nil
}

// listenPrivately binds in a private directory, so that nobody can connect before the mode is set.
func listenPrivately(dir string) (net.Listener, error) {
	private := filepath.Join(dir, ".admin.tmp")
	_ = os.RemoveAll(private) // left from a crash; Mkdir reports a failure
	if err := os.Mkdir(private, 0o700); err != nil {
		return nil, err
	}
	defer os.RemoveAll(private)
	l, err := withAddress(private, func(address string) (*net.UnixListener, error) {
		return net.ListenUnix("unix", &net.UnixAddr{Name: address})
	})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false)
	err = os.Chmod(Path(private), 0o600)
	if err == nil {
		err = os.Rename(Path(private), Path(dir))
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Dial connects to the socket in a state directory.
func Dial(ctx context.Context, dir string) (net.Conn, error) {
	return withAddress(dir, func(address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", address)
	})
}

// Check returns nil if a process accepts connections, or else the problem with its fix.
func Check(ctx context.Context, dir string) error {
	conn, err := Dial(ctx, dir)
	if err == nil {
		return conn.Close()
	}
	if reason, err := os.ReadFile(filepath.Join(dir, noteName)); err == nil {
		return errcode.Errorf("binlogmq could not create %s at its last start: %s", Path(dir), reason).
			WithFix("correct that, or set admin.listen and admin.token_file; then restart it")
	}
	if errors.Is(err, fs.ErrPermission) {
		return errcode.Errorf("%s: %w", Path(dir), fs.ErrPermission).WithFix("run the command as the user that runs binlogmq")
	}
	return errcode.Errorf("%w: nothing listens at %s", ErrNoProcess, Path(dir)).WithFix("start it with: binlogmq run")
}

// withAddress calls use with an address for the socket in dir. If the path is too long for
// one, the address leads through a descriptor of the directory, which only Linux can do.
func withAddress[T any](dir string, use func(address string) (T, error)) (result T, err error) {
	if len(Path(dir)) <= maxAddress {
		return use(Path(dir))
	}
	d, err := os.Open(dir)
	if err != nil {
		return result, err
	}
	defer d.Close()
	result, err = use(Path(fmt.Sprint("/proc/self/fd/", d.Fd())))
	if err != nil {
		err = fmt.Errorf("the path has more than %d bytes: %w", maxAddress, err)
	}
	return result, err
}
