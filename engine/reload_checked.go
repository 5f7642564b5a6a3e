package engine

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/engine/internal/check"
	"github.com/binlogmq/binlogmq/engine/internal/configdiff"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// checkedConfig is a configuration that has passed a dry run. The reloads of a cluster and of the
// dashboard apply it instead of the file, which may have changed since.
type checkedConfig struct {
	cfg      *config.Config
	digest   string
	warnings []check.Warning
}

// prepareReload returns a valid plan. The caller holds e.reloading.
func (e *Engine) prepareReload(ctx context.Context, request admin.ReloadRequest) (*reloadPlan, error) {
	if request.Digest != "" {
		return e.planChecked(ctx, request)
	}
	cfg, err := e.loadConfig()
	if err != nil {
		return nil, err
	}
	if err := factory.CheckImports(cfg); err != nil {
		return nil, err
	}
	plan, err := e.planReload(ctx, cfg, request)
	if err != nil {
		return nil, err
	}
	if err := e.validateReload(ctx, plan, request.Force); err != nil {
		return nil, err
	}
	e.checked = nil // applying it later could undo this reload
	if request.DryRun {
		plan.Digest = destinationsDigest(plan.compared)
		e.checked = &checkedConfig{cfg: cfg, digest: plan.Digest, warnings: plan.found}
	}
	return plan, nil
}

func (e *Engine) planChecked(ctx context.Context, request admin.ReloadRequest) (*reloadPlan, error) {
	if e.checked == nil || e.checked.digest != request.Digest {
		return nil, errcode.New("another reload has replaced the settings that were checked").WithFix("reload again")
	}
	plan, err := e.planReload(ctx, e.checked.cfg, request)
	if err != nil {
		return nil, err
	}
	plan.Digest = request.Digest
	plan.found = slices.Clone(e.checked.warnings)
	return plan, nil
}

// destinationsDigest hashes the settings on which all nodes must agree.
func destinationsDigest(destinations []*config.Destination) string {
	var all []string
	for _, d := range destinations {
		all = append(all, fmt.Sprintf("%q %q", configdiff.SharedSettings(factory.WithFrozenSafeguards(d)), factory.SecretChecks(d)))
	}
	slices.Sort(all)
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Append(nil, all)))
}
