package migrate

import (
	"fmt"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// maxScriptRuns bounds the commands that are compared with each other, and listed in an error.
const maxScriptRuns = 100

var errScriptVariables = errcode.New("some of Maxwell's options are in variables whose values the script does not show").
	WithFix("write those options on the command line in a copy of the script")

// scriptContainers returns the different commands of a shell script that run Maxwell.
// It returns nil for other text, such as a properties file.
func scriptContainers(text string) (found []container, err error) {
	if !strings.Contains(text, "maxwell") {
		return nil, nil
	}
	commands, err := parseScript(text)
	if err != nil {
		return nil, err
	}
	for i, command := range commands {
		s := scriptService(command.words)
		endsPropertyValue := command.glued && len(command.words) == 1
		if s == nil || endsPropertyValue {
			continue
		}
		if i+1 < len(commands) && commands[i+1].hasStrayOptions() {
			return nil, errcode.Errorf("line %d: an option follows the end of Maxwell's command", commands[i+1].line).
				WithFix("end each earlier line of the command with a backslash, remove comments between them, and quote values with ; or &")
		}
		if slices.ContainsFunc(found, func(c container) bool { return reflect.DeepEqual(c.service, s) }) {
			continue // as in the start and restart of an init script
		}
		if len(found) == maxScriptRuns {
			return nil, errTooComplex
		}
		c := container{name: fmt.Sprint("line ", command.line), service: s}
		if command.assumed != nil {
			c.warnings = []string{"assuming the defaults of " + strings.Join(unique(command.assumed), ", ") + "; if they are set, pass the options with --set"}
		}
		found = append(found, c)
	}
	return found, nil
}

// hasStrayOptions reports whether c looks like the rest of the previous command, after a missing
// backslash or an unquoted & in a value. Skipping its options could drop the filter.
func (c shellCommand) hasStrayOptions() bool {
	if c.glued {
		return slices.ContainsFunc(c.words, argument.MatchString)
	}
	return argument.MatchString(c.words[0])
}

// scriptService describes a command like a Compose service. It returns nil unless the command runs Maxwell.
func scriptService(words []string) *service {
	if words[0] == "echo" || words[0] == "printf" {
		return nil
	}
	if s := dockerService(words); s != nil {
		if !s.runsMaxwell() {
			return nil
		}
		return s
	}
	s := &service{command: words, inScript: true, incomplete: true}
	if len(words) > 1 && path.Base(words[0]) == "maxwell" && argument.MatchString(words[1]) {
		s.command = slices.Concat([]string{"bin/maxwell"}, words[1:])
	}
	// The program's path may also be an argument of chmod, or the value of a property.
	command := s.maxwellCommand()
	comesFirst := len(command) == len(words) && !strings.Contains(words[0], "=")
	hasOptions := len(command) > 1 && argument.MatchString(command[1])
	if !comesFirst && !hasOptions {
		return nil
	}
	s.command = command
	return s
}

var (
	dockerProgram = regexp.MustCompile(`(?:^|/)(?:docker|podman|nerdctl)$|^container$`)
	dockerSwitch  = regexp.MustCompile(`^-[ditqP]+$|^--(?:rm|detach|interactive|tty|privileged|init|read-only|publish-all|no-healthcheck|oom-kill-disable|quiet|replace|sig-proxy)$`)
	// The groups are the name and the value of a long flag, and those of a short one.
	dockerFlag = regexp.MustCompile(`(?s)^(--[^=]+)(=.*)?$|^-[dit]*([A-Za-z])=?(.+)?$`)
)

// dockerService returns the container that docker run starts, or nil for another command.
func dockerService(words []string) *service {
	run := slices.IndexFunc(words, func(word string) bool { return word == "run" || word == "create" })
	if run < 1 || !dockerProgram.MatchString(words[run-1]) {
		return nil
	}
	s := &service{environment: map[string]string{}, inScript: true}
	for i := run + 1; i < len(words); i++ {
		if dockerSwitch.MatchString(words[i]) {
			continue
		}
		m := dockerFlag.FindStringSubmatch(words[i])
		if m == nil {
			s.image = words[i]
			s.command = append(s.command, words[i+1:]...)
			mayHoldFlags := strings.HasPrefix(s.image, "$") && !s.hasMaxwellImage()
			s.incomplete = s.incomplete || mayHoldFlags
			break
		}
		value := strings.TrimPrefix(m[2], "=") + m[4]
		if m[2]+m[4] == "" && i+1 < len(words) {
			i++
			value = words[i]
		}
		s.applyDockerFlag(m[1]+m[3], value)
	}
	return s
}

func (s *service) applyDockerFlag(flag, value string) {
	switch flag {
	case "e", "--env":
		name, text, hasValue := strings.Cut(value, "=")
		if !hasValue {
			text = unknownVariable(name) // Docker passes its own variable on
		}
		s.environment[name] = text
	case "--env-file":
		s.incomplete = true
	case "v", "--volume", "--mount":
		if strings.Contains(value, "config.properties") { // the only volume that Maxwell reads unasked
			s.volumes = value
		}
	case "--entrypoint":
		s.command = []string{value}
	}
}
