package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// reload checks the files of all nodes, and then applies what they have checked. It never
// rolls back, because that could remove a mask.
func (p peers) reload(q *http.Request, c Controller, request ReloadRequest) (ReloadResult, error) {
	if !p.covers(q) {
		result, err := c.Reload(q.Context(), request)
		if result.Applied && p.node != nil && !isLocal(q) {
			result.Errors = append(result.Errors, p.node.NodesWithOtherSettings(q.Context(), result.Changes, nil)...)
		}
		return result, err
	}
	view, err := p.client.View()
	if err != nil {
		return ReloadResult{}, fmt.Errorf("the nodes are unknown, so nothing was changed (--local reloads only this one): %w", err)
	}
	onAll := func(ctx context.Context, step ReloadRequest) []*reply[ReloadResult] {
		call := peerRequest(q)
		call.ContentType = "application/json"
		call.Body, _ = json.Marshal(step) // the type has no value that could fail
		call.Changes = !step.DryRun
		return gather(ctx, p, view, call, func() (ReloadResult, error) { return c.Reload(ctx, step) })
	}
	check := request
	check.DryRun = true
	replies := onAll(q.Context(), check)
	if err := requireAgreement(replies); err != nil {
		return ReloadResult{}, err
	}
	if request.DryRun {
		return mergeReloads(replies, view), nil
	}
	request.Digest = replies[0].value.Digest
	// A client that hangs up must not leave some nodes with the old settings.
	replies = onAll(context.WithoutCancel(q.Context()), request)
	after, _ := p.client.View()
	for _, node := range after.Nodes {
		if _, asked := view.Node(node.Session); !asked && !node.Self {
			replies = append(replies, &reply[ReloadResult]{node: node, err: errcode.Errorf("%w: it joined during the reload", ErrConflict).WithFix("reload again")})
		}
	}
	var asked []int64
	for _, r := range replies {
		if !errors.Is(r.err, cluster.ErrNoAddress) {
			asked = append(asked, r.node.Session)
		}
	}
	result := mergeReloads(replies, after)
	result.Errors = append(result.Errors, p.node.NodesWithOtherSettings(q.Context(), result.Changes, asked)...)
	return result, nil
}

// requireAgreement returns nil if all nodes with an address have accepted the same settings.
func requireAgreement(replies []*reply[ReloadResult]) error {
	byError := map[string][]string{}
	byDigest := map[string][]string{}
	for _, r := range replies {
		if r.failed() {
			text := strings.Replace(errcode.Text(r.err), ErrOrder.Error()+", so nothing was changed: ", "", 1)
			byError[text] = append(byError[text], r.node.Name)
		} else if r.err == nil {
			byDigest[r.value.Digest] = append(byDigest[r.value.Digest], r.node.Name)
		}
	}
	var lines []string
	for _, text := range slices.Sorted(maps.Keys(byError)) {
		code := errcode.Parse(text).Code
		lines = append(lines, code.Prefix(fmt.Sprintf("on %q: %s", byError[text], text)))
	}
	if len(lines) > 0 {
		return fmt.Errorf("%w, so nothing was changed on any node:\n%s", ErrOrder, strings.Join(lines, "\n"))
	}
	if len(byDigest) == 1 {
		return nil
	}
	for _, names := range byDigest {
		lines = append(lines, fmt.Sprintf("%q", names))
	}
	slices.Sort(lines)
	return errcode.ClusterSettingsDiffer.Errorf("%w, so nothing was changed: the pipelines' settings differ between the nodes %s", ErrOrder, strings.Join(lines, " and "))
}

func mergeReloads(replies []*reply[ReloadResult], view cluster.View) ReloadResult {
	result := ReloadResult{Config: replies[0].value.Config, Digest: replies[0].value.Digest}
	for _, r := range replies {
		result.Applied = result.Applied || r.value.Applied
		result.Changes = lists.AppendNew(result.Changes, r.value.Changes...)
		result.Actions = lists.AppendNew(result.Actions, r.value.Actions...)
		result.Warnings = lists.AppendNew(result.Warnings, r.value.Warnings...)
		result.Repeated = lists.AppendNew(result.Repeated, r.value.Repeated...)
		result.Errors = lists.AppendNew(result.Errors, r.value.Errors...)
		node := r.describe()
		node.Outcome = reloadOutcome(r)
		result.Nodes = append(result.Nodes, node)
		if r.failed() {
			result.Errors = append(result.Errors, "node "+node.Name+": "+node.Error)
		}
	}
	sortNodes(result.Nodes)
	for _, name := range slices.Sorted(maps.Keys(view.Owners)) {
		owner := view.Owners[name]
		if owner.URL == "" && !owner.Self {
			result.NotChecked = append(result.NotChecked, NotChecked{Destination: name, Owner: owner.Name})
		}
	}
	return result
}

func reloadOutcome(r *reply[ReloadResult]) string {
	switch {
	case errcode.Of(r.err) == errcode.ClusterResultUnknown:
		return "unknown"
	case r.failed():
		return "not applied"
	case r.err != nil:
		return "not checked"
	case r.value.Applied:
		return "applied"
	}
	return "checked"
}
