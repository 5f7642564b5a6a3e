package migrate

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

var (
	shellToken   = regexp.MustCompile(`(?m)#.*|;|(?:'[^']*'|"(?:[^"\\]|\\[\s\S])*"|\\.|\$\([^()]*\)|[^\s;])+`)
	shellQuoting = regexp.MustCompile(`'[^']*'|"(?:[^"\\]|\\[\s\S])*"|\\.`)
	// Other backslashes stay, because they belong to regular expressions.
	shellEscape = regexp.MustCompile("\\\\([\\\\\"'`$*; ])")
)

// splitWords splits a command line as a shell does.
func splitWords(text string) (words []string) {
	for _, token := range shellToken.FindAllString(strings.ReplaceAll(text, "\\\n", ""), -1) {
		word := shellQuoting.ReplaceAllStringFunc(token, func(part string) string {
			switch part[0] {
			case '\'':
				return part[1 : len(part)-1]
			case '"':
				part = part[1 : len(part)-1]
			}
			return shellEscape.ReplaceAllString(part, "$1")
		})
		// In folded YAML, a backslash at the end of a line escapes a space.
		if token[0] != '#' && token != `\ ` {
			words = append(words, strings.TrimSpace(word))
		}
	}
	return words
}

var (
	maxwellProgram = regexp.MustCompile(`(?:^|[/&])(?:bin|\.)/maxwell(?:-docker)?$`)
	scriptFlag     = regexp.MustCompile(`^-[a-z]*c$`)
)

// maxwellCommand returns Maxwell's program and the words after it, or nil.
func (s *service) maxwellCommand() []string {
	words := s.command
	if i := slices.IndexFunc(words, scriptFlag.MatchString); i >= 0 && i+1 < len(words) {
		words = slices.Concat(splitWords(words[i+1]), words[i+2:])
	}
	for i, word := range slices.Backward(words) { // earlier commands only prepare
		if maxwellProgram.MatchString(word) {
			return words[i:]
		}
	}
	switch {
	case !s.hasMaxwellImage():
		return nil
	case len(words) == 0:
		return []string{"bin/maxwell-docker"} // the image's default
	case words[0] == "maxwell":
		return words
	case strings.HasPrefix(words[0], "--"):
		return slices.Concat([]string{"maxwell"}, words)
	}
	return nil
}

var maxwellImage = regexp.MustCompile(`maxwell(?:[:@]|$)`)

func (s *service) hasMaxwellImage() bool {
	return maxwellImage.MatchString(s.image) || s.environment["MAXWELL_OPTIONS"]+s.environment["MAXWELL_PRODUCER"] != ""
}

func (s *service) runsMaxwell() bool {
	bootstraps := strings.Contains(strings.Join(s.command, " "), "maxwell-bootstrap")
	hiddenInScript := s.hasMaxwellImage() && !bootstraps
	return hiddenInScript || s.maxwellCommand() != nil
}

var errMaxwellVariables = errcode.New("some of Maxwell's options are in variables that this file does not set").WithFix(adviceResolve)

// maxwellOptions returns the options of the environment and the command line,
// which override those of the files. Any source that it cannot read is an
// error, because that source may hold the filter.
func (s *service) maxwellOptions(files []optionFile) ([]*option, error) {
	command := s.maxwellCommand()
	if command == nil {
		return nil, errcode.New("the command does not run bin/maxwell itself").WithFix("put Maxwell's options in a properties file, and pass only that")
	}
	words, err := s.expandWords(command[1:])
	if err != nil {
		return nil, err
	}
	if strings.HasSuffix(command[0], "-docker") {
		if s.incomplete {
			return nil, errMaxwellVariables
		}
		words = s.imageArguments()
	}
	arguments, err := parseArguments(words)
	if err != nil {
		return nil, err
	}
	var known translator
	known.use(append(slices.Clone(files), optionFile{options: arguments})...)
	if files == nil && strings.Contains(s.volumes, "config.properties") && known.peek("config").value == "" {
		arguments = append(arguments, newOption("config", "config.properties")) // Maxwell's default
	}
	variables, err := s.variableOptions(known.takeRaw("the service's variables", "env_config"), known.takeRaw("the service's variables", "env_config_prefix"))
	return append(variables, arguments...), err
}

