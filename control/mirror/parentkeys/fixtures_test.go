package parentkeys

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/test/fixtures"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// requestedScans is a Drift without records.
type requestedScans []foreignkey.SavedName

func (*requestedScans) Cascades() []Record { return nil }
func (r *requestedScans) RequireScan(_ string, t tablename.Name) {
	*r = append(*r, foreignkey.SavedName(t))
}
func (*requestedScans) Resolve(string, tablename.Name, time.Time) {}
func (*requestedScans) Now() time.Time                            { return time.Now() }
func (*requestedScans) Save(context.Context) error                { return nil }

func TestFixtures(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		time.Sleep(100 * 365 * 24 * time.Hour) // so that every batch has an age, and keeps its time
		fixtures.Check(t, Document, func(d fixtures.Document) (any, error) {
			var scans requestedScans
			s, err := Load(t.Context(), new(meta.Memory), d.Destination, &scans, slog.New(slog.DiscardHandler))
			if err != nil {
				return nil, err
			}
			if err := s.restore(d.Data); err != nil {
				return nil, err
			}
			s.saved = -1
			saved, _ := s.changedDocument()
			return map[string]any{"saved": saved, "scans": scans}, nil
		})
	})
}
