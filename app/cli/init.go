package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/binlogmq/binlogmq/app/recipe"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/engine"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

type initOptions struct {
	sourceFlags
	name, stateDir, admin            string
	kafka, pulsar, pulsarAdmin, file string
	registry                         string
	force, noCheck, mirror           bool
	target                           recipe.Target // empty without --for
}

func (a *app) initCommand() *cobra.Command {
	var o initOptions
	var target string
	cmd := &cobra.Command{
		Use:   "init [URL]",
		Short: "Write a configuration file and check it",
		Long: `Write a short configuration file, then check it. Without a source URL, init asks
questions. Without a sink, the configuration prints changes to standard output.

With --snapshot, a Kafka or Pulsar sink is a change log that begins with the
existing rows. With --mirror, its topics also stay equal to the tables.

The file reads the password from MYSQL_PWD. A password that you type or put in
the URL is stored in the file instead, which only you can read.

The file enables the dashboard, the API and metrics on a free loopback
port. Their token is in a private file next to it. An existing token is kept.

The file has absolute paths, and a port from 20000 to 29999. The token for
NAME.yaml goes in NAME.admin-token. --force keeps a listener on 127.0.0.1, and
refuses a token file that others can read.

Without a database in the URL or in --tables, the account needs SELECT ON *.*.
On Pulsar, --mirror needs --pulsar-admin.`,
		Example: `  binlogmq init
  binlogmq init mysql://user@db:3306/shop --kafka kafka:9092 --snapshot
  binlogmq init mysql://user@db/shop --kafka kafka:9092 --for clickhouse
  binlogmq init mysql://user@db/shop --pulsar pulsar://mq:6650 -c shop.yaml`,
		Args: maxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				if o.url != "" {
					return errcode.CLIUsage.New("pass the URL either as an argument or with --source")
				}
				o.url = args[0]
			}
			if cmd.Flags().Changed("for") {
				if err := o.setTarget(target, cmd.Flags().Changed("format")); err != nil {
					return err
				}
			}
			return a.initialize(cmd.Context(), &o)
		},
	}
	o.register(cmd, "maxwell", "debezium", "canal-json", "canal-protobuf", "flat", "avro")
	f := cmd.Flags()
	f.StringVar(&o.url, "source", "", "source `URL`: mysql://user@host:port/database")
	f.StringVar(&o.kafka, "kafka", "", "publish to these comma-separated Kafka `brokers`")
	f.StringVar(&o.pulsar, "pulsar", "", "publish to this Pulsar `URL`")
	f.StringVar(&o.pulsarAdmin, "pulsar-admin", "", "`URL` of Pulsar's admin service")
	f.StringVar(&o.registry, "registry", "", "`URL` of the schema registry, for Avro on Kafka or in a file")
	f.StringVar(&o.file, "file", "", "append JSON lines to this `file`")
	f.StringVar(&o.name, "name", "", "pipeline `name` (default: the database)")
	f.StringVar(&o.stateDir, "state-dir", "", "state `directory` (default: data, next to the file)")
	f.StringVar(&o.admin, "admin", "", "dashboard and live control `address`, or off (default: a free port)")
	f.BoolVar(&o.mirror, "mirror", false, "keep the topics equal to the tables: write mirror: true, for existing rows, compaction, tombstones and auto_repair")
	f.StringVar(&target, "for", "", "write a mirror for this `target` of the recipe command: "+strings.Join(recipe.Targets, ", "))
	completeValues(cmd, "for", recipe.Targets...)
	f.BoolVar(&o.force, "force", false, "overwrite an existing file")
	f.BoolVar(&o.noCheck, "no-check", false, "do not check the result")
	return cmd
}

// setTarget applies --for.
func (o *initOptions) setTarget(name string, hasFormat bool) (err error) {
	o.target, err = recipe.ParseTarget(name)
	onKafka := o.kafka != "" && o.pulsar+o.pulsarAdmin == ""
	onPulsar := o.kafka == "" && o.pulsar != "" && o.target == recipe.Postgres
	format := o.target.Codec(onPulsar)
	switch {
	case err != nil:
		return err
	case !onKafka && !onPulsar, o.file != "":
		return errcode.CLIUsage.Errorf("--for needs --kafka, or for postgres --pulsar, and no other sink; for other consumers, see %s", recipe.Guide)
	case hasFormat && !strings.EqualFold(o.format, format):
		return errcode.CLIUsage.Errorf("--for %s needs the format %s", o.target, format).WithFix("remove --format")
	}
	o.format = format
	o.mirror = true
	return nil
}

