package layered

import (
	"slices"

	"github.com/binlogmq/binlogmq/meta/internal/manifest"
	"github.com/binlogmq/binlogmq/meta/internal/patch"
)

// Levels. Those in between hold the smaller parts.
const (
	headLevel = 0
	baseLevel = 4
)

// layer is a stored part and the value up to it.
type layer struct {
	manifest.Part
	level int
	value patch.Source
}

// layers are the parts that a head names, base first.
type layers []*layer

// below returns the layers that remain when a level is written.
func (ls layers) below(level int) layers {
	for len(ls) > 0 && ls[len(ls)-1].level <= level {
		ls = ls[:len(ls)-1]
	}
	return slices.Clip(ls)
}

// top returns the value that the next patch applies to.
func (ls layers) top() *patch.Source {
	if len(ls) == 0 {
		return new(patch.Source)
	}
	return &ls[len(ls)-1].value
}

func (ls layers) uses(name string) bool {
	return slices.ContainsFunc(ls, func(l *layer) bool { return l.Name == name })
}

// head returns the manifest of the layers and a last patch.
func (ls layers) head(last []byte) []byte {
	parts := make([]manifest.Part, len(ls))
	for i, l := range ls {
		parts[i] = l.Part
	}
	return manifest.Encode(parts, last)
}
