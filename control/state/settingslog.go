package state

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/meta"
)

const (
	settingsDocument = "settings"
	maxKnownSettings = 1000
)

// RemovedDigest stands for the shared settings of a destination that a reload has removed.
const RemovedDigest = "removed"

// Folded returns the stamp with one digest for both the settings and the hash secrets.
func (r Revision) Folded() Revision {
	r.Digest = fmt.Sprintf("%.8x", sha256.Sum256([]byte(r.Digest+r.Secrets)))
	r.Secrets = ""
	return r
}

// Stamps identifies the settings that one node has for a destination. The two parts are judged
// separately, so that an edit of a timeout does not renew a file that lacks a mask.
type Stamps struct {
	Output Revision `json:"output"`          // folded
	Shared Revision `json:"shared,omitzero"` // of all that a cluster's reload compares; only with admin.advertise

	// Effect hashes the shared settings that decide what is published and where to, or is "" if those
	// are unknown. It is not stored, because the log's reader derives it from Keys.
	Effect string `json:"-"`
}

// SettingsLog has the current settings of a destination in a cluster, and recognizes replaced ones.
type SettingsLog struct {
	Current Stamps            `json:"current"`
	Keys    map[string]string `json:"keys,omitempty"` // a hash of each current value, to name a difference
	Known   []string          `json:"known"`          // digests that are or were current, oldest first

	// Since is the time of the file of the last generation that was saved without the log. What
	// that replaced is unknown, so any older file counts as replaced.
	Since time.Time `json:"since,omitzero"`

	// Reload is the last reload, if only harmless changes have replaced its shared settings since.
	// It keeps refusing older files with another effect.
	Reload Revision `json:"reload,omitzero"`

	// Displaced means that the generation has replaced settings, as after a crash between the two saves.
	Displaced bool `json:"-"`
	// Corrupt means that the saved log was unreadable, so this one begins at the generation.
	Corrupt bool `json:"-"`
}

// LoadSettingsLog returns the log for a node with the given output settings. It includes a
// generation that was saved without the log, as in state from before 0.7.
func LoadSettingsLog(ctx context.Context, store meta.Documents, destination string, own Revision) (*SettingsLog, error) {
	l := new(SettingsLog)
	err := loadJSON(ctx, store, destination, settingsDocument, l)
	if errors.Is(err, meta.ErrDamaged) {
		l = &SettingsLog{Corrupt: true}
	} else if err != nil {
		return nil, err
	}
	g, err := LoadGeneration(ctx, store, destination)
	if err != nil || g.Digest == "" {
		return l, err
	}
	if g.Same(own) {
		g.Secrets = own.Secrets // absent before 0.3
	}
	last := g.Folded()
	if last.Same(l.Current.Output) {
		return l, nil
	}
	cameBack := !last.Reloaded && slices.Contains(l.Known, last.Digest)
	l.Displaced = cameBack && own.Folded().Digest == l.Current.Output.Digest
	if !l.Displaced {
		l.Advance(Stamps{Output: last})
		l.Since = last.Modified
	}
	return l, nil
}

// Save replaces the saved log.
func (l *SettingsLog) Save(ctx context.Context, store meta.Documents, destination string) error {
	return saveJSON(ctx, store, destination, settingsDocument, l)
}

// Remember adds digests to the known ones.
func (l *SettingsLog) Remember(digests ...string) {
	for _, digest := range digests {
		if digest != "" {
			l.Known = lists.AppendNew(l.Known, digest)
		}
	}
	l.Known = l.Known[max(0, len(l.Known)-maxKnownSettings):]
}

// Advance makes s current, and forgets the keys if that is a change. s may lack either part.
func (l *SettingsLog) Advance(s Stamps) {
	l.Remember(s.Output.Digest, s.Shared.Digest)
	switch {
	case s.Output.Digest != "" && s.Output.Digest != l.Current.Output.Digest:
		l.Current = s // the shared settings include the output settings
		l.Reload = Revision{}
	case s.Shared.Digest != "" && s.Shared.Digest != l.Current.Shared.Digest:
		if s.Shared.Reloaded || !l.HasEffectOf(s) {
			l.Reload = Revision{}
		} else if l.Current.Shared.Reloaded {
			l.Reload = l.Current.Shared
		}
		l.Current.Shared = s.Shared
		l.Current.Effect = s.Effect
	default:
		return
	}
	l.Keys = nil
}

// HasEffectOf reports whether the shared settings of s differ from the current ones at most in harmless keys.
func (l *SettingsLog) HasEffectOf(s Stamps) bool {
	known := s.Effect != "" && l.Current.Shared.Digest != RemovedDigest
	sameEffect := known && s.Effect == l.Current.Effect
	return sameEffect || s.Shared.Same(l.Current.Shared)
}

// FollowReload makes another node's settings current if a reload has chosen them, although no
// owner has recorded that yet.
func (l *SettingsLog) FollowReload(s Stamps) {
	chosen := s.Output.reloadedAfter(l.Current.Output) || s.Shared.reloadedAfter(l.Current.Shared)
	if chosen && !l.Outdates(s) {
		l.Advance(s)
	}
}

func (r Revision) reloadedAfter(other Revision) bool {
	return r.Reloaded && r.Loaded.After(other.Loaded)
}

// Outdates reports whether s must not run while a live node has the current settings.
func (l *SettingsLog) Outdates(s Stamps) bool {
	return l.outdates(l.Current.Output, s.Output) || l.outdatesShared(s)
}

func (l *SettingsLog) outdatesShared(s Stamps) bool {
	return !l.HasEffectOf(s) && l.outdates(l.Current.Shared, s.Shared)
}

func (l *SettingsLog) outdates(current, r Revision) bool {
	if current.Digest == "" || r.Digest == "" || current.Same(r) || r.reloadedAfter(current) {
		return false
	}
	return slices.Contains(l.Known, r.Digest) || r.Modified.Before(l.Since) || Generation{current}.Outdates(r)
}

// Prefers reports whether other has the current version of what is outdated in s.
func (l *SettingsLog) Prefers(other, s Stamps) bool {
	if l.outdatesShared(s) && l.HasEffectOf(other) {
		return true
	}
	return l.outdates(l.Current.Output, s.Output) && other.Output.Same(l.Current.Output)
}

// AdmitAlone is [Generation.Admit] for shared settings that a reload has replaced. Without a
// reload, nodes may differ in them on purpose.
func (l *SettingsLog) AdmitAlone(destination string, s Stamps) error {
	last := cmp.Or(l.Reload, l.Current.Shared)
	if !last.Reloaded || l.HasEffectOf(s) || !slices.Contains(l.Known, s.Shared.Digest) {
		return nil
	}
	return Generation{last}.Admit(destination, s.Shared)
}
