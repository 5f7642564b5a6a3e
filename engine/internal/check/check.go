// Package check tests a configuration against its saved state, sources and brokers. It
// builds the components of a run, but takes no lock and saves nothing.
package check

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/memlimit"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
)

// Options are what a check needs from the engine.
type Options struct {
	Logger     *slog.Logger // may be nil
	State      meta.Backend // nil opens the configured store
	Drivers    *factory.Drivers
	AdminFiles func(context.Context, *config.Admin) error
	Revision   func(*config.Config, *config.Destination) state.Revision

	EstimateLoad bool
}

// All checks a whole configuration.
func All(ctx context.Context, cfg *config.Config, opts Options) []Finding {
	c := &checker{section: "configuration", stamp: opts.Revision, estimateLoad: opts.EstimateLoad}
	for _, refusal := range cfg.Refusals() { // unlike failed, this keeps the lines of a fix apart
		c.add(finding.FromError(SeverityError, "", refusal))
	}
	if len(cfg.Refusals()) == 0 { // with refusals, it was loaded and is resolved
		var err error
		cfg, err = cfg.Resolve()
		if c.failed(err) {
			return c.findings
		}
	}
	if c.failed(factory.CheckImports(cfg)) {
		return c.findings
	}
	c.cfg, c.log = cfg, cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	c.server = server.New(server.Options{})
	defer func() { _ = c.server.Stop(context.WithoutCancel(ctx)) }() // it has no cursors to save
	for _, w := range cfg.Warnings() {
		c.add(Finding{Severity: SeverityWarning, Message: w.Message, Location: w.Key, Fix: w.Hint})
	}
	if cfg.Canal != nil {
		_, err := factory.NewCanalServer(cfg, c.server, c.log)
		c.failed(err)
	}
	c.failed(opts.AdminFiles(ctx, &cfg.Admin))
	c.sharedPulsarTopics()
	c.sharedFiles()
	c.memory("/")
	if c.store = opts.State; c.store == nil {
		c.step(ctx, "the state store", c.openState)
		c.stateUnknown = c.sectionFailed()
		defer func() { _ = c.store.Close() }() // opened for reading only
	}
	for i := range cfg.Destinations {
		c.destination(ctx, &cfg.Destinations[i])
	}
	c.reportPulsarSetup()
	return c.findings
}

type checker struct {
	cfg     *config.Config
	log     *slog.Logger
	store   meta.Backend
	drivers *factory.Drivers
	server  *server.Server // never started; bridges need a client
	update  *Update        // set while a reload is checked

	estimateLoad bool
	stateUnknown bool // store is empty because the real one cannot be read

	stamp func(*config.Config, *config.Destination) state.Revision // nil in a reload, which chooses one now

	section    string
	findings   []Finding
	isLasting  map[int]bool // by index in findings; nil except in a reload
	topicUsers map[topicUse]string

	kafkaTopics map[kafkaName]sinkTopic // of the sinks so far; see topicCollisions

	indexBytes int64 // estimated for the sinks so far

	pulsarNeeds []pulsarsetup.Namespace
}

// add records findings. It drops an error that an earlier step of the section has found.
func (c *checker) add(found ...Finding) {
	for _, f := range found {
		f.Section, f.Severity = c.section, cmp.Or(f.Severity, SeverityInfo)
		if f.Severity != SeverityError || !slices.Contains(c.findings, f) {
			c.findings = append(c.findings, f)
		}
	}
}

func (c *checker) warn(problem, fix string) {
	c.add(Finding{Severity: SeverityWarning, Message: problem, Fix: fix})
}

// warnOf records an error that does not prevent a run, after what it means.
func (c *checker) warnOf(meaning string, err error) {
	c.add(finding.FromError(SeverityWarning, "", fmt.Errorf("%s: %w", meaning, errcode.Quote(err))))
}

func (c *checker) infof(format string, args ...any) {
	c.add(Finding{Message: fmt.Sprintf(format, args...)})
}

