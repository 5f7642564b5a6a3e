package operator

import (
	"context"
	"path/filepath"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/adminsocket"
)

// useSocket directs requests to the socket in the state directory, if a process listens there.
// Otherwise it notes why not in socketErr.
func (o *Operator) useSocket(ctx context.Context) bool {
	if o.AdminURL != "" || o.Config.Meta.Shared() {
		return false
	}
	dir := o.stateLocation()
	if !filepath.IsAbs(o.Config.Meta.File.Directory) {
		dir = o.findDirectory(ctx)
	}
	o.socketErr = adminsocket.Check(ctx, dir)
	if o.socketErr == nil {
		o.socketDir = dir
	}
	return o.socketErr == nil
}

// findDirectory resolves a relative state directory, which starts at the working directory of
// the process. That may differ from the command's, where another pipeline may be running.
func (o *Operator) findDirectory(ctx context.Context) string {
	here := o.stateLocation()
	other := *o
	for _, dir := range []string{here, ""} { // "" asks the listener
		other.socketDir = dir
		if process := other.probe(ctx); process != nil && sameContent(process.Config, o.Config.Path()) {
			return process.StateLocation
		}
	}
	besideFile := filepath.Join(filepath.Dir(o.Config.Path()), o.Config.Meta.File.Directory)
	if factory.HasState(o.Config, here) && !factory.HasState(o.Config, besideFile) {
		return here
	}
	return besideFile
}
