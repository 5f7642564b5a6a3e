package engine

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	// catalogMaxAge bounds how long a table that appears without DDL, as after a GRANT, goes unlisted.
	catalogMaxAge = 5 * time.Minute
	// catalogRest is the pause after a listing, as a multiple of its duration. It limits
	// the load on a source with frequent DDL.
	catalogRest       = 10
	catalogRetryDelay = 15 * time.Second
	listingTimeout    = 5 * time.Second // of a sink that waits for a listing
)

// tables is admin.Options.Tables.
func (e *Engine) tables(ctx context.Context) ([]admin.Table, error) {
	supervisors := e.supervisors()
	lists, errs := make([][]admin.Table, len(supervisors)), make([]error, len(supervisors))
	var wg sync.WaitGroup
	for i, s := range supervisors {
		p := s.localPipeline()
		if p == nil {
			continue
		}
		wg.Go(func() {
			routes, err := s.catalog.get(ctx, p)
			if err != nil {
				errs[i] = fmt.Errorf("cannot list the tables of pipeline %s: %w", s.name, err)
			}
			lists[i] = p.describeTables(routes)
		})
	}
	wg.Wait()
	return slices.Concat(lists...), errors.Join(errs...)
}

// tableRoutes has the route of each table of each sink.
type tableRoutes map[drift.SinkTable]tableRoute

type tableRoute struct {
	topic    string
	caseless bool
	outbox   bool // it has no state, and topic is a template
}

// describeTables adds traffic and mirror states. It includes dropped tables that still have drift.
func (p *pipeline) describeTables(routes tableRoutes) []admin.Table {
	states := map[drift.SinkTable]admin.TableState{}
	for _, r := range p.sinks() {
		if r.mirrors() {
			w := p.describer(r)
			for _, t := range p.Drifts.Tables(r.cfg.Name) {
				states[t.SinkTable] = w.Table(t)
			}
		}
	}
	now, tables := time.Now(), make([]admin.Table, 0, len(routes))
	add := func(name drift.SinkTable, route tableRoute) {
		var t admin.Table
		if r := p.sink(name.Sink); r != nil {
			t.Rows, t.RowsPerSecond = r.traffic.Activity(name.TableName(), now)
			if r.mirrors() && !route.outbox {
				t.State = admin.TableUnchecked
			}
		}
		if known, ok := states[name]; ok {
			t.TableState = known
		}
		t.Destination = p.Config.Name
		t.Sink = name.Sink
		t.Table = name.Name()
		t.Pattern = name.Pattern()
		t.Topic = route.topic
		tables = append(tables, t)
	}
	for name, route := range routes {
		add(name, route)
	}
	for name, known := range states {
		if _, listed := routes[name]; !listed {
			add(name, tableRoute{topic: known.Topic})
		}
	}
	return tables
}

// describer returns the describer of a sink's tables.
func (p *pipeline) describer(r *sinkRunner) drift.Describer {
	client := r.client.Identity().Client
	lost := func(f state.Failure) bool {
		return (f.Client == "" || f.Client == client) && !recovery.OnlyDelays(f.Code)
	}
	clusterKnown := r.publisher.Load().Bridge.Status().Restored
	w := state.NewDescriber(p.engine.cfg.Path(), p.currentConfig(), r.cfg.Name)
	w.Settings.Interrupted = !clusterKnown || slices.ContainsFunc(p.failures.list(), lost) || p.purgedError(client) != nil || p.readsOtherServer(r)
	return w
}

// tableCatalog caches the routes of a destination across restarts. It asks the source only
// on request, and is safe for concurrent use.
type tableCatalog struct {
	mu        sync.Mutex
	routes    tableRoutes // replaced, never changed
	err       error
	basis     catalogBasis
	expires   time.Time
	notBefore time.Time
}

// catalogBasis changes whenever the routes may have.
type catalogBasis struct {
	settings *settings
	started  time.Time // of the pipeline
	version  int64     // see state.DriftLog.TablesVersion
}

// get returns the last known routes together with an error.
func (c *tableCatalog) get(ctx context.Context, p *pipeline) (tableRoutes, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	began, basis := time.Now(), catalogBasis{p.settings.Load(), p.created, p.Drifts.TablesVersion()}
	if began.Before(c.notBefore) || basis == c.basis && began.Before(c.expires) {
		return c.routes, c.err
	}
	routes, err := listRoutes(ctx, p.source, p.History, basis.settings)
	rest := min(catalogRest*time.Since(began), catalogMaxAge)
	if err == nil {
		c.routes, c.basis, c.expires = routes, basis, began.Add(catalogMaxAge)
	} else {
		rest = max(rest, catalogRetryDelay)
	}
	c.err, c.notBefore = err, time.Now().Add(rest)
	return c.routes, c.err
}

func listRoutes(ctx context.Context, source factory.Source, history *schema.History, cfg *settings) (tableRoutes, error) {
	names, err := source.Tables(ctx, math.MaxInt)
	if err != nil {
		return nil, err
	}
	routes := tableRoutes{}
	if len(cfg.Sinks) == 0 {
		for _, name := range names {
			routes[drift.TableOf("", name.Name)] = tableRoute{}
		}
	}
	for i := range cfg.Sinks {
		if err := routes.addSink(ctx, cfg, &cfg.Sinks[i], history, names); err != nil {
			return nil, err
		}
	}
	return routes, nil
}

func (routes tableRoutes) addSink(ctx context.Context, cfg *settings, sink *config.Sink, history *schema.History, names []tablename.Ref) error {
	// Keys and partitions do not affect topics.
	previewer, err := factory.NewPreviewer(cfg.global, cfg.Destination, sink, bridge.UniqueKeys, nil)
	if err != nil {
		return err
	}
	published := factory.NewSelection(cfg.Destination, sink, history).Publishes
	for _, name := range names {
		if !published(name) {
			continue
		}
		// A table without a valid topic is listed without one. Its first change reports the error.
		to, _ := previewer.Preview(ctx, &event.Event{Table: event.TableOf(name)}, nil)
		routes[drift.TableOf(sink.Name, name.Name)] = tableRoute{to.Topic, name.Caseless, to.Outbox}
	}
	return nil
}

// tablesOf is factory.SinkEnv.TablesOf.
func (r *sinkRunner) tablesOf(ctx context.Context, topic string) (tables []tablename.Ref) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	routes, err := r.pipeline.catalog.get(ctx, r.pipeline)
	if err != nil {
		return nil
	}
	for name, route := range routes {
		if name.Sink == r.cfg.Name && route.topic == topic {
			tables = append(tables, name.TableName().WithCaseless(route.caseless))
		}
	}
	return tables
}
