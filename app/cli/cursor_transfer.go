package cli

import (
	"context"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (a *app) cursorExportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export",
		Short: "Print cursors and sink state as JSON",
		Long: `Print cursors, sink state and pending snapshot chunks for "cursor import".
To move to another state store, stop binlogmq before the export.
A file that the output is redirected to gets mode 0600.

An export also has the pauses, the drift records and a hash of the settings. It
has the schema history only if that records skipped tables, or the renames and
copies that column rules follow. Otherwise binlogmq looks the tables up again.
Without binlog_row_metadata=FULL, that fails if irreversible DDL follows a saved
position, so let all sinks catch up before you export.`,
		Example: "  binlogmq cursor export > cursors.json",
	}
	a.onState(cmd, func(ctx context.Context, o *operator.Operator) error {
		makePrivate(a.out)
		return o.ExportCursors(ctx, a.destination, a.out)
	})
	return cmd
}

// makePrivate gives the mode of state files to the file that out is redirected to, if any.
func makePrivate(out io.Writer) {
	f, ok := out.(*os.File)
	if !ok {
		return
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		_ = f.Chmod(0o600) // under sudo -u, it belongs to the caller
	}
}

func (a *app) cursorImportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "import --from FILE",
		Short:   "Load exported cursors into the configured state store",
		Example: "  binlogmq cursor import --config new.yaml --from cursors.json",
	}
	path := cmd.Flags().String("from", "", "`file` written by cursor export")
	a.yesFlag(cmd)
	a.onState(cmd, func(ctx context.Context, o *operator.Operator) error {
		if *path == "" {
			return errcode.CLIUsage.New("--from is required")
		}
		return o.ImportCursors(ctx, a.destination, *path)
	})
	return cmd
}

func (a *app) cursorImportCanalCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import-canal",
		Short: "Resume where a Canal server stopped",
		Long: `Import the cursors of a stopped Canal server, for its clients or for one sink.
Each cursor is verified against the binlog. Existing cursors are kept.`,
		Example: `  binlogmq cursor import-canal --from conf/example/meta.dat
  binlogmq cursor import-canal --zookeeper zk:2181 --clients 1001 --sink orders`,
	}
	var from operator.CanalImport
	f := cmd.Flags()
	f.StringVar(&from.File, "from", "", "Canal's meta.dat `file`")
	f.StringVar(&from.ZooKeeper, "zookeeper", "", "Canal's ZooKeeper `servers` (default: meta.zookeeper)")
	f.StringVar(&from.Destination, "canal-destination", "", "the destination's `name` in Canal, if it differs")
	f.StringVar(&from.Clients, "clients", "", "comma-separated client `IDs` (default: all)")
	f.StringVar(&from.Sink, "sink", "", "`name` of the sink that replaces the client")
	a.completeSinks(cmd)
	a.yesFlag(cmd)
	a.onSource(cmd, func(ctx context.Context, o *operator.Operator, d *config.Destination) error {
		if from.File != "" && from.ZooKeeper != "" {
			return errcode.CLIUsage.New("--from and --zookeeper are mutually exclusive")
		}
		if _, err := choose("sink", from.Sink, sinkNames(d)); from.Sink != "" && err != nil {
			return err
		}
		return o.ImportCanal(ctx, d, from)
	})
	return cmd
}
