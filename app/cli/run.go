package cli

import (
	"cmp"
	"context"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/cli/otlp"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/internal/lib/cores"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (a *app) runCommand() *cobra.Command {
	var logLevel string
	var once bool
	cmd := &cobra.Command{
		Use:        "run",
		SuggestFor: []string{"start", "serve"},
		Short:      "Publish changes until stopped",
		Long: `Read each source's binlog and publish its changes, resuming at the saved positions.

SIGTERM, SIGINT and SIGHUP start a graceful shutdown, which waits up to
stop_timeout for messages in flight. A second signal ends the wait.
If messages are still unconfirmed then, run logs "unclean shutdown" and still
exits with 0. The next start resends them. Under nohup, SIGHUP is ignored.
To apply an edited file without stopping, use "binlogmq reload".

With --once, publish everything that is committed, finish snapshots and repairs,
and exit. The exit code is 0 only if all of that is confirmed and saved.

--once also finishes rewinds, and a daily comparison that is due. It does not
wait for auto_repair.delay or for Canal clients. Whatever on_failure says, it
exits with 1 if:

  - a pipeline, sink or snapshot stops, or a sink is paused (the others finish)
  - a repair needs approval, or cannot remove recorded drift
  - a held-back table has rows
  - the source is a filtered or stopped replica (the sinks get what it has)
  - a login, a permission or a topic is refused for 15 seconds
  - another process owns the pipeline
  - nothing progresses for five minutes, or a signal interrupts the run

Its last log line counts published_rows, repaired_rows and deleted_keys.
Schedule such runs well within the binlog's retention.`,
		Example: `  binlogmq run --config /etc/binlogmq/config.yaml
  binlogmq run --once
  binlogmq run --log-level debug`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			load := func() (*config.Config, error) {
				cfg, err := a.loadConfig()
				if err == nil {
					cfg.Log.Level = cmp.Or(logLevel, cfg.Log.Level)
				}
				return cfg, err
			}
			cfg, err := load()
			if err != nil {
				return err
			}
			if _, err := choose("log-level", strings.ToLower(cfg.Log.Level), logLevels); err != nil {
				return err
			}
			return a.run(cmd.Context(), cfg, load, once)
		},
	}
	cmd.Flags().BoolVar(&once, "once", false, "exit when everything committed so far is published")
	logLevelFlag(cmd, &logLevel, "")
	return cmd
}

var logLevels = []string{"debug", "info", "warn", "error"}

func logLevelFlag(cmd *cobra.Command, level *string, fallback string) {
	cmd.Flags().StringVar(level, "log-level", fallback, "log `level`: "+strings.Join(logLevels, ", "))
	completeValues(cmd, "log-level", logLevels...)
}

func (a *app) run(ctx context.Context, cfg *config.Config, reload func() (*config.Config, error), once bool) error {
	level := new(slog.LevelVar)
	log := factory.NewAdjustableLogger(cfg.Log, level, a.errs)
	log.Info("binlogmq starting", "version", version(), "config", cfg.Path(), "destinations", len(cfg.Destinations))
	adapting, stopAdapting := context.WithCancel(ctx)
	defer stopAdapting()
	go cores.Adapt(adapting)
	telemetry := otlp.New(version(), cfg.Deployment, log)
	e, err := engine.New(cfg, engine.Options{
		Logger: log, LogLevel: level, LoadConfig: reload, Version: version(), LimitMemory: true, OnlySinks: true, Once: once,
		TracerProvider: telemetry.StartTraces(ctx),
	})
	if err == nil {
		telemetry.StartMetrics(ctx, e.Status)
		err = a.runEngine(ctx, e)
	}
	telemetry.Close(a.abort)
	if once && e != nil {
		totals := e.Totals()
		log = log.With("published_rows", totals.PublishedRows, "repaired_rows", totals.RepairedRows, "deleted_keys", totals.DeletedKeys)
	}
	if err != nil {
		log.Error("binlogmq stopped", "error", errcode.Line(err))
		return errReported
	}
	log.Info("binlogmq stopped")
	return nil
}

func (a *app) runEngine(ctx context.Context, e *engine.Engine) error {
	defer context.AfterFunc(a.abort, func() { _ = e.Shutdown(a.abort) })() // Run returns the errors
	return e.Run(ctx)
}
