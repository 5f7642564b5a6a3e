// Package migrate translates the configuration of Debezium, Maxwell or Canal
// into binlogmq's. It accounts for every option, and returns no configuration
// if an option that changes messages has no equivalent.
//
// Regular expressions become wildcard patterns: (eu|us)\.order.* gives (?i)eu.order* and (?i)us.order*,
// because Debezium and Canal ignore case. An unescaped dot between names is read as the separator, but in
// column lists .*.password also matches old_password, as in Debezium.
//
// The settings of Connect's default topic creation group become a last group for *, because its other
// groups do not inherit them. A worker's properties win over a Compose file or a Strimzi resource, and
// Canal's Compose variables win over its files.
package migrate

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// File is the content of an input file.
type File struct {
	Name string
	Data []byte
}

// Input describes the deployment to migrate.
type Input struct {
	Files           []File
	Offsets         *File    // Debezium's offsets or Maxwell's position table
	Set             []string // KEY=VALUE overrides
	Ignore          []string // names of options to leave out; * is a wildcard
	Connector       string   // selects one of several connectors or services in a file
	Brokers         string   // overrides the Kafka brokers
	DebeziumVersion string   // MAJOR.MINOR; inferred if empty
	Widen           bool     // approximate regular expressions with wider wildcards
	CommandLine     string   // without --ignore and secrets, for a fix that repeats it
}

// Status is the outcome for one option.
type Status string

// The outcomes.
const (
	Mapped      Status = "mapped"
	Unnecessary Status = "unnecessary"
	Unsupported Status = "unsupported"
	Ignored     Status = "ignored"
)

// Finding reports one option. It never contains a secret.
type Finding struct {
	Option string
	Status Status
	Detail string
	Fatal  bool // unsupported, and messages would change
}

// Variable is an environment variable that the configuration needs.
type Variable struct {
	Name    string
	Purpose string

	example string // a valid value, for validating the configuration
}

// Result is a configuration and the report about it.
type Result struct {
	Config    []byte
	Findings  []Finding
	Warnings  []string
	Variables []Variable
}

// translator holds the state of one translation.
type translator struct {
	in     Input
	result Result
	steps  int // see spend

	container container // in which the tool runs; empty if the input has none

	all     []*option          // in report order
	options map[string]*option // those in effect for the current destination
	active  []*option          // the same, in report order

	root, destination, sink *section
	variablePrefix          string // separates the secrets of several sources
}

// Translate converts the input. After an error, the result may still have a report.
func Translate(in Input) (Result, error) {
	t := &translator{in: in, root: &section{}}
	tool, err := t.translate()
	t.markHiding()
	if !t.spend(0) {
		return Result{}, errTooComplex
	}
	if err != nil {
		return Result{}, errcode.MigrateUnreadable.Wrap(err)
	}
	for _, o := range t.all {
		t.result.Findings = append(t.result.Findings, o.Finding)
	}
	if err := t.refusal(); err != nil {
		return t.result, err
	}
	t.addAdmin()
	text, err := t.render(tool)
	if err == nil {
		_, err = config.Parse(text, t.exampleValue)
	}
	if err != nil {
		problem := errcode.Quote(err)
		problem.Problem = unprintedLocation.ReplaceAllString(err.Error(), "")
		return t.result, errcode.MigrateUnsupported.Errorf("the translated configuration is invalid: %s", problem).WithFix("correct the original option with --set")
	}
	t.result.Config = text
	return t.result, nil
}

// unprintedLocation matches a line of the invalid configuration, which the user never sees.
var unprintedLocation = regexp.MustCompile(`\bline \d+: `)

// essentialKeys say where messages go, so a translation without them is of no use.
var essentialKeys = keyPatterns("topic.prefix database.server.name producer debezium.sink.type canal.serverMode")

// refusal returns the error for the options that cannot be translated, if there are any.
func (t *translator) refusal() error {
	var fatal, hiding []string
	essential := false
	for _, o := range t.all {
		if !o.Fatal {
			continue
		}
		fatal = append(fatal, o.Option)
		essential = essential || essentialKeys.MatchString(o.key)
		if o.hides != "" {
			hiding = append(hiding, o.Option)
		}
	}
	advice := "replace each with --set OPTION=VALUE"
	switch {
	case fatal == nil:
		return nil
	case hiding != nil:
		advice += ". Without " + strings.Join(hiding, " or ") + ", hidden tables or columns could be published"
	case !essential:
		advice += ", or accept different messages with: " + t.in.CommandLine + " --ignore " + errcode.ShellWord(strings.Join(slices.Concat(t.in.Ignore, fatal), ","))
	}
	return errcode.MigrateUnsupported.Errorf("cannot migrate %s", strings.Join(fatal, ", ")).WithFix(advice)
}

