package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// statusTimeout limits the reads that a node answers from memory. It is below the dashboard's timeout.
const statusTimeout = 12 * time.Second

// handoverSpread is how far apart two nodes may date the same change of owner.
const handoverSpread = 10 * time.Second

// gatherStatus is gather for such a read. It does not need a current view.
func gatherStatus[T any](p peers, q *http.Request, view cluster.View, local func() T) []*reply[T] {
	ctx, cancel := context.WithTimeout(q.Context(), statusTimeout)
	defer cancel()
	return gather(ctx, p, view, peerRequest(q), func() (T, error) { return local(), nil })
}

// status returns this node's report, with each destination as its owner sees it.
func (p peers) status(q *http.Request, local func() Report) Report {
	if !p.covers(q) || q.URL.Query().Has("owner_of") {
		return local()
	}
	view, viewErr := p.client.View()
	replies := gatherStatus(p, q, view, local)
	report := replies[0].value
	report.Destinations = nil
	for i, r := range replies {
		r.value.useConfig(report.Config)
		for _, d := range r.value.Destinations {
			d.ReportedBy = r.value.Node
			d.Owner = d.Owner && i == 0
			if known := report.destination(d.Name); known == nil {
				report.Destinations = append(report.Destinations, d)
			} else if d.supersedes(known) {
				*known = d
			}
		}
	}
	for _, r := range replies {
		node := r.describe()
		node.Version = r.value.Version
		node.Error = cmp.Or(node.Error, hiddenError(&r.value, &report))
		node.Warning = strings.Join(nodeWarnings(r, replies, &report), ". ")
		report.Nodes = append(report.Nodes, node)
		for name, owner := range view.Owners {
			d := report.destination(name)
			if r.failed() && owner.Session == r.node.Session && d != nil && d.State == Standby {
				d.Error = node.Error
			}
		}
	}
	// Only outdated nodes have these, and their warnings say so.
	report.Destinations = slices.DeleteFunc(report.Destinations, func(d Destination) bool {
		lacks := func(r *reply[Report]) bool { return r.err == nil && r.value.destination(d.Name) == nil }
		return d.Warning != "" && d.OwnerNode == "" && slices.ContainsFunc(replies, lacks)
	})
	report.Nodes[0].Name = report.Node // the view lacks it before it has joined
	report.Nodes[0].Error = cmp.Or(errcode.Text(viewErr), report.Nodes[0].Error)
	sortNodes(report.Nodes)
	return report
}

// useConfig gives the commands in another node's report the path of this node's file.
func (r *Report) useConfig(path string) {
	if r.Config == path || r.Config == "" || path == "" {
		return
	}
	flag := func(path string) []byte {
		quoted, _ := json.Marshal(" -c " + errcode.ShellWord(path))
		return quoted[1 : len(quoted)-1]
	}
	data, _ := json.Marshal(r.Destinations) // they came as JSON
	var rewritten []Destination
	if json.Unmarshal(bytes.ReplaceAll(data, flag(r.Config), flag(path)), &rewritten) == nil {
		r.Destinations = rewritten
	}
}

// nodeWarnings returns the problems of a node that do not affect health yet.
func nodeWarnings(r *reply[Report], all []*reply[Report], whole *Report) (warnings []string) {
	if names := slices.Sorted(maps.Keys(r.node.Problems)); len(names) > 0 {
		warnings = append(warnings, "cannot use the source or a sink of "+strings.Join(names, ", ")+"; see its log")
	}
	var differing []string
	for _, d := range r.value.Destinations {
		running := whole.destination(d.Name).OutputDigest
		bothKnown := d.OutputDigest != "" && running != ""
		if d.Warning != "" {
			warnings = append(warnings, d.Warning)
		} else if bothKnown && d.OutputDigest != running {
			differing = append(differing, d.Name)
		}
	}
	if len(differing) > 0 {
		warnings = append(warnings, "its output settings for "+strings.Join(differing, ", ")+
			" differ from the owner's, so a takeover would change the messages or fail; give all nodes the same file, and reload")
	}
	// A node that has crashed is still listed for a while after its restart, but does not answer.
	isNamesake := func(other *reply[Report]) bool {
		return other != r && other.err == nil && other.node.Name == r.node.Name
	}
	if r.err == nil && slices.ContainsFunc(all, isNamesake) {
		warnings = append(warnings, "another node has the same name; give each its own in meta")
	}
	return warnings
}

