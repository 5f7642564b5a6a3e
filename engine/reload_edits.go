package engine

import (
	"maps"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine/internal/configdiff"
)

// edits returns the keys in which the file of cfg differs from the one that runs. It returns
// nil if one of the two configurations has no file.
func (e *Engine) edits(cfg *config.Config) []configdiff.Change {
	current := e.current.Load()
	if current.Written() == nil || cfg.Written() == nil {
		return nil
	}
	before := maps.Clone(current.Written())
	for _, s := range e.supervisors() {
		running := s.settings.Load()
		if len(configdiff.Compare(running.written(), current.FindDestination(s.name))) == 0 {
			continue
		}
		// This destination has adopted a later file without a reload; see followFile.
		prefix := "destinations[" + s.name + "]."
		maps.DeleteFunc(before, func(key string, _ any) bool { return strings.HasPrefix(key, prefix) })
		for key, value := range running.global.Written() {
			if strings.HasPrefix(key, prefix) {
				before[key] = value
			}
		}
	}
	return configdiff.Edits(before, cfg.Written())
}
