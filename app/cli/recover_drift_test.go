package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
)

func TestAppliedMeansThatSomethingWas(t *testing.T) {
	type records = []admin.SinkDrift
	now := time.Now()
	record := func(d admin.Drift) admin.SinkDrift {
		return admin.SinkDrift{Destination: "shop", Sink: "out", Drift: d}
	}
	held := record(admin.Drift{Table: "shop.copy", Cause: "held_back", Last: now, Fix: "name it in tables"})
	cascade := record(admin.Drift{Table: "shop.items", Cause: "cascade", Last: now})
	later := record(admin.Drift{Table: "shop.items", Cause: "cascade", Last: now.Add(time.Second)})
	dropped := record(admin.Drift{Table: "shop.old", Cause: "drop", Automatic: true})
	counted := record(admin.Drift{Table: "shop.old", Cause: "drop", NeedsApproval: true, DeletesWaiting: 9})
	for name, c := range map[string]struct {
		choice                 string
		before, covered, after records
		code                   int
		want                   []string
	}{
		"no records":       {"acknowledge", nil, nil, nil, 0, []string{"nothing to acknowledge", "!Applied"}},
		"cleared":          {"acknowledge", records{cascade}, records{cascade}, nil, 0, []string{"Applied."}},
		"a later event":    {"acknowledge", records{cascade}, records{later}, records{later}, 0, []string{"Applied."}},
		"held back":        {"acknowledge", records{held}, nil, records{held}, 1, []string{"only its fix ends this record\n    name it in tables", "!Applied"}},
		"one of two":       {"acknowledge", records{held, cascade}, records{cascade}, records{held}, 1, []string{"Applied only in part.", "!Applied."}},
		"approved":         {"delete", records{counted}, records{counted}, records{dropped}, 0, []string{"Applied."}},
		"already approved": {"delete", records{dropped}, nil, records{dropped}, 0, []string{"nothing is left to delete", "!Applied"}},
		"counted since":    {"delete", records{dropped}, nil, records{counted}, 1, []string{"need a new approval", "!Applied"}},
	} {
		t.Run(name, func(t *testing.T) {
			var chosen atomic.Bool
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				var answer any = admin.RecoverResult{Drift: c.before}
				switch {
				case !strings.HasSuffix(q.URL.Path, "/recover"):
					answer = admin.Report{Destinations: []admin.Destination{{Name: "shop"}}}
				case q.Method == http.MethodPost:
					chosen.Store(true)
					answer = admin.RecoverResult{Drift: c.covered}
				case chosen.Load():
					answer = admin.RecoverResult{Drift: c.after}
				}
				_ = json.NewEncoder(w).Encode(answer)
			}))
			defer server.Close()
			path, _ := settings(t)
			code, out, errs := call(t, "", "recover", "-c", path, "--admin", server.URL, "--destination", "shop", "--choice", c.choice, "--yes")
			expectText(t, out, c.want...)
			if code != c.code {
				t.Errorf("exit code %d, want %d: %s", code, c.code, errs)
			}
		})
	}
}
