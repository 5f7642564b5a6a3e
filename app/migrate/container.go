package migrate

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// container is the process in which the original tool runs, as a Compose file, a script or a Strimzi resource describes it.
type container struct {
	name     string
	file     string
	warnings []string

	worker          map[string]any // Connect's properties; nil for other tools
	server          map[string]any // likewise, the options of Canal or Debezium Server
	hasDebezium     bool           // its image or plugins are known to include Debezium
	debeziumVersion string         // empty if they do not name it

	service *service // nil for Strimzi
}

const adviceResolve = "pass the output of docker compose config instead"

var debeziumArtifact = regexp.MustCompile(`debezium(?:/connect|/server|-connector-(?:mysql|mariadb))(?:[-/:]|\s[^\]]*version:)(\d+\.\d+)`)

// findDebezium looks for Debezium in the names of images, downloads and Maven artifacts.
func (c *container) findDebezium(sources ...any) {
	text := fmt.Sprint(sources...)
	c.hasDebezium = strings.Contains(text, "debezium")
	if m := debeziumArtifact.FindStringSubmatch(text); m != nil {
		c.debeziumVersion = m[1]
	}
}

// findContainers returns the containers in decoded documents.
func findContainers(documents []any) (found []container) {
	for _, document := range documents {
		fields := object(document)
		switch scalarText(fields["kind"]) {
		case "KafkaConnect":
			found = append(found, strimziWorker(fields))
		case "":
			found = append(found, composeContainers(fields)...)
		default:
			found = append(found, findContainers(array(fields["items"]))...) // a list from kubectl
		}
	}
	return found
}

// readFiles returns the options of all files, followed by those of the container in which the tool runs.
func (t *translator) readFiles() (files []optionFile, err error) {
	var connector inputFile
	var workers, maxwells, servers []container
	services := map[string]container{}
	for _, f := range t.in.Files {
		parsed, err := parseFile(f, t.in.Connector, len(t.in.Files) == 1)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		if parsed.has(pulsarSourceKeys) && !parsed.has(pulsarSchema+" debezium.sink.type") {
			parsed.options = append(parsed.options, newOption(pulsarSchema, "KeyValue"))
		}
		if parsed.options != nil || parsed.containers == nil {
			files = append(files, parsed.optionFile)
		}
		if parsed.has(debeziumKeys) {
			connector = parsed
		}
		for _, c := range parsed.containers {
			c.file = f.Name
			if base := services[c.name]; c.overrides(base) {
				return nil, errcode.Errorf("%s and %s both set the service %s, and are not merged", base.file, c.file, c.name).WithFix(adviceResolve)
			}
			services[c.name] = c
			switch {
			case c.worker != nil:
				workers = append(workers, c)
			case c.server != nil:
				servers = append(servers, c)
			default:
				maxwells = append(maxwells, c)
			}
		}
	}
	var options []*option
	// A file that also has Connect or Maxwell selects a server only by its name.
	named := slices.ContainsFunc(servers, func(c container) bool { return c.name == t.in.Connector })
	inServer := servers != nil && (maxwells == nil || named) && !connector.has("connector.class database.hostname")
	switch {
	case workers == nil && maxwells == nil && !inServer:
		return files, nil
	case slices.ContainsFunc(files, func(f optionFile) bool { return strings.HasSuffix(f.name, ".env") }):
		return nil, errcode.New("an environment file is not read").WithFix(adviceResolve)
	case inServer:
		files, err = t.useServer(servers, files)
	case connector.options == nil:
		options, err = t.chooseMaxwell(maxwells, files)
	case len(files) > 1:
		t.warn("the worker's properties file replaces the settings of Compose and Strimzi")
	default:
		options, err = t.chooseWorker(workers, connector)
	}
	for _, warning := range t.container.warnings {
		t.warn("%s: %s: %s", t.container.file, t.container.name, warning)
	}
	if inServer {
		return files, err
	}
	return append(files, optionFile{t.container.file, options}), err
}

// overrides reports whether c may change the messages of a Compose service with the same name.
func (c container) overrides(base container) bool {
	if c.service == nil || base.service == nil {
		return false
	}
	return c.worker == nil || !maps.Equal(c.producerSettings(), base.producerSettings())
}

// chooseWorker returns the options of the worker that runs the connector, if the input has it.
func (t *translator) chooseWorker(workers []container, connector inputFile) ([]*option, error) {
	ownFile := func(c container) bool { return c.file == connector.name }
	otherCluster := func(c container) bool { return connector.cluster != "" && c.name != connector.cluster }
	found := len(workers)
	workers = slices.DeleteFunc(workers, func(c container) bool { return ownFile(c) && otherCluster(c) })
	if found > 0 && len(workers) == 0 {
		t.warn("%s: no KafkaConnect is named %q, as the connector's label strimzi.io/cluster requires, so none is used; "+
			"correct the label, or pass the KafkaConnect in a file of its own", connector.name, connector.cluster)
	}
	withoutDebezium := func(c container) bool { return !c.hasDebezium }
	for _, unlikely := range []func(container) bool{ownFile, otherCluster, withoutDebezium} {
		if rest := slices.DeleteFunc(slices.Clone(workers), unlikely); len(rest) > 0 {
			workers = rest
		}
	}
	if len(workers) == 0 {
		return nil, nil
	}
	first := workers[0]
	settings := first.producerSettings()
	if i := slices.IndexFunc(workers, func(c container) bool { return !maps.Equal(c.producerSettings(), settings) }); i >= 0 {
		problem := fmt.Sprintf("%s: the workers %s and %s have different settings", workers[i].file, first.name, workers[i].name)
		if !ownFile(first) {
			return nil, errcode.New(problem).WithFix("pass a file with only the connector's worker")
		}
		t.warn("%s, so neither is used", problem)
		return nil, nil
	}
	t.container = first
	return mapOptions(first.worker), nil
}

var producerKeys = keyPatterns("bootstrap.servers key.converter* value.converter* header.converter* producer.* security.* sasl.*")

// producerSettings leaves out what differs between the workers of one cluster.
func (c container) producerSettings() map[string]string {
	settings := map[string]string{}
	for key, value := range c.worker {
		if producerKeys.MatchString(key) {
			settings[key] = optionText(value)
		}
	}
	return settings
}

// chooseMaxwell returns the options that a service adds to Maxwell's files.
func (t *translator) chooseMaxwell(services []container, files []optionFile) ([]*option, error) {
	if len(services) == 0 {
		return nil, errcode.New("the input has a Kafka Connect worker, but no MySQL connector").WithFix("also pass the connector's file")
	}
	if err := t.chooseService("Maxwell services", services); err != nil {
		return nil, err
	}
	s := t.container.service
	options, err := s.maxwellOptions(files)
	if s.inScript && errors.Is(err, errMaxwellVariables) {
		err = errScriptVariables
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", t.container.file, t.container.name, err)
	}
	onHost := s.inScript && s.image == ""
	if onHost && files == nil && !(optionFile{options: options}).has("config") {
		t.warn("Maxwell also reads config.properties in its working directory; if that file exists, pass it as a second file")
	}
	return options, nil
}

// chooseService sets t.container to the service that --connector selects, or to the only one.
func (t *translator) chooseService(kind string, services []container) error {
	var names []string
	for _, c := range services {
		names = append(names, c.name)
	}
	i, err := chooseName(kind, names, t.in.Connector)
	t.container = services[i]
	return err
}