// failed records err, if any, and reports whether there was one.
func (c *checker) failed(err error) bool {
	if err != nil {
		c.add(finding.FromError(SeverityError, "", errcode.Flatten(err)))
	}
	return err != nil
}

// failedAll records each error as a finding with its own fix.
func (c *checker) failedAll(errs []error) {
	for _, err := range errs {
		c.failed(err)
	}
}

// failedEach is like failedAll for the errors that [errors.Join] has joined.
func (c *checker) failedEach(err error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		c.failedAll(joined.Unwrap())
		return
	}
	c.failed(err)
}

func (c *checker) sectionFailed() bool {
	return slices.ContainsFunc(c.findings, func(f Finding) bool { return f.Section == c.section && f.Severity == SeverityError })
}

func (c *checker) sinkEnv(destination string) factory.SinkEnv {
	return factory.SinkEnv{Deployment: c.cfg.Deployment, Destination: destination, Logger: c.log}
}

// destinationCheck checks one destination.
type destinationCheck struct {
	*checker
	*state.Destination // has no history if the saved state cannot be read

	source *connector.Connector
	tables []connector.CapturedTable // none if they cannot be listed
}

func (c *checker) destination(ctx context.Context, d *config.Destination) {
	c.section = fmt.Sprintf("destination %s: source %s", d.Name, strings.Join(d.Source.Address, ", "))
	saved := &state.Destination{Config: d, Store: c.store, Log: c.log}
	saved.Snapshots = snapshot.NewLog(nil)
	c.step(ctx, "the saved state", func(ctx context.Context) {
		if loaded, err := state.Open(ctx, d, c.store, nil, c.log); !c.failed(err) {
			saved = loaded // with another Config; see state.KeepSpelling
		}
	})
	(&destinationCheck{checker: c, Destination: saved}).run(ctx)
}

func (c *destinationCheck) run(ctx context.Context) {
	d := c.Config
	if c.History != nil {
		c.History.SetRules(factory.FollowedRules(d))
	}
	c.Line = factory.DestinationLines(c.cfg, d)
	var misses []factory.CaseMiss
	c.OnTable = factory.NewCaseWatch(c.cfg, d, func(m factory.CaseMiss) { misses = append(misses, m) }).Table
	source, err := factory.NewSource(d, c.SourceState, c.log)
	if c.failed(err) {
		return
	}
	c.source = source
	whole := c.update == nil || c.update.Whole
	if whole {
		c.step(ctx, "the source", func(ctx context.Context) { c.add(source.Check(ctx)...) })
	}
	// The errors of the next steps ask for a line in the file, so they do not end the search for others.
	usable := !c.sectionFailed()
	if whole {
		c.step(ctx, "the grants", c.omittedTables)
	}
	if whole && usable && !c.stateUnknown {
		c.step(ctx, "system-versioned tables", func(ctx context.Context) { c.failed(c.CheckVersioned(ctx, source.DeclaredPeriods)) })
	}
	if usable && c.update == nil { // a running process has read its backlog
		c.step(ctx, "the unread binlog", c.traceLineage)
	}
	c.step(ctx, "the captured tables", func(ctx context.Context) {
		// After an error, the cause of a failure here is already listed.
		if c.tables, err = source.CapturedTables(ctx); err != nil && usable {
			severity := SeverityError
			if !whole { // sinks can be changed during an outage of the source
				severity = SeverityWarning
			}
			c.unchecked(severity, "any table or rule", err)
		}
	})
	c.step(ctx, "the column rules", c.capturedColumns)
	if whole && len(c.tables) > 0 {
		c.step(ctx, "new rules", func(ctx context.Context) { c.unmatchedRules(ctx, nil) })
	}
	if len(d.Sinks) == 0 {
		for _, t := range c.tables {
			c.addTable(TableRoute{Schema: t.Schema, Name: t.Table, Key: t.PrimaryKey}, primaryKey)
		}
	}
	if filter, err := tablefilter.New(d.Snapshot.Tables); whole && d.Snapshots() && !c.failed(err) {
		c.step(ctx, "snapshots", func(ctx context.Context) { c.add(source.CheckSnapshots(ctx, filter)...) })
	}
	if c.estimateLoad && !c.sectionFailed() {
		c.step(ctx, "the expected load", c.load)
	}
	var publishers []*factory.Publisher
	for i := range d.Sinks {
		if !whole && !c.update.ChangesSink(d.Sinks[i].Name) {
			continue
		}
		sink := &sinkCheck{destinationCheck: *c, sink: &d.Sinks[i]}
		if p := sink.run(ctx); p != nil {
			publishers = append(publishers, p)
		}
	}
	c.caseMisses(misses)
	if len(c.tables) > 0 {
		c.step(ctx, "copies of protected columns", c.exposures)
	}
	if c.stateUnknown {
		return
	}
	c.section = fmt.Sprintf("destination %s: saved state", d.Name)
	if c.update != nil && c.update.Old != nil {
		// The state is in use and changing. Only another server could invalidate it, and
		// a sink that cannot resume is no reason to refuse a change of the others.
		sameSource := slices.Equal(c.update.Old.Source.Address, d.Source.Address)
		first := len(c.findings)
		c.step(ctx, "the saved state", func(ctx context.Context) { c.savedState(ctx, c.Destination, source, publishers) })
		for i := range c.findings[first:] {
			if f := &c.findings[first+i]; sameSource && f.Severity == SeverityError {
				f.Severity = SeverityWarning
			}
		}
		return
	}
	c.step(ctx, "the saved state", func(ctx context.Context) {
		c.failed(source.CheckState(ctx))
		if empty := c.savedState(ctx, c.Destination, source, publishers); empty {
			c.start(ctx)
		}
	})
}

