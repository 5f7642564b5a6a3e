package operator

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/state"
)

// Rehearse compares another tool's topics with what a sink would publish. It needs no
// state, and reports nothing to a running process.
func (o *Operator) Rehearse(ctx context.Context, d *config.Destination, s *config.Sink, opts verify.Options) (results []*verify.Rehearsal, failed error) {
	// The verifier limits each access to the store, not the whole run.
	_, err := o.inspect(ctx, func(bounded context.Context, store state.Store) (err error) {
		if d, err = state.KeepVersioned(bounded, store, d); err != nil {
			return err
		}
		if d, err = state.KeepSpelling(bounded, store, d); err != nil {
			return err
		}
		results, failed = verify.Rehearse(ctx, o.Config, d, s, store, opts, o.Log)
		return nil
	})
	return results, errors.Join(failed, err)
}
