package state

import (
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// SnapshotReport combines the saved snapshot queue with the reader's progress.
func SnapshotReport(st snapshot.Status, at connector.Snapshot) *admin.Snapshot {
	out := &admin.Snapshot{
		State: at.State.String(), Table: at.Table, Tables: int64(at.Tables),
		Chunks: int64(st.Chunks), Bytes: st.Bytes, Queue: []admin.SnapshotOrder{}, Waits: strings.TrimPrefix(st.Waits, SinkPrefix),
	}
	if p := st.Progress; p != nil { // known even before the reader starts
		out.Rows, out.Done = p.Rows, p.Done
	}
	for _, e := range st.Ended {
		if !e.Cancelled {
			out.Finished = e.Request.ID
		}
		out.Ended = append(out.Ended, admin.SnapshotResult{
			ID: e.Request.ID, Rows: e.Rows, Tables: int64(e.Tables), Canceled: e.Cancelled, Acknowledged: !slices.Contains(st.Unacknowledged, e.Request.ID),
			Patterns: e.Request.Tables, Repairs: repairedTable(&e.Request),
		})
	}
	if r := at.Report; r != nil {
		out.EstimatedRows, out.RowsPerSecond, out.SecondsLeft = max(r.EstimatedRows, out.Rows), int64(r.RowsPerSecond), int64(r.Left.Seconds())
		for _, t := range r.Tables {
			out.TableProgress = append(out.TableProgress, admin.SnapshotTable{
				Table: t.Table, State: t.State, Rows: t.Rows, EstimatedRows: t.EstimatedRows, SecondsLeft: int64(t.Left.Seconds()), Error: errcode.Line(t.Err),
			})
		}
	}
	if !at.Since.IsZero() {
		out.Since = at.Since.UTC().Format(time.RFC3339)
	}
	out.Warning = strings.Join(strings.Fields(at.Warning), " ")
	out.Error = errcode.Line(at.Err)
	for _, r := range st.Queue {
		q := admin.SnapshotOrder{ID: r.ID, Reason: r.Reason, Tables: r.Tables, Where: r.Where, At: r.At.UTC().Format(time.RFC3339)}
		if r.Repair != nil {
			q.Tables = []string{repairedTable(&r)}
		}
		for _, c := range r.Recipients() {
			q.Sinks = append(q.Sinks, strings.TrimPrefix(c, SinkPrefix))
		}
		out.Queue = append(out.Queue, q)
	}
	return out
}

// repairedTable returns the table of a repair, or "" for another request.
func repairedTable(r *snapshot.Request) string {
	if r.Repair == nil {
		return ""
	}
	return tablename.Name(r.Repair.Table).String()
}
