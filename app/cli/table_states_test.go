package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
)

// expectText checks that text has each part, and none of those that start with "!".
func expectText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if bare, absent := strings.CutPrefix(part, "!"); strings.Contains(text, bare) == absent {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

func TestStatusShowsTableStates(t *testing.T) {
	notes := &admin.SinkNotes{
		Drift:   []admin.Drift{{Table: "shop.z", Cause: "drop"}},
		Checked: []admin.CheckedTable{{Table: "shop.z"}},
	}
	for i := range 20 {
		notes.Tables = append(notes.Tables, admin.TableState{Table: fmt.Sprint("shop.a", i), State: admin.TableEqual, AbsentRows: 3})
	}
	notes.Tables = append(notes.Tables,
		admin.TableState{Table: "shop.x", State: admin.TableUnchecked},
		admin.TableState{Table: "shop.y", State: admin.TableNeedsApproval, OtherKeys: 4, Choice: "adopt", Fix: "ADOPT"},
		admin.TableState{Table: "shop.z", State: admin.TableCannotConverge, Reason: "it\x1bexpires", Fix: "COMPACT"})
	var out strings.Builder
	a := &app{out: &out}
	a.printDestination(&admin.Destination{Sinks: []admin.Sink{{Name: "out", State: "running", SinkNotes: notes}}}, time.Now())
	expectText(t, strings.Join(strings.Fields(out.String()), " "),
		"20 equal, 1 unchecked, 1 cannot converge, 1 needs approval", "shop.z: cannot converge: it expires fix COMPACT",
		"other producers' keys: 4", adoptWarning, "!fix ADOPT", "rows without a message: 60", "!shop.a0", "!shop.x")
	if got := strings.Count(out.String(), "shop.z"); got != 1 {
		t.Errorf("%d lines about shop.z, want 1", got)
	}
}

func TestStatusLimitsItsTables(t *testing.T) {
	var notes admin.SinkNotes
	for i := range maxShownTables + 2 {
		notes.Tables = append(notes.Tables, admin.TableState{Table: fmt.Sprint("shop.a", i), State: admin.TableNeedsApproval})
	}
	expectText(t, tableLines(notes, time.Now()), "shop.a9", "!shop.a10", "and 2 more")
}

func TestStoppedSinkHasNoPlainEqual(t *testing.T) {
	notes := &admin.SinkNotes{Tables: []admin.TableState{{Table: "shop.a", State: admin.TableEqual}}}
	var out strings.Builder
	a := &app{out: &out}
	a.printDestination(&admin.Destination{Sinks: []admin.Sink{{Name: "out", State: "stopped", SinkNotes: notes}}}, time.Now())
	expectText(t, out.String(), "1 last equal (the sink is not publishing)")
}

// recoverServer is the admin API of a process with the sink shop/out.
type recoverServer struct {
	tables    []admin.TableState
	sinkError string
	refusal   string
	other     admin.Destination // also in the status
}

// run calls recover, and also returns the choices that it sent.
func (p recoverServer) run(t *testing.T, input string, flags ...string) (code int, output string, sent []admin.RecoverRequest) {
	var result admin.RecoverResult
	for _, table := range p.tables {
		result.Tables = append(result.Tables, admin.SinkTableState{Destination: "shop", Sink: "out", TableState: table})
		if table.Choice == "delete" {
			result.Drift = append(result.Drift, admin.SinkDrift{Destination: "shop", Sink: "out", Table: table.Table, NeedsApproval: true})
		}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		var answer any = result
		var request admin.RecoverRequest
		if !strings.HasSuffix(q.URL.Path, "/recover") {
			answer = admin.Report{Destinations: []admin.Destination{{Name: "shop", Sinks: []admin.Sink{{Name: "out", Error: p.sinkError}}}, p.other}}
		} else if json.NewDecoder(q.Body).Decode(&request) == nil {
			if sent = append(sent, request); p.refusal != "" {
				w.WriteHeader(http.StatusConflict)
				answer = admin.Answer{Error: p.refusal}
			}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	path, _ := settings(t)
	code, out, errs := call(t, input, append([]string{"recover", "-c", path, "--admin", server.URL, "--destination", "shop"}, flags...)...)
	server.Close()
	return code, out + errs, sent
}

func TestRecoverAgreesWithStatus(t *testing.T) {
	for want, d := range map[string]admin.Destination{
		"the reader is stuck":     {Name: "shop", Error: "the reader is stuck"},
		"the store is down":       {Name: "shop", State: admin.Standby, Error: "the store is down"},
		"the table is locked":     {Name: "shop", Snapshot: &admin.Snapshot{Error: "the table is locked"}},
		"still needed by archive": {Name: "shop", Retention: &admin.Retention{Purged: true, NeededBy: "archive"}},
		"see: binlogmq status":    {Name: "unselected", Error: "it has stopped"},
	} {
		_, out, _ := recoverServer{other: d}.run(t, "")
		expectText(t, out, want, "!nothing to recover")
	}
}

func TestRecoverNamesWhatNeedsAnOperator(t *testing.T) {
	for want, p := range map[string]recoverServer{
		"nothing to recover": {tables: []admin.TableState{{Table: "shop.a", State: admin.TableRepairing}}},
		"compact it":         {tables: []admin.TableState{{Table: "shop.a", State: admin.TableCannotConverge, Fix: "compact it"}}},
		adoptWarning:         {tables: []admin.TableState{{Table: "shop.a", State: admin.TableNeedsApproval, Choice: "adopt"}}},
		"recreate it":        {sinkError: "[KAFKA_TOPIC_DELETED] the topic was deleted; fix: recreate it"},
		"--sink out --choice delete\n": {tables: []admin.TableState{
			{Table: "shop.a", State: admin.TableNeedsApproval, Choice: "delete"}, {Table: "shop.b", State: admin.TableNeedsApproval, Choice: "delete"},
		}},
	} {
		code, out, sent := p.run(t, "", "--yes")
		if expectText(t, out, want); want != "nothing to recover" {
			expectText(t, out, "!nothing to recover")
		}
		if code != 0 || len(sent) > 0 {
			t.Errorf("%s: exit code %d, requests %+v", want, code, sent)
		}
	}
}

func TestAdopt(t *testing.T) {
	counted := time.Now()
	p := recoverServer{tables: []admin.TableState{
		{Table: "shop.a1", OtherKeys: 5, AdoptableKeys: 3, Counted: counted},
		{Table: "shop.a2", OtherKeys: 1, AdoptableKeys: 1, Counted: counted.Add(-time.Hour)},
		{Table: "shop.live", OtherKeys: 9, Counted: counted.Add(time.Hour)},
	}}
	code, out, sent := p.run(t, "yes\n", "--choice=adopt", "--tables=shop.a*")
	expectText(t, out, "shop.a1: DELETES 3 of 5 keys", adoptWarning, "!shop.live")
	if code != 0 || len(sent) != 1 || !sent[0].UpTo.Equal(counted) || !slices.Equal(sent[0].Tables, []string{"shop.a*"}) {
		t.Errorf("exit code %d, requests %+v", code, sent)
	}

	p.refusal = "the producer is active"
	for tables, want := range map[string]string{"": "needs --tables", "shop.a1": "not confirmed", "shop.none": "nothing to adopt", "shop.live": p.refusal} {
		_, out, sent := p.run(t, "no\n", "--choice=adopt", "--tables="+tables)
		if expectText(t, out, want); (len(sent) > 0) != (want == p.refusal) {
			t.Errorf("--tables=%s sent %+v", tables, sent)
		}
	}
}

func TestDeletedTopicShowsOnlyItsTable(t *testing.T) {
	table := admin.TableState{Table: "shop.a", State: admin.TableRepairing}
	for automatic, want := range map[bool]string{true: "!*.*", false: "*.*"} {
		drift := admin.Drift{Table: "*.*", Automatic: automatic}
		var out strings.Builder
		r := &recoverRun{app: &app{out: &out, outIsTerminal: true}}
		notes := &admin.SinkNotes{Drift: []admin.Drift{drift}, Tables: []admin.TableState{table}}
		r.printDestination(&admin.Destination{Sinks: []admin.Sink{{SinkNotes: notes}}}, time.Now())
		expectText(t, out.String(), "1 repairing", want)

		out.Reset()
		r.output.Drift, r.output.Tables = []admin.SinkDrift{{Drift: drift}}, []admin.SinkTableState{{TableState: table}}
		r.printTables()
		expectText(t, out.String(), "shop.a: repairing", want)
	}
}
