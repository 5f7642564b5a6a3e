package admin

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	defaultPageSize = 50
	maxPageSize     = 1000
	tablesMaxAge    = 2 * time.Second
	tablesTimeout   = time.Minute
)

// Table is a table as one sink publishes it. Its State is "" without auto_repair, and
// its Sink is "" in a destination that has only clients.
type Table struct {
	SinkTableState
	Rows          int64   `json:"rows"` // confirmed since the sink started
	RowsPerSecond float64 `json:"rows_per_second"`
}

// tablePage is a part of the tables that match a query.
type tablePage struct {
	Tables  []*Table `json:"tables"`
	Offset  int      `json:"offset"`
	Matched int      `json:"matched"`
	Total   int      `json:"total"`
	Warning string   `json:"warning,omitempty"` // why the list may be incomplete
}

// tableCache shares one list among requests, so that a search does not rebuild it.
type tableCache struct {
	list func(context.Context) ([]Table, error)

	mu      sync.Mutex
	tables  []Table // by name; replaced, never changed
	err     error
	expires time.Time
}

func (c *tableCache) get(ctx context.Context) ([]Table, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.list == nil || time.Now().Before(c.expires) {
		return c.tables, c.err
	}
	ctx, cancel := context.WithTimeout(ctx, tablesTimeout)
	defer cancel()
	c.tables, c.err = c.list(ctx)
	slices.SortFunc(c.tables, compareNames)
	c.expires = time.Now().Add(tablesMaxAge)
	return c.tables, c.err
}

func compareNames(a, b Table) int {
	return cmp.Or(strings.Compare(a.Table, b.Table), strings.Compare(a.Destination, b.Destination), strings.Compare(a.Sink, b.Sink))
}

type tableQuery struct {
	words         []string // in lower case
	state, sort   string
	offset, limit int
}

func parseTableQuery(values url.Values, maxLimit int) (q tableQuery, err error) {
	q = tableQuery{words: strings.Fields(strings.ToLower(values.Get("search"))), state: values.Get("state"), sort: values.Get("sort")}
	states := []string{TableEqual, TableUnchecked, TableRepairing, TableNeedsApproval, TableCannotConverge, TableKept}
	if q.state != "" && !slices.Contains(states, q.state) {
		return q, errcode.Errorf("%w: unknown state %q", ErrOrder, q.state).WithFixf("use one of: %s", strings.Join(states, ", "))
	}
	if q.sort != "" && q.sort != "name" && q.sort != "rate" {
		return q, errcode.Errorf("%w: unknown sort %q", ErrOrder, q.sort).WithFix("use name or rate")
	}
	if q.offset, err = queryNumber(values, "offset", 0, math.MaxInt32); err != nil {
		return q, err
	}
	q.limit, err = queryNumber(values, "limit", defaultPageSize, maxLimit)
	return q, err
}

func queryNumber(values url.Values, name string, fallback, most int) (int, error) {
	text := values.Get(name)
	if text == "" {
		return fallback, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n > most {
		return 0, errcode.Errorf("%w: %s is %q", ErrOrder, name, text).WithFixf("use a number from 0 to %d", most)
	}
	return n, nil
}

func (q *tableQuery) matches(t *Table) bool {
	for _, word := range q.words {
		hasWord := func(name string) bool { return strings.Contains(strings.ToLower(name), word) }
		if !slices.ContainsFunc([]string{t.Table, t.Topic, t.Sink, t.Destination}, hasWord) {
			return false
		}
	}
	return q.state == "" || q.state == t.State
}

func (q *tableQuery) page(all []Table) tablePage {
	matched := []*Table{}
	for i := range all {
		if q.matches(&all[i]) {
			matched = append(matched, &all[i])
		}
	}
	if q.sort == "rate" {
		slices.SortStableFunc(matched, func(a, b *Table) int {
			return cmp.Or(cmp.Compare(b.RowsPerSecond, a.RowsPerSecond), cmp.Compare(b.Rows, a.Rows))
		})
	}
	rest := matched[min(q.offset, len(matched)):]
	return tablePage{Tables: rest[:min(q.limit, len(rest))], Offset: q.offset, Matched: len(matched), Total: len(all)}
}

// tableHandlers lists with the server's context, so that a client that hangs up does
// not cancel the list that others wait for.
func tableHandlers(ctx context.Context, r *router, cache *tableCache) {
	local := func(query tableQuery) tablePage {
		all, err := cache.get(ctx)
		page := query.page(all)
		page.Warning = errcode.Text(err)
		return page
	}
	r.HandleFunc("GET /api/tables", func(w http.ResponseWriter, q *http.Request) {
		maxLimit := maxPageSize
		if isForwarded(q) {
			maxLimit = math.MaxInt // the other node merges the pages
		}
		query, err := parseTableQuery(q.URL.Query(), maxLimit)
		if err != nil {
			refuse(w, err)
			return
		}
		extendDeadline(w, tablesTimeout)
		answer(w, http.StatusOK, r.peers.tables(q, query, local))
	})
}
