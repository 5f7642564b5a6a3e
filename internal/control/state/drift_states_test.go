package state

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/verify/policy"
	"github.com/binlogmq/binlogmq/meta"
)

// oneDocument is a store for a drift log.
type oneDocument struct {
	meta.Documents
	data []byte
}

func (d *oneDocument) LoadDocument(context.Context, string, string) ([]byte, error) {
	return d.data, nil
}

func (d *oneDocument) SaveDocument(_ context.Context, _, _ string, data []byte) error {
	d.data = data
	return nil
}

func reloaded(t *testing.T, l *DriftLog) *DriftLog {
	t.Helper()
	saveErr := l.Save(t.Context())
	l, err := LoadDrift(t.Context(), l.store, "d")
	if err = errors.Join(saveErr, err); err != nil {
		t.Fatal(err)
	}
	return l
}

var (
	ordersTable = SinkTable{"k", "db", "orders"}
	repairing   = &config.Destination{Name: "d", Sinks: []config.Sink{{Name: "k", AutoRepair: config.DefaultAutoRepair()}}}
)

func TestObstacleOutlastsCascadesAndRestarts(t *testing.T) {
	l := &DriftLog{store: new(oneDocument)}
	l.Check(ordersTable, func(c *CheckedTable) { c.Checked, c.Obstacle = time.Now(), policy.Oversized })
	cascade := DriftRecord{SinkTable: ordersTable, Cause: event.DriftCascade, keyed: true}
	l.Record(cascade)
	l.ResolveKeys(ordersTable, time.Now())
	l = reloaded(t, l)
	known := l.Of(ordersTable, "")
	if len(known.Records) != 1 || known.Records[0].NeedsScan() || known.Describe("", repairing).State != admin.TableCannotConverge {
		t.Fatalf("after the repair of the parent keys: %+v", known)
	}
	l.Record(cascade)
	if !reloaded(t, l).Records("k")[0].NeedsScan() {
		t.Error("a crash lost parent keys, and no comparison follows")
	}
}

func TestAdoptionCoversWhatWasShown(t *testing.T) {
	counted := time.Now()
	for name, c := range map[string]struct {
		request admin.RecoverRequest
		active  []string
		want    error
	}{
		"without tables":          {admin.RecoverRequest{}, nil, admin.ErrOrder},
		"after a new count":       {admin.RecoverRequest{Tables: []string{"db.*"}, UpTo: counted.Add(-time.Second)}, nil, admin.ErrConflict},
		"active in another topic": {admin.RecoverRequest{Tables: []string{"db.*"}}, []string{"7"}, admin.ErrOrder},
		"silent":                  {admin.RecoverRequest{Tables: []string{"db.*"}, UpTo: counted}, []string{"8"}, nil},
	} {
		l := &DriftLog{store: new(oneDocument)}
		l.AddActiveProducers("k", c.active)
		l.Check(ordersTable, func(c *CheckedTable) {
			c.Others = OtherKeys{Keys: 2, Adoptable: 2, Counted: counted, Producers: []string{"7"}, Ends: [][2]int64{{0, 5}}}
		})
		c.request.Choice = Adopt
		err := l.ApplyChoice(t.Context(), "", repairing, c.request, new(admin.RecoverResult))
		o := reloaded(t, l).Of(ordersTable, "").Others
		if !errors.Is(err, c.want) || o.IsAdopted(0, 0, 4) != (c.want == nil) || o.IsAdopted(0, 0, 5) || o.IsAdopted(1, 0, 0) {
			t.Errorf("%s: %v, %+v", name, err, o)
		}
	}
}

func TestFullDocumentKeepsItsGuards(t *testing.T) {
	store := new(oneDocument)
	l := &DriftLog{store: store}
	l.Check(ordersTable, func(c *CheckedTable) { c.WasExcluded = true })
	for i := range 10_000 {
		l.Note(SinkTable{"k", "db", fmt.Sprint(i)}, func(c *CheckedTable) { c.Checked = time.Now() })
	}
	if kept := reloaded(t, l).Of(ordersTable, "").WasExcluded; !kept || len(store.data) > maxCheckedBytes {
		t.Errorf("exclusion kept: %v; %d bytes", kept, len(store.data))
	}
}
