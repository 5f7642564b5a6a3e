package engine

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/check"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
)

// Severity says how a [Finding] affects a run.
type Severity = finding.Severity

// The severities.
const (
	SeverityInfo    = finding.Info
	SeverityWarning = finding.Warning
	SeverityError   = finding.Error // a run would fail or miss changes
)

// Finding is one result of [Check].
type Finding = finding.Finding

// TableRoute says how a sink publishes a table.
type TableRoute = finding.TableRoute

// Check tests the configuration, the saved state, the sources and the brokers,
// and returns all findings, grouped by section. It builds the same components as
// [New], but takes no lock and saves nothing, so it can run alongside an engine.
func Check(ctx context.Context, cfg *config.Config, opts Options) []Finding {
	mysqldial.EndPauses()
	return check.All(ctx, cfg, check.Options{Logger: opts.Logger, State: opts.State, AdminFiles: checkAdminFiles, Revision: newStamp, EstimateLoad: opts.EstimateLoad})
}

func checkAdminFiles(ctx context.Context, a *config.Admin) error {
	_, err := loadAdminFiles(ctx, a)
	return err
}

func newStamp(cfg *config.Config, d *config.Destination) state.Revision {
	return newSettings(cfg, d).stamp
}
