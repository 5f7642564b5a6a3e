package snapshotter

import (
	"context"
	"errors"
	"hash/fnv"
	"slices"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// table is a table that is being read.
type table struct {
	name tablename.Name
	tableState

	sizer      tableread.Sizer
	omitter    snapshot.ColumnOmitter
	failure    failure
	speed      speed
	superseded int64     // rows that the stream delivered instead
	chunks     int       // read by this job
	restarts   int       // of a keyless scan that had published rows
	splitAfter time.Time // delays splitting after a failure
}

// tableState is the part of a table that is saved.
type tableState struct {
	key    []string // nil before the first chunk, and for a keyless table
	spans  []*span  // none once the table is finished
	rows   int64
	offset int // images of a repair that are done
}

// span is a key range that remains to be read. Its range is immutable.
type span struct {
	snapshot.Range
	busy  bool // a worker has it
	short bool // not worth splitting
}

// replace returns the spans with others in place of old.
func (t *tableState) replace(old *span, with ...*span) []*span {
	i := slices.Index(t.spans, old)
	return slices.Concat(t.spans[:i], with, t.spans[i+1:])
}

// upgrade converts the progress of versions that read one table at a time.
func upgrade(p snapshot.Progress) snapshot.Progress {
	if p.Table != nil {
		p.Active = []snapshot.TableProgress{{Table: *p.Table, Key: p.Key, Ranges: []snapshot.Range{{Last: p.Last, Most: p.Most}}}}
		p.Table, p.Key, p.Last, p.Most = nil, nil, nil, nil
	}
	return p
}

// restore continues from saved progress, unless it is for other captured tables.
func (j *job) restore(saved snapshot.Progress) {
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(j.Numbering)) // never fails
	captured := strconv.FormatUint(hash.Sum64(), 36)
	if saved.Of != captured && (saved.Of != "" || saved.Begun()) {
		j.log.Warn("snapshot restarted", "hint", "the captured tables changed, or an unrecognized statement may have moved rows")
		j.interrupted[j.request.ID] = true
		saved = snapshot.Progress{Step: saved.Step, Request: saved.Request, Noted: saved.Noted, Rows: saved.Rows}
	}
	saved = upgrade(saved)
	j.progress = saved
	j.progress.Of, j.progress.Active = captured, nil
	for _, p := range saved.Active {
		state := tableState{key: p.Key, rows: p.Rows, offset: p.Offset}
		for _, r := range p.Ranges {
			state.spans = append(state.spans, &span{Range: r})
		}
		j.activate(tablename.Name(p.Table), state)
	}
}

// activate starts or resumes a table.
func (j *job) activate(name tablename.Name, state tableState) *table {
	j.log.Debug("snapshot table started", "table", name.String(), "resumed", len(state.spans) > 0)
	if len(state.spans) == 0 {
		state.spans = []*span{{}}
	}
	t := &table{name: name, tableState: state, sizer: tableread.NewSizer(int(j.Limits.ChunkBytes), j.ChunkRows), speed: newSpeed(state.rows)}
	j.active = append(j.active, t)
	if last := j.progress.Upto; last == nil || last.Before(snapshot.SavedName(name)) {
		j.progress.Upto = new(snapshot.SavedName(name))
	}
	return t
}

func (j *job) currentProgress() snapshot.Progress { return j.progressWith(nil, tableState{}) }

// progressWith returns the progress that results if changed gets a new state.
func (j *job) progressWith(changed *table, next tableState) snapshot.Progress {
	p := j.progress
	for _, t := range j.active {
		state := t.tableState
		if t == changed {
			state = next
			p.Rows += next.rows - t.rows
		}
		if len(state.spans) == 0 {
			p.Done++
			p.Again = slices.DeleteFunc(slices.Clone(p.Again), func(a snapshot.SavedName) bool {
				return sameTable(t.name, tablename.Name(a), j.caseless)
			})
			continue
		}
		saved := snapshot.TableProgress{Table: snapshot.SavedName(t.name), Key: state.key, Rows: state.rows, Offset: state.offset}
		for _, s := range state.spans {
			saved.Ranges = append(saved.Ranges, s.Range)
		}
		p.Active = append(p.Active, saved)
	}
	return p
}

// save runs one write to the snapshot log. If someone else changed the saved
// progress, it stops the job, and a new one continues from there.
func (j *job) save(write func() error) error {
	err := snapshot.ErrEnded
	if saved := j.Store.Status().Progress; saved != nil && saved.Step == j.progress.Step {
		err = write()
	}
	if errors.Is(err, snapshot.ErrEnded) {
		j.stop()
	}
	if err == nil {
		j.progress.Step++
		j.unsavedSince = time.Time{}
	}
	return err
}

// saveProgress saves progress that produced no rows.
func (j *job) saveProgress(ctx context.Context) error {
	if err := ctx.Err(); err != nil { // a stopped job may be out of date
		return err
	}
	return j.save(func() error { return j.Store.Advance(ctx, j.currentProgress()) })
}