func (a *app) initialize(ctx context.Context, o *initOptions) error {
	if _, err := os.Lstat(a.configPath); err == nil && !o.force {
		return errcode.CLIFileExists.Errorf("%s already exists", a.configPath)
	}
	interactive := o.url == ""
	if interactive {
		if err := a.interview(ctx, o); err != nil {
			return err
		}
	}
	cfg, err := o.config(a.configPath)
	if err != nil {
		return err
	}
	source := &cfg.Destinations[0].Source
	if o.askPassword || interactive && source.Password == "" && os.Getenv(passwordVariable) == "" {
		typed, err := a.askPassword(ctx)
		if err != nil {
			return err
		}
		source.Password = cmp.Or(config.Secret(typed), source.Password)
	}
	if err := a.chooseTables(ctx, o, cfg); err != nil {
		return err
	}
	if err := a.writeInitFiles(cfg, o.target, o.chooseTimeZone(ctx, &cfg.Destinations[0])); err != nil {
		return err
	}
	a.printInitWarnings(cfg, !o.noCheck)
	switch {
	case o.noCheck:
	case a.outIsTerminal:
		err = a.check(ctx, engine.Options{}, func(r checkReport) { a.printProblems(r.Findings, false) })
	default:
		err = a.check(ctx, engine.Options{}, a.printCheck)
	}
	a.printNextSteps(cfg, err == nil)
	if o.target != "" {
		a.printRecipeCommands(o.target)
	}
	return err
}

func (a *app) printNextSteps(cfg *config.Config, works bool) {
	if path := errcode.ShellWord(a.configPath); works {
		a.printf("\nStart publishing with: binlogmq run --config %s", path)
	} else {
		a.printf("\nFix the errors, then run: binlogmq check --config %s", path)
	}
	if cfg.Admin.Listen != "" {
		a.printf("While it runs, the dashboard is at %s", factory.DashboardURL(cfg.Admin.Listen, false))
		a.printf("Sign in with the token in %s", cfg.Admin.TokenFile)
	}
	if slices.ContainsFunc(cfg.Destinations[0].Sinks, func(s config.Sink) bool { return s.DisableAutoRepair }) {
		a.printf("\nThe file has mirror: false, so cascades and TRUNCATE are recorded, but not repaired.")
		a.printf("If consumers keep a copy of the tables, use --mirror. See docs/guide/mirrors.md")
	}
	if slices.ContainsFunc(cfg.Destinations[0].Sinks, isPulsarMirror) {
		a.printf("\nA plain Pulsar subscription misses a mirror's older rows, so consumers must also read")
		a.printf("the compacted view (readCompacted). See docs/guide/consuming.md#a-pulsar-client")
	}
}

func isPulsarMirror(s config.Sink) bool { return s.Mirror && s.Pulsar != nil }

// writeInitFiles writes the configuration and its admin token, or neither.
func (a *app) writeInitFiles(cfg *config.Config, target recipe.Target, zoneLine string) (err error) {
	token, newToken := cfg.Admin.TokenFile, false
	if token != "" {
		if newToken, err = ensureToken(token); err != nil {
			return fmt.Errorf("cannot write the admin token: %w", err)
		}
	}
	if err := writeConfig(a.configPath, cfg, target, zoneLine); err != nil {
		if newToken {
			err = errors.Join(err, os.Remove(token))
		}
		return fmt.Errorf("cannot write %s: %w", a.configPath, err)
	}
	if !hasPassword(cfg) {
		a.printf("Wrote %s. It reads the password from %s.", a.configPath, passwordVariable)
	} else {
		a.printf("Wrote %s. It contains the password, so keep it out of version control.", a.configPath)
	}
	return nil
}

// printInitWarnings leaves out the warnings that a check of the written file
// will print. The others concern the flags, such as ignored URL parameters.
func (a *app) printInitWarnings(cfg *config.Config, willCheck bool) {
	var checked []config.Warning
	if written, err := config.Load(a.configPath); err == nil && willCheck {
		checked = written.Warnings()
	}
	for _, w := range cfg.Warnings() {
		if !slices.ContainsFunc(checked, func(c config.Warning) bool { return c.Key == w.Key && c.Message == w.Message }) {
			fmt.Fprintln(a.errs, "warning:", w)
		}
	}
}

// maxAnswerBytes ends the interview if standard input never ends.
const maxAnswerBytes = 64 << 10