// translate detects the original tool, fills t.root and returns the tool's name.
func (t *translator) translate() (string, error) {
	files, err := t.readFiles()
	if err != nil {
		return "", err
	}
	for _, f := range files {
		t.all = append(t.all, f.options...)
	}
	for _, given := range t.in.Files {
		hasOptions := slices.ContainsFunc(files, func(f optionFile) bool { return f.name == given.Name && f.options != nil })
		if !hasOptions && (t.container.server == nil || given.Name != t.container.file) {
			t.warn("%s is not used: it has no options, or another file describes the worker or service", given.Name)
		}
	}
	overrides := optionFile{options: mapOptions(t.container.server)}
	if len(t.all)+len(overrides.options) > maxOptions {
		return "", errTooComplex
	}
	for _, assignment := range t.in.Set {
		key, value, ok := strings.Cut(assignment, "=")
		if !ok {
			return "", errcode.CLIUsage.New("--set expects OPTION=VALUE")
		}
		overrides.options = append(overrides.options, newOption(key, value))
	}
	t.all = append(t.all, overrides.options...)
	ignored := keyPatterns(strings.Join(t.in.Ignore, " "))
	for i, o := range t.all {
		o.index = i + 1
		if ignored.MatchString(o.Option) {
			o.resolve(Ignored, "left out by --ignore")
		}
	}
	switch all := (optionFile{options: t.all}); {
	case all.has(debeziumKeys):
		return "Debezium", t.translateDebezium(files, overrides)
	case all.has("canal.*"):
		return "Canal", t.translateCanal(files, overrides)
	case all.has("producer host replication_host kafka_topic schema_database") || t.container.service != nil:
		t.use(append(files, overrides)...)
		if len(files) == 1 && t.container.service != nil {
			return "Maxwell", t.translateMaxwellService()
		}
		return "Maxwell", t.translateMaxwell()
	}
	return "", errcode.MigrateUnreadable.New("the input has no options of Debezium, Maxwell or Canal").
		WithFix("pass a connector's JSON, YAML or properties file, Maxwell's config.properties or start script, or canal.properties")
}

// AdminListen is the address of the admin listener in every translated configuration.
const AdminListen = "127.0.0.1:8088"

// addAdmin makes the process operable: it gets a dashboard and live control,
// and stays up after a failure.
func (t *translator) addAdmin() {
	const name = "BINLOGMQ_ADMIN_TOKEN"
	purpose, token := "a new secret that enables the dashboard and the API (optional)", expression("${"+name+":-}")
	if t.root.has("meta") { // without a state directory, commands have no socket
		purpose = "a new secret for commands, the dashboard and the API"
		token = expression("${" + name + "}")
	}
	t.variable(name, purpose+"; generate it with: openssl rand -hex 32", "secret")
	t.root.child("admin").set("listen", AdminListen).set("token", token)
}

var illegalInName = regexp.MustCompile(`[^\w-]+`)

// addDestination starts a destination. Its sink is attached by addSink.
func (t *translator) addDestination(name string) {
	usable := cmp.Or(strings.TrimLeft(illegalInName.ReplaceAllString(name, "-"), "-_"), "mysql")
	usable = usable[:min(len(usable), 64)]
	if strings.ContainsFunc(name, func(r rune) bool { return r > unicode.MaxASCII }) {
		t.warn("the pipeline is named %s, because a name must be ASCII; if another pipeline has that name, change it before the first run", usable)
	}
	t.destination = t.root.add("destinations").set("name", usable)
}

// addSink starts the destination's sink and returns its broker section.
func (t *translator) addSink(kind string) *section {
	t.sink = t.destination.add("sinks").set("name", kind)
	return t.sink.child(kind)
}

// sinkKind returns the original's kind of sink, unless --kafka overrides it.
func (t *translator) sinkKind(o *option, choices ...string) string {
	if t.in.Brokers != "" {
		o.resolve(Unnecessary, "overridden by --kafka")
		return "kafka"
	}
	if value := strings.ToLower(o.or(choices[0])); !slices.Contains(choices, value) {
		o.reject("the supported values are " + strings.Join(choices, ", ") + "; to publish to Kafka instead, pass --kafka")
	}
	return o.choice(choices...)
}

func (t *translator) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); t.spend(len(t.result.Warnings)) {
		t.result.Warnings = lists.AppendNew(t.result.Warnings, text)
	}
}
