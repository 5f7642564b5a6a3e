package factory

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// HasState reports whether dir holds saved state of a destination in cfg.
func HasState(cfg *config.Config, dir string) bool {
	entries, _ := os.ReadDir(dir) // opening the store reports any error
	for i := range cfg.Destinations {
		prefix := meta.Escape(cfg.Destinations[i].Name) + "@"
		if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), prefix) }) {
			return true
		}
	}
	return false
}

// checkWorkingDirectory catches a relative state path that is resolved from the
// wrong directory. Starting with empty state would silently skip changes.
//
// If the directory is missing here, any directory of that name next to the file counts. Its state
// may have another destination's name, or be unreadable for this user.
func checkWorkingDirectory(cfg *config.Config) error {
	dir := cfg.Meta.File.Directory
	if filepath.IsAbs(dir) || cfg.Path() == "" || HasState(cfg, dir) {
		return nil
	}
	paths := []string{cfg.Path()}
	if target, err := filepath.EvalSymlinks(cfg.Path()); err == nil {
		paths = append(paths, target)
	}
	for _, path := range paths {
		home := filepath.Dir(path)
		existing := filepath.Join(home, dir)
		info, err := os.Stat(existing)
		onlyThere := err == nil && info.IsDir() && missing(dir)
		if onlyThere || HasState(cfg, existing) {
			return errcode.StateWrongDirectory.Errorf("there is no state in %s, but %s exists next to the configuration file", stateDirectory(cfg), existing).
				WithFixf("run the command from %s, or set meta.file.directory to an absolute path", home)
		}
	}
	return nil
}
