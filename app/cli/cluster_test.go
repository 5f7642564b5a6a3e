package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// callCluster runs a command through node a. Node b owns the destination audit, and does not answer.
func callCluster(t *testing.T, line string) (code int, output string) {
	silent := errcode.ClusterNodeUnreachable.Prefix("node b does not answer")
	report := admin.Report{
		Node:  "a",
		Nodes: []admin.Node{{Name: "a", URL: "http://a", Version: "v1"}, {Name: "b", URL: "http://b", Error: silent}},
		Destinations: []admin.Destination{
			{Name: "shop", OwnerNode: "a", Owner: true},
			{Name: "audit", OwnerNode: "b", State: admin.Standby, Error: silent},
		},
	}
	report.Nodes = append(report.Nodes, admin.Node{Name: "c", URL: "http://c", Error: "the address of node c " + cluster.OtherToken})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		var answer any = report
		if strings.HasSuffix(q.URL.Path, "/recover") {
			answer = admin.RecoverResult{}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer server.Close()
	path, _ := settings(t)
	code, out, errs := call(t, "", append(strings.Fields(line), "-c", path, "--admin", server.URL)...)
	return code, out + errs
}

func TestRecoverFailsWhileAnOwnerIsSilent(t *testing.T) {
	for _, flags := range []string{"", "--choice retry", "--choice acknowledge", "--choice delete", "--choice adopt --tables shop.a"} {
		code, output := callCluster(t, "recover --yes "+flags)
		if code != 1 || !strings.Contains(output, "not checked: pipeline audit") {
			t.Errorf("%q: exit code %d:\n%s", flags, code, output)
		}
		if code, output := callCluster(t, "recover --yes --destination shop "+flags); code != 0 {
			t.Errorf("%q for the other destination: exit code %d:\n%s", flags, code, output)
		}
	}
}

func TestStatusOfOneDestinationCountsAllOfANode(t *testing.T) {
	_, output := callCluster(t, "status --destination shop")
	expectText(t, output, "node a: 1 pipeline, version v1", "node b: 1 pipeline, DOES NOT ANSWER", "node c: 0 pipelines, HAS ANOTHER TOKEN", "!audit")
}
