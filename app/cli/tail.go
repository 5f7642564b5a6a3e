package cli

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/meta"
)

type tailOptions struct {
	sourceFlags
	from     string
	ddl      bool
	envelope bool
	limit    uint
	logLevel string
}

func (a *app) tailCommand() *cobra.Command {
	var o tailOptions
	cmd := &cobra.Command{
		Use:   "tail URL",
		Short: "Print changes as JSON lines, without a configuration",
		Long: `Print row changes to standard output, one JSON object per line. tail needs no
configuration file and no broker, and it saves no state. The default format is
Maxwell's, which is compact and shows ENUM and SET values by name.

The URL is mysql://user@host:port/database. Without a database, all are included.
The password comes from the URL, --ask-password or MYSQL_PWD. Add
?ssl-mode=VERIFY_IDENTITY for verified TLS, or ?socket=/path for a Unix socket.

A change of a row's key is printed as one update.

` + positionHelp,
		Example: `  MYSQL_PWD=secret binlogmq tail mysql://user@localhost:3306/shop
  binlogmq tail mysql://user@db/shop --tables orders --from -10m | jq .data
  binlogmq tail mysql://user@db/shop --snapshot --format debezium --limit 5`,
		Args: maxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				o.url = args[0]
			}
			if cmd.Flags().Changed("config") {
				return errcode.CLIUsage.New("tail takes a source URL instead of a configuration file")
			}
			return a.tail(cmd.Context(), &o)
		},
	}
	o.register(cmd, "maxwell", "canal-json", "debezium", "flat")
	f := cmd.Flags()
	f.StringVar(&o.from, "from", "latest", "start at this `position`")
	f.BoolVar(&o.ddl, "ddl", false, "also print DDL statements")
	f.BoolVar(&o.envelope, "envelope", false, "include each message's topic, key and headers")
	f.UintVar(&o.limit, "limit", 0, "exit after `n` lines")
	logLevelFlag(cmd, &o.logLevel, "warn")
	return cmd
}

func (o *tailOptions) config() (*config.Config, error) {
	d, err := o.destination()
	if err != nil {
		return nil, err
	}
	from, err := parsePosition("--from", o.from, time.Now())
	if err != nil {
		return nil, err
	}
	if o.snapshot && from != "latest" {
		return nil, errcode.CLIUsage.New("--snapshot and --from are mutually exclusive")
	}
	// The replica ID derives from the name. A unique one keeps concurrent
	// readers from disconnecting each other.
	d.Name, d.Start = "tail-"+strings.ToLower(rand.Text()[:8]), cmp.Or(d.Start, from)
	sink := config.Sink{
		Name: "stdout", File: &config.File{Path: "-", ValuesOnly: !o.envelope, Sync: new(false)},
		Codec: o.format, KeyChange: "update", Tombstones: new(false), AllowPartialRows: true, TimeZone: "UTC",
		Debezium: config.Debezium{Prefix: "binlogmq", Schemas: new(false), BigintUnsigned: "precise", Failure: "warn"},
	}
	if strings.EqualFold(o.format, "flat") {
		// A tombstone has no value to print, and a flat update does not show the old key.
		sink.Flat.Deletes, sink.KeyChange = "flag", "split"
	}
	if o.ddl {
		sink.DDLTopic = "ddl"
	}
	d.Sinks = []config.Sink{sink}
	cfg, err := o.resolve(d)
	if err != nil {
		return nil, err
	}
	// tail only shows the changes, so it names the tables that the URL implies. They then need no grants.
	d.Tables = cfg.Destinations[0].Tables
	if tablefilter.Implicit(d.Tables) {
		d.Tables = slices.Insert(d.Tables, 0, tablefilter.All)
	}
	return o.resolve(d)
}

func (o *tailOptions) resolve(d config.Destination) (*config.Config, error) {
	cfg, err := (&config.Config{Destinations: []config.Destination{d}, Log: config.Log{Level: o.logLevel}}).Resolve()
	if err != nil {
		return nil, configError{err}
	}
	return cfg, nil
}

func (a *app) tail(ctx context.Context, o *tailOptions) error {
	cfg, err := o.config()
	if err != nil {
		return err
	}
	d := &cfg.Destinations[0]
	var typed string
	if o.askPassword {
		if typed, err = a.askPassword(ctx); err != nil {
			return err
		}
	}
	d.Source.Password = cmp.Or(config.Secret(typed), d.Source.Password, config.Secret(os.Getenv(passwordVariable)))
	if err := a.checkSource(ctx, cfg); err != nil || ctx.Err() != nil {
		return err
	}

	signal.Ignore(syscall.SIGPIPE) // tailWriter handles EPIPE
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	stderr := &lockedWriter{w: a.errs}
	e, err := engine.New(cfg, engine.Options{
		Logger: factory.NewLogger(cfg.Log, stderr), Version: version(), LimitMemory: true,
		State: new(meta.Memory), Stdout: &tailWriter{w: a.out, remaining: o.limit, stop: stop},
	})
	if err != nil {
		return err
	}
	tables := strings.Join(d.Tables, ", ")
	if tables == tablefilter.All {
		tables = "all tables"
	}
	var announcer sync.WaitGroup
	announcer.Go(func() {
		if e.WaitReady(ctx, d.Name) == nil {
			fmt.Fprintf(stderr, "Waiting for changes to %s. Press Ctrl-C to stop.\n", tables)
		}
	})
	err = a.runEngine(ctx, e)
	stop()
	announcer.Wait()
	return err
}

// checkSource reports every error at once. The engine alone would retry a
// mistyped address forever.
func (a *app) checkSource(ctx context.Context, cfg *config.Config) (err error) {
	for _, f := range engine.Check(ctx, cfg, engine.Options{State: new(meta.Memory)}) {
		switch {
		case ctx.Err() != nil:
			return nil
		case f.Severity == engine.SeverityError:
			printFinding(a.errs, f)
			err = errReported
		case f.Severity == engine.SeverityWarning && strings.HasPrefix(f.Message, "tables: "):
			printFinding(a.errs, f) // a mistyped name would look like an idle table
		}
	}
	if err != nil && cfg.Destinations[0].Source.Password == "" {
		fmt.Fprintf(a.errs, "No password was given. If the user has one, set %s or pass --ask-password.\n", passwordVariable)
	}
	return err
}

// tailWriter calls stop at the line limit or when the reader closes the pipe.
// It discards later output, so that the engine shuts down without an error.
type tailWriter struct {
	w         io.Writer
	remaining uint // lines; 0 means no limit
	stop      func()
	done      bool
}

func (t *tailWriter) Write(p []byte) (int, error) {
	if t.done {
		return len(p), nil
	}
	wanted := p
	if t.remaining > 0 {
		rest := p
		for t.remaining > 0 && len(rest) > 0 { // the sink writes whole lines
			_, rest, _ = bytes.Cut(rest, []byte("\n"))
			t.remaining--
		}
		wanted = p[:len(p)-len(rest)]
		t.done = t.remaining == 0
	}
	n, err := t.w.Write(wanted)
	if errors.Is(err, syscall.EPIPE) {
		t.done = true
	} else if err != nil {
		return n, err
	}
	if t.done {
		t.stop()
	}
	return len(p), nil
}

// lockedWriter lets the logger and the command share standard error.
type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}
