package check

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/repair"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/mirror/verify/scratch"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	indexSampleTables = 10
	indexSampleRows   = 50
	indexRowBytes     = 24 // besides the compressed message
	indexLinkBytes    = 24 // for each foreign key of a row
)

// cascadePlan predicts how a sink repairs cascades.
type cascadePlan struct {
	*sinkCheck
	graph   *foreignkey.Graph
	layouts map[tablename.Name]*encode.Layout // of the children that can be compared
	bytes   int64                             // of their indexes

	unestimated int // children of unknown size
}

// cascades estimates the disk of a sink's indexes, and names the foreign keys that they cannot serve.
func (c *sinkCheck) cascades(ctx context.Context) {
	if c.sink.AutoRepair == nil || c.sink.File != nil || len(c.tables) == 0 {
		return
	}
	p := &cascadePlan{sinkCheck: c, layouts: map[tablename.Name]*encode.Layout{}}
	if err := p.read(ctx); err != nil {
		c.warnOf("cannot estimate the cost of repairing cascades", err)
		return
	}
	if len(p.layouts) == 0 {
		return
	}
	space := scratch.New()
	space.SetLimit(repair.LargestTempBytes(c.cfg))
	available := max(0, space.DirCapacity()-c.indexBytes)
	c.indexBytes += p.bytes
	disk := Finding{Message: fmt.Sprintf("cascade indexes need about %d MiB in %s, where they may use %d MiB", p.bytes>>20+1, os.TempDir(), available>>20)}
	if p.unestimated > 0 {
		disk.Message += fmt.Sprintf("; the source gave no size for %d of their tables", p.unestimated)
	}
	if p.bytes > available {
		disk.Severity = SeverityWarning
		disk.Fix = space.Fix() + "; without an index, each cascade reads the whole topic"
	}
	c.add(disk)
	unserved := p.unserved()
	for _, reason := range slices.Sorted(maps.Keys(unserved)) {
		c.warn(fmt.Sprintf("cascades need full comparisons, because %s: foreign keys %s", reason, listNames(unserved[reason])),
			"publish these columns and the tables in between unchanged, or allow for the cascades in auto_repair.max_deletes; see docs/guide/mirrors.md")
	}
}

func (p *cascadePlan) read(ctx context.Context) (err error) {
	if p.graph, err = p.source.UnloggedCascades(ctx); err != nil {
		return err
	}
	var children []tablename.Ref
	published := factory.MatchTables(p.sink.Tables)
	for _, t := range p.tables {
		if published(t.Ref) && len(p.graph.ByChild[t.Ref.Folded()]) > 0 {
			children = append(children, t.Ref)
		}
	}
	var indexed []tablename.Ref
	err = p.source.Sample(ctx, children, 0, func(t tablename.Ref, e *event.Event, err error) error {
		if err != nil {
			return nil // other checks report unreadable tables and invalid rules
		}
		if layout, err := p.previewer.Layout(ctx, e.Table); err == nil && len(layout.Key) > 0 && len(layout.Skipped) == 0 {
			p.layouts[t.Folded()] = &layout
			indexed = append(indexed, t)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return p.estimateBytes(ctx, indexed)
}

// estimateBytes samples the largest tables, and assumes their average message for the others.
func (p *cascadePlan) estimateBytes(ctx context.Context, tables []tablename.Ref) error {
	rows := p.source.EstimateRows(ctx, tables)
	p.unestimated = len(tables) - len(rows)
	slices.SortStableFunc(tables, func(a, b tablename.Ref) int { return cmp.Compare(rows[b], rows[a]) })
	sampled := map[tablename.Ref]int{}
	sum := 0
	err := p.source.Sample(ctx, tables[:min(len(tables), indexSampleTables)], indexSampleRows, func(t tablename.Ref, e *event.Event, err error) error {
		if err == nil {
			sampled[t] = compressedRowBytes(ctx, p.previewer, e)
			sum += sampled[t]
		}
		return nil
	})
	average := sum / max(len(sampled), 1)
	for _, t := range tables {
		links := len(p.graph.ByChild[t.Folded()])
		p.bytes += rows[t] * int64(cmp.Or(sampled[t], average)+indexRowBytes+indexLinkBytes*links)
	}
	return err
}

func compressedRowBytes(ctx context.Context, previewer *encode.Previewer, rows *event.Event) int {
	var all bytes.Buffer
	_, _ = previewer.Preview(ctx, rows, func(m *sink.Message) { // an estimate can do without rows that fail
		all.Write(m.Key)
		all.Write(m.Value)
	})
	return len(s2.EncodeSnappy(nil, all.Bytes())) / max(int(rows.Rows), 1)
}

// unserved lists the foreign keys of published tables that need full comparisons, by reason.
func (p *cascadePlan) unserved() map[string][]string {
	reasons := map[*foreignkey.Key]error{}
	for changed := true; changed; {
		changed = false
		for _, key := range p.graph.All {
			if reasons[key] == nil {
				reasons[key] = p.obstacle(key, reasons)
				changed = changed || reasons[key] != nil
			}
		}
	}
	byReason := map[string][]string{}
	for _, key := range p.graph.All {
		if reason := reasons[key]; reason != nil && p.layouts[key.Child] != nil {
			byReason[reason.Error()] = append(byReason[reason.Error()], key.String())
		}
	}
	return byReason
}

// obstacle returns why an index cannot serve a key, given the known obstacles of other keys.
func (p *cascadePlan) obstacle(key *foreignkey.Key, known map[*foreignkey.Key]error) error {
	child, parent := p.layouts[key.Child], p.layouts[key.Parent]
	if child == nil {
		return verify.NotIndexed("the sink has no comparable topic for " + key.Child.String())
	}
	err := verify.CheckIndexable(p.sink, child, key.Columns)
	for _, above := range p.graph.ByChild[key.Parent] {
		if reaches := above.OnDelete == foreignkey.Cascade && key.OnDelete != "" || key.Follows(above); !reaches {
			continue
		}
		if err = cmp.Or(err, known[above]); err != nil || parent == nil {
			continue
		}
		if parent.Filtered {
			return verify.NotIndexed("a filter leaves out rows of " + key.Parent.String())
		}
		err = verify.CheckIndexable(p.sink, parent, key.ParentColumns)
	}
	return err
}