// imageArguments returns the command line that the image's script bin/maxwell-docker builds.
func (s *service) imageArguments() (words []string) {
	add := func(name, value string) {
		if value != "" {
			words = append(words, "--"+name+"="+value)
		}
	}
	add("host", s.environment["MYSQL_HOST"])
	add("user", s.environment["MYSQL_USERNAME"])
	add("password", s.environment["MYSQL_PASSWORD"])
	add("producer", cmp.Or(s.environment["MAXWELL_PRODUCER"], "kafka"))
	broker := strings.Trim(s.environment["KAFKA_HOST"]+":"+s.environment["KAFKA_PORT"], ":")
	add("kafka.bootstrap.servers", cmp.Or(s.environment["KAFKA_BROKERS"], broker))
	return append(words, splitWords(s.environment["MAXWELL_OPTIONS"])...)
}

var containerVariable = regexp.MustCompile(`\$\$(\w+|\{\w+\}|\([^()]*\))?`)

// expandWords replaces $$NAME, which Compose leaves to the container's shell.
func (s *service) expandWords(words []string) (expanded []string, err error) {
	if s.inScript {
		return words, nil
	}
	size := 0
	for _, word := range words {
		text := containerVariable.ReplaceAllStringFunc(word, func(reference string) string {
			name := strings.Trim(reference, "${}()")
			value, ok := s.environment[name]
			size += len(value)
			switch {
			case name == "":
				return "$"
			case !ok || size > MaxInputBytes:
				return "${" + name + "}"
			}
			return value
		})
		if containerVariable.FindString(word) == word && strings.HasPrefix(text+"--", "--") {
			expanded = append(expanded, splitWords(text)...) // a variable with several options, or none
		} else {
			expanded = append(expanded, text)
		}
	}
	if size > MaxInputBytes {
		return nil, errTooComplex
	}
	return expanded, nil
}

var (
	argument      = regexp.MustCompile(`(?s)^--([\w.-]+)([=\s].*)?$`)
	shellOperator = regexp.MustCompile(`^(?:;|\|\|?|&&?|[\d&]?>.*)$`)
)

// parseArguments reads --name=value, --name value and --name, up to the end of the command.
func parseArguments(words []string) (options []*option, err error) {
	previous, needsValue := "bin/maxwell", false
	for i, word := range words {
		m := argument.FindStringSubmatch(word)
		optionFollows := i+1 < len(words) && argument.MatchString(words[i+1])
		switch {
		case m != nil:
			previous, needsValue = "--"+m[1], m[2] == ""
			value := cmp.Or(m[2], "=true")[1:]
			options = append(options, newOption(m[1], unquote(value)))
		case shellOperator.MatchString(word) && !optionFollows:
			return options, nil
		case needsValue && !isSwitchBeforeVariable(previous, word):
			options[len(options)-1].value = unquote(word)
			needsValue = false
		case strings.HasPrefix(word, "$"):
			return nil, errMaxwellVariables
		default: // the word may be part of a password
			return nil, errcode.Errorf("unexpected argument after %s", previous).WithFix("put quotes around a value with spaces")
		}
	}
	return options, nil
}

var maxwellSwitches = keyPatterns("--output_* --gtid_mode --daemon --ha --replay --master_recovery --recapture_schema --binlog_heartbeat --ignore_* --http_config --metrics_jvm")

// isSwitchBeforeVariable reports whether word is a variable that may hold more options, instead of the option's value.
func isSwitchBeforeVariable(option, word string) bool {
	return strings.HasPrefix(word, "$") && maxwellSwitches.MatchString(option) && option != "--output_file"
}

// variableOptions reads the variable with a JSON object, and the variables with a prefix.
func (s *service) variableOptions(variable, prefix *option) ([]*option, error) {
	if variable.value+prefix.value == "" {
		return nil, nil
	}
	if s.incomplete || placeholder.MatchString(prefix.value) {
		return nil, errMaxwellVariables
	}
	values := map[string]any{}
	if variable.value != "" {
		decoder := json.NewDecoder(strings.NewReader(s.environment[variable.value]))
		decoder.UseNumber()
		if decoder.Decode(&values) != nil || values == nil {
			return nil, errcode.New("the variable that env_config names has no JSON object").WithFix(adviceResolve)
		}
	}
	for name, value := range s.environment {
		if key, ok := strings.CutPrefix(strings.ToLower(name), strings.ToLower(prefix.value)); ok && prefix.value != "" {
			values[key] = value
		}
	}
	return mapOptions(values), nil
}
