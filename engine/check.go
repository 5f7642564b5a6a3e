package engine

import (
	"context"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine/internal/check"
	"github.com/binlogmq/binlogmq/internal/control/state"
)

// Severity says how a [Finding] affects a run.
type Severity string

// The severities.
const (
	SeverityInfo    Severity = "info"
	SeverityWarning Severity = "warning"
	SeverityError   Severity = "error" // a run would fail or miss changes
)

// Finding is one result of [Check].
type Finding struct {
	Section  string      `json:"section"` // the component that was checked
	Severity Severity    `json:"severity"`
	Code     string      `json:"code,omitempty"` // see docs/errors.md
	Message  string      `json:"message"`
	Location string      `json:"location,omitempty"` // a server, topic or configuration key
	Fix      string      `json:"fix,omitempty"`      // may span several lines
	Table    *TableRoute `json:"table,omitempty"`    // set if the finding lists a captured table
}

// TableRoute says how a sink publishes a table.
type TableRoute struct {
	Schema string   `json:"schema"`
	Name   string   `json:"name"`
	Key    []string `json:"key,omitempty"` // columns of the message key
	Topic  string   `json:"topic,omitempty"`
}

// Check tests the configuration, the saved state, the sources and the brokers,
// and returns all findings, grouped by section. It builds the same components as
// [New], but takes no lock and saves nothing, so it can run alongside an engine.
func Check(ctx context.Context, cfg *config.Config, opts Options) []Finding {
	var findings []Finding
	for _, f := range check.All(ctx, cfg, check.Options{Logger: opts.Logger, State: opts.State, AdminFiles: checkAdminFiles, Revision: newStamp}) {
		findings = append(findings, Finding{f.Section, Severity(f.Severity), f.Code, f.Message, f.Location, f.Fix, (*TableRoute)(f.Table)})
	}
	return findings
}

func checkAdminFiles(ctx context.Context, a *config.Admin) error {
	_, err := loadAdminFiles(ctx, a)
	return err
}

func newStamp(cfg *config.Config, d *config.Destination) state.Revision {
	return newSettings(cfg, d).stamp
}
