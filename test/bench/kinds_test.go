//go:build bench

package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
)

// cost is in CPU seconds per GB of binlog, and per GB of messages.
type cost struct{ read, written float64 }

// kinds measures each kind of row on each path, at two sizes. A mode is KIND_PATH_SIZE.
func (s scenarios) kinds(t *testing.T) {
	var tables strings.Builder
	t.Run("small", func(t *testing.T) {
		s.kindsOfSize(t, &tables, "small", func(t *testing.T, k rig.Kind) func() rig.Source { return lazyKind(t, k, kindSize/8) })
	})
	t.Run("large", func(t *testing.T) {
		s.kindsOfSize(t, &tables, "large", func(_ *testing.T, k rig.Kind) func() rig.Source { return s.large[k.Name] })
	})
	fmt.Println(&tables)
	rig.Check(t, rig.Save("kinds.md", []byte(tables.String())))
}

func (s scenarios) kindsOfSize(t *testing.T, tables *strings.Builder, size string, lazy func(*testing.T, rig.Kind) func() rig.Source) {
	costs := map[string]cost{}
	for _, kind := range rig.Kinds {
		t.Run(kind.Name, func(t *testing.T) {
			source := lazy(t, kind)
			for _, p := range s.paths() {
				cell := kind.Name + "_" + p.name
				if mode := cell + "_" + size; rig.Modes.MatchString(mode) {
					s.current.calibrate(t, p)
					t.Run(p.name, func(t *testing.T) { costs[cell] = s.current.cost(t, mode, p, source()) })
				}
			}
		})
	}
	if len(costs) > 0 {
		fmt.Fprintf(tables, "\nCPU seconds per GB of binlog (per GB of messages), at the %s size:\n\n", size)
		writeCosts(tables, s.paths(), costs)
		writeOutliers(tables, s.paths(), costs)
	}
}

// cost measures and prints one cell.
func (m meter) cost(t *testing.T, mode string, p path, source rig.Source) (c cost) {
	usage := m.measure(t, p, source)
	c.read = usage.Seconds * 1e9 / float64(source.Bytes)
	rig.Figure("kinds_"+mode+"_read", c.read, "cpu-s/GB")
	if usage.Bytes > 0 {
		c.written = usage.Seconds * 1e9 / float64(usage.Bytes)
		rig.Figure("kinds_"+mode+"_written", c.written, "cpu-s/GB")
	}
	return c
}

// writeCosts writes Markdown tables that are narrow enough to read.
func writeCosts(out *strings.Builder, paths []path, costs map[string]cost) {
	for columns := range slices.Chunk(paths, 6) {
		out.WriteString("| Rows |")
		for _, p := range columns {
			fmt.Fprintf(out, " %s |", p.title)
		}
		fmt.Fprintf(out, "\n|%s\n", strings.Repeat("---|", 1+len(columns)))
		for _, kind := range rig.Kinds {
			fmt.Fprintf(out, "| %s |", kind.Title)
			for _, p := range columns {
				c, measured := costs[kind.Name+"_"+p.name]
				if measured {
					fmt.Fprintf(out, " %.1f", c.read)
				}
				if c.written != 0 {
					fmt.Fprintf(out, " (%.1f)", c.written)
				}
				out.WriteString(" |")
			}
			out.WriteString("\n")
		}
		out.WriteString("\n")
	}
}

// outlierFactor is how many times its neighbor's cost a cell may have without being listed.
const outlierFactor = 2

// outlier has a cell's costs relative to its neighbor's. written is 0 unless both have messages.
type outlier struct {
	cell, neighbor string
	cost
}

// outliers returns the cells that cost too much per GB of binlog, the worst first.
func outliers(paths []path, costs map[string]cost) (found []outlier) {
	for _, kind := range rig.Kinds {
		for _, p := range paths {
			o := outlier{cell: kind.Name + "_" + p.name, neighbor: kind.Name + "_" + neighbors[p.name]}
			own, other := costs[o.cell], costs[o.neighbor]
			if other.read <= 0 || own.read <= outlierFactor*other.read {
				continue
			}
			o.read = own.read / other.read
			if other.written > 0 {
				o.written = own.written / other.written
			}
			found = append(found, o)
		}
	}
	slices.SortFunc(found, func(a, b outlier) int { return cmp.Compare(b.read, a.read) })
	return found
}

// writeOutliers lists the outliers, and says which of them a wordy format explains.
func writeOutliers(out *strings.Builder, paths []path, costs map[string]cost) {
	found := outliers(paths, costs)
	fmt.Fprintf(out, "Cells that cost over %d times as much as their neighbor: %d\n\n", outlierFactor, len(found))
	for _, o := range found {
		fmt.Fprintf(out, "- `%s` costs %.1f times `%s`", o.cell, o.read, o.neighbor)
		if o.written > 0 && o.written <= outlierFactor {
			fmt.Fprintf(out, ", but only %.1f times per GB of messages", o.written)
		}
		out.WriteString(".\n")
	}
}
