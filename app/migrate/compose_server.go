package migrate

import (
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Canal and Debezium Server read each option from a variable before they look in their files.

var (
	serverImage    = regexp.MustCompile(`canal-server|debezium/server`)
	serverKeys     = keyPatterns("canal.* kafka.* pulsarmq.* debezium.*")
	serverConfig   = regexp.MustCompile(`/(?:home/admin/canal-server|debezium)/conf[\w./-]*|/home/admin/canal-server/?(?:$|[^\w./-])`)
	debeziumOption = strings.NewReplacer("__", "_", "_", ".")

	// identifyingKeys distinguish a server from its clients, adapters and admin console.
	identifyingKeys = keyPatterns("canal.instance.* canal.mq.* canal.serverMode debezium.source.* debezium.sink.* debezium.format.* debezium.transforms*")

	unreadVolume = rejected("volumes", "the service reads more options from there; also pass its properties files, or --ignore volumes if it has none")
)

// canalImageDefaults are the options of the files in Canal's image that matter here.
var canalImageDefaults = map[string]any{
	"canal.destinations":        "example",
	"canal.serverMode":          "tcp",
	"canal.mq.topic":            "example",
	"canal.instance.dbUsername": "canal",
	"canal.instance.dbPassword": "canal",
}

// serverSettings returns the options in a service's variables, or nil unless it runs Canal or Debezium Server.
func (s *service) serverSettings() map[string]any {
	settings := map[string]any{}
	isServer := serverImage.MatchString(s.image)
	for name, value := range s.environment {
		key := strings.TrimSpace(name)
		if strings.HasPrefix(strings.ToLower(key), "debezium_") {
			key = debeziumOption.Replace(strings.ToLower(key))
		}
		_, hasExactName := s.environment[key]
		shadowed := hasExactName && key != name
		if shadowed || name == "DEBEZIUM_OPTS" || !serverKeys.MatchString(key) {
			continue
		}
		if strings.HasPrefix(key, "canal.") {
			value = strings.ReplaceAll(value, `\\`, `\`) // users copy the escapes of Canal's files
		}
		settings[key] = unquote(strings.TrimSpace(value))
		isServer = isServer || identifyingKeys.MatchString(key)
	}
	for key, value := range s.debeziumProperties() {
		settings[key] = value
		isServer = isServer || identifyingKeys.MatchString(key)
	}
	if class := settings["debezium.source.connector.class"]; !isServer || otherConnector(optionText(class)) {
		return nil
	}
	return settings
}

// debeziumProperties returns the -D options of Debezium Server, which override its variables.
func (s *service) debeziumProperties() map[string]string {
	properties := map[string]string{}
	for _, variable := range []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "DEBEZIUM_OPTS", "JAVA_OPTS"} { // the last one wins
		for word := range strings.FieldsSeq(unquote(s.environment[variable])) {
			key, value, _ := strings.Cut(word, "=")
			if strings.HasPrefix(key, "-Ddebezium.") {
				properties[strings.TrimPrefix(key, "-D")] = value
			}
		}
	}
	return properties
}

func otherConnector(class string) bool {
	return strings.HasPrefix(class, "io.debezium.") && !mysqlConnector.MatchString(class)
}

// useServer chooses a service, whose settings then override the files. Without files,
// it returns one that stands for those in the container.
func (t *translator) useServer(services []container, files []optionFile) ([]optionFile, error) {
	if err := t.chooseService("services", services); err != nil {
		return nil, err
	}
	c := t.container
	// As with Maxwell, a source that cannot be read is an error, because it may hold the filter.
	if c.service.incomplete {
		return nil, errcode.Errorf("%s: %s: env_file and extends are not read", c.file, c.name).WithFix(adviceResolve)
	}
	if files != nil {
		return files, nil
	}
	var options []*option
	if c.server[canalAddress] != nil {
		options = slices.DeleteFunc(mapOptions(canalImageDefaults), func(o *option) bool { return c.server[o.key] != nil })
	} else if c.server["debezium.source.database.hostname"] == nil {
		return nil, errcode.Errorf("%s: the variables of %s name no MySQL server", c.file, c.name).WithFix("also pass its properties files")
	}
	if path := serverConfig.FindString(c.service.volumes + " " + c.service.configs); path != "" {
		options = append(options, newOption("volumes", path))
	}
	return []optionFile{{c.file, options}}, nil
}