// omittedTables reports a destination that would publish tables which nobody has asked for.
func (c *destinationCheck) omittedTables(ctx context.Context) {
	d := c.cfg.FindDestination(c.Config.Name)
	if !factory.PublishesAllByOmission(c.cfg, d) {
		return
	}
	err := c.source.CheckSelectOnAll(ctx, c.cfg.ImpliedDatabase(d))
	if errcode.Of(err) == errcode.ConfigTablesRequired {
		c.failed(err)
	} else if err != nil && !c.sectionFailed() {
		c.unchecked(SeverityError, "the grants", err)
	}
}

// memory compares the memory bound with what the machine under root offers.
func (c *checker) memory(root string) {
	c.section = "memory"
	bound := c.cfg.MemoryBound()
	c.infof("bounded at %s", bound)
	if len(c.cfg.Destinations) > 1 || c.cfg.Buffers > 0 {
		c.infof("all pipelines and sinks share %d MiB (buffers)", c.cfg.BufferBudget()>>20)
	}
	for i := range c.cfg.Destinations {
		d := &c.cfg.Destinations[i]
		c.infof("pipeline %s accepts binlog events of up to %d MiB and reserves %d times as much", d.Name, d.Source.MaxEvent>>20, d.RowFactor())
		if int64(d.Source.MaxEvent) < binlog.LargeEvent {
			c.warn(fmt.Sprintf("a row or compressed transaction larger than %d MiB stops pipeline %s", d.Source.MaxEvent>>20, d.Name),
				"raise source.max_event, or memory if it is set")
		}
	}
	switch have, limitedBy, err := memlimit.Available(root); {
	case err != nil:
		c.warnOf("available memory is unknown", err)
	case bound.Total() > have:
		c.warn(fmt.Sprintf("%s has only %d MiB", limitedBy, have>>20),
			fmt.Sprintf("set memory: %dMiB, which lowers the largest accepted row; or lower source.max_event, ring.bytes or window", have*3/4>>20))
	}
}
