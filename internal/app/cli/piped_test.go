package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
)

func TestTableStatesOnlyAppendToPipedStatus(t *testing.T) {
	status := func(tables ...admin.TableState) string {
		var out strings.Builder
		sink := admin.Sink{Name: "out", Error: "it failed; fix: retry", SinkNotes: &admin.SinkNotes{Drift: []admin.Drift{{Table: "shop.a"}}, Tables: tables}}
		(&app{out: &out}).printDestination(&admin.Destination{Sinks: []admin.Sink{sink, sink}}, time.Time{})
		return out.String()
	}
	if got := status(admin.TableState{Table: "shop.a", State: admin.TableCannotConverge, Fix: "compact it"}); !strings.HasPrefix(got, status()) {
		t.Errorf("got:%s\nwant it to start with:%s", got, status())
	}
}

func TestPipedRefusalOfReload(t *testing.T) {
	const answer = "[CONTROL_CHECK_FAILED] invalid request, so nothing was changed:\n[SOURCE_PRIVILEGE_MISSING] no SELECT"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Method == http.MethodPost {
			w.WriteHeader(http.StatusBadRequest)
		}
		_ = json.NewEncoder(w).Encode(admin.Answer{Error: answer})
	}))
	defer server.Close()
	want := "binlogmq: [CLI_ADMIN_REJECTED] " + server.URL + " rejected the request (HTTP 400): " + answer + "\n"
	if code, out, errs := call(t, "", "reload", "--admin", server.URL); code != 1 || out != "" || errs != want {
		t.Errorf("exit code %d, stdout %q, stderr %q; want stderr %q", code, out, errs, want)
	}
}