// interview asks for the settings that no flag has provided.
func (a *app) interview(ctx context.Context, o *initOptions) (err error) {
	// ask repeats the question until accept succeeds, and keeps the first failure.
	ask := func(question, fallback string, accept func(string) error) {
		for err == nil {
			var answer string
			if answer, err = a.ask(ctx, question, fallback); err != nil {
				return
			}
			if err = accept(answer); err == nil || answer == fallback {
				return
			}
			fmt.Fprintln(a.errs, err)
			err = nil
		}
	}
	set := func(option *string) func(string) error {
		return func(answer string) error {
			*option = answer
			_, err := o.config(a.configPath)
			return err
		}
	}
	pick := func(result *string, choices ...string) func(string) error {
		return func(answer string) error {
			i := slices.IndexFunc(choices, func(c string) bool { return strings.HasPrefix(c, strings.ToLower(answer)) })
			if i < 0 {
				return fmt.Errorf("expected one of: %s", strings.Join(choices, ", "))
			}
			*result = choices[i]
			return nil
		}
	}
	ask("Source (mysql://user@host:3306/database)", "", set(&o.url))
	if o.tables == "" {
		ask("Tables (comma-separated; Enter for all)", "", set(&o.tables))
	}
	if o.target != "" { // it decides the rest
		return err
	}
	var kind, existing string
	if o.kafka+o.pulsar+o.file == "" {
		ask("Publish to kafka, pulsar, file or stdout", "kafka", pick(&kind, "kafka", "pulsar", "file", "stdout"))
	}
	switch kind {
	case "kafka":
		ask("Kafka brokers", "localhost:9092", set(&o.kafka))
	case "pulsar":
		ask("Pulsar URL", "pulsar://localhost:6650", set(&o.pulsar))
		ask("Pulsar admin URL (optional)", "", set(&o.pulsarAdmin))
	case "file":
		ask("File", "changes.jsonl", set(&o.file))
	}
	ask("Format: maxwell, debezium, canal-json, canal-protobuf, flat or avro", o.format, func(answer string) error {
		if o.format = answer; answer == "avro" {
			return nil // it may need the next answer
		}
		return set(&o.format)(answer)
	})
	if o.format == "avro" && o.registry == "" && (o.pulsar == "" || o.kafka+o.file != "") {
		ask("Schema registry URL", "http://localhost:8081", set(&o.registry))
	}
	if !o.snapshot {
		ask("Also publish the existing rows", "no", pick(&existing, "yes", "no"))
		o.snapshot = existing == "yes"
	}
	return err
}

// pulsarSchemas has the most specific pulsar.schema of each JSON codec.
var pulsarSchemas = map[string]string{"flat": "json", "canal-json": "string", "maxwell": "string", "debezium": "string"}

// config returns the validated settings for a file at path.
func (o *initOptions) config(path string) (*config.Config, error) {
	d, err := o.destination()
	if err != nil {
		return nil, err
	}
	d.Name = o.name
	if o.kafka != "" {
		d.Sinks = append(d.Sinks, config.Sink{Codec: o.format, Mirror: o.mirror, Kafka: &config.Kafka{Brokers: config.Strings{o.kafka}}})
	}
	if o.pulsar+o.pulsarAdmin != "" {
		pulsar := &config.Pulsar{URL: withScheme("pulsar", o.pulsar), AdminURL: withScheme("http", o.pulsarAdmin), Schema: pulsarSchemas[o.format]}
		if o.target != "" {
			pulsar.Schema = "key_value"
		}
		d.Sinks = append(d.Sinks, config.Sink{Codec: o.format, Mirror: o.mirror, Pulsar: pulsar})
	}
	if o.file != "" || len(d.Sinks) == 0 {
		d.Sinks = append(d.Sinks, config.Sink{Codec: o.format, File: &config.File{Path: cmp.Or(o.file, "-")}})
	}
	if o.mirror {
		if o.file != "" || o.kafka+o.pulsar == "" {
			return nil, errcode.CLIUsage.New("--mirror needs --kafka or --pulsar, and no --file")
		}
		if o.pulsar != "" && o.pulsarAdmin == "" {
			return nil, errcode.CLIUsage.New("--mirror with --pulsar needs --pulsar-admin, to enable compaction")
		}
		d.Start = config.StartSnapshot
	}
	for i := range d.Sinks {
		s := &d.Sinks[i]
		s.Name = s.Kind()
		s.DisableAutoRepair = o.snapshot && !o.mirror && s.File == nil // the file gets mirror: false
		if o.format == "avro" && s.Pulsar == nil {
			if o.registry == "" {
				return nil, errcode.CLIUsage.New("--format avro needs --registry, except on Pulsar")
			}
			s.Avro.Registry = &config.Registry{URL: []string{o.registry}}
		}
	}
	if path, err = filepath.Abs(path); err != nil {
		return nil, err
	}
	cfg := &config.Config{Destinations: []config.Destination{d}}
	cfg.Meta.File.Directory = cmp.Or(o.stateDir, filepath.Join(filepath.Dir(path), "data"))
	if o.admin != adminOff {
		cfg.Admin = config.Admin{Listen: o.admin, TokenFile: tokenPath(path)}
	}
	if o.admin == "" {
		if cfg.Admin.Listen, err = defaultListener(path); err != nil {
			return nil, err
		}
	}
	if cfg, err = cfg.Resolve(); err != nil {
		return nil, configError{err}
	}
	return cfg, makePathsAbsolute(cfg)
}

// makePathsAbsolute lets commands use cfg from any working directory.
func makePathsAbsolute(cfg *config.Config) (err error) {
	d := &cfg.Destinations[0]
	paths := []*string{&cfg.Meta.File.Directory}
	for i := range d.Sinks {
		if f := d.Sinks[i].File; f != nil && f.Path != "-" {
			paths = append(paths, &f.Path)
		}
	}
	if t := d.Source.TLS; t != nil {
		for _, path := range []*string{&t.CA, &t.Cert, &t.Key} {
			if _, err := os.Stat(*path); err == nil { // a missing file may be meant for another machine
				paths = append(paths, path)
			}
		}
	}
	for _, path := range paths {
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	return nil
}

func withScheme(scheme, address string) string {
	if address == "" || strings.Contains(address, "://") {
		return address
	}
	return scheme + "://" + address
}