func sortNodes(nodes []Node) {
	slices.SortStableFunc(nodes, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
}

func (r *Report) destination(name string) *Destination {
	return lists.Find(r.Destinations, func(d Destination) bool { return d.Name == name })
}

// supersedes reports whether d comes from a more recent owner than other.
func (d *Destination) supersedes(other *Destination) bool {
	if d.State == Standby {
		return other.Warning != "" && d.Warning == ""
	}
	return other.State == Standby || d.Epoch > other.Epoch
}

// hiddenError returns an error of one node that the cluster's report does not show.
func hiddenError(node, whole *Report) string {
	for _, d := range node.Destinations {
		if d.Error != "" && whole.destination(d.Name).Error == "" {
			return d.Error
		}
	}
	return ""
}

// history returns the series of each destination from its owner.
func (p peers) history(q *http.Request, local func() []series) []series {
	if !p.covers(q) {
		return local()
	}
	view, _ := p.client.View()
	all := []series{}
	for _, r := range gatherStatus(p, q, view, local) {
		for _, s := range r.value {
			if view.Owners[s.Destination].Session == r.node.Session {
				all = append(all, s)
			}
		}
	}
	return all
}

// events returns the newest events of the nodes that answer.
func (p peers) events(q *http.Request, local func() []event) []event {
	if !p.covers(q) {
		return local()
	}
	view, _ := p.client.View()
	all := []event{}
	for _, r := range gatherStatus(p, q, view, local) {
		for _, e := range r.value {
			e.Node = r.node.Name
			if !slices.ContainsFunc(all, e.isSameHandover) {
				all = append(all, e)
			}
		}
	}
	return newestEvents(all)
}

// isSameHandover reports whether two nodes have seen the same change of owner. Only one of
// them may have seen the moment without an owner, so the former owner does not count.
func (e *event) isSameHandover(other event) bool {
	if e.Kind != ownerChanged || e.topic() != other.topic() || e.Node == other.Node {
		return false
	}
	_, owner, _ := strings.Cut(e.Message, " to ")
	return strings.HasSuffix(other.Message, " to "+owner) && e.Time.Sub(other.Time).Abs() < handoverSpread
}

// newestEvents sorts the events of several nodes, and keeps as many as one node does. It drops repairs first.
func newestEvents(all []event) []event {
	slices.SortStableFunc(all, func(a, b event) int { return b.Time.Compare(a.Time) })
	for i := len(all) - 1; i >= 0 && len(all) > keptEvents; i-- {
		if all[i].Repairs != "" {
			all = slices.Delete(all, i, i+1)
		}
	}
	return all[:min(len(all), keptEvents)]
}

// tables returns one page of all nodes' tables. Each node sends its tables up to the end of that page.
func (p peers) tables(q *http.Request, query tableQuery, local func(tableQuery) tablePage) tablePage {
	if !p.covers(q) {
		return local(query)
	}
	head := query
	head.offset = 0
	head.limit = query.offset + query.limit
	values := q.URL.Query()
	values.Del("offset")
	values.Set("limit", strconv.Itoa(head.limit))
	request := peerRequest(q)
	request.Target = q.URL.Path + "?" + values.Encode()

	view, _ := p.client.View()
	var all []Table
	var matched, total int
	var warnings []string
	for _, r := range gather(q.Context(), p, view, request, func() (tablePage, error) { return local(head), nil }) {
		for _, t := range r.value.Tables {
			all = append(all, *t)
		}
		matched += r.value.Matched
		total += r.value.Total
		if r.err != nil {
			warnings = append(warnings, "the tables of node "+r.node.Name+" are not listed")
		} else if r.value.Warning != "" {
			warnings = append(warnings, r.value.Warning)
		}
	}
	slices.SortFunc(all, compareNames)
	page := query.page(all)
	page.Matched = matched
	page.Total = total
	page.Warning = strings.Join(warnings, "\n")
	return page
}
