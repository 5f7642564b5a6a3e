package config

import (
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const maxVariableDepth = 16

var (
	variableOperator = regexp.MustCompile(`^(\w+)(:?)([-?])`)
	variableName     = regexp.MustCompile(`^[\w.]+$`)
	conventionalName = regexp.MustCompile(`^[A-Z][A-Z0-9]*_\w+$`)
	unbracedVariable = regexp.MustCompile(`^\$\(?([A-Za-z_]\w*)\)?$`)

	// ownSecretKey matches the secrets that the file defines. No server would refuse a wrong one.
	ownSecretKey = regexp.MustCompile(`^(admin\.token|canal\.password|meta\.zookeeper\.auth\.password|.*\.hash_secret)$`)
)

// expand replaces the environment variables in the value of key.
func (d *decoder) expand(text, key string, secret bool) (string, bool) {
	if m := unbracedVariable.FindStringSubmatch(text); m != nil {
		_, set := d.env(m[1])
		meantAsVariable := set || m[1] == strings.ToUpper(m[1])
		if meantAsVariable && ownSecretKey.MatchString(key) {
			d.refuse(key, "a variable without braces is not expanded, so its name would be the secret").withFix("write ${NAME}, or $$ for a literal $")
		} else if meantAsVariable {
			d.warn(key, "variable without braces is not expanded", "the text is used literally; write ${NAME}")
		}
	}
	followsThatFix := ownSecretKey.MatchString(key) && unbracedVariable.MatchString(strings.TrimPrefix(text, "$"))
	if secret && strings.Contains(text, "$$") && !followsThatFix {
		d.warn(key, "$$ in a secret is read as one $", "write $$$$ for two, or pass the secret in an environment variable, whose content is used unchanged")
	}
	ok := true
	expanded := substitute(text, d.env, 0, func(name, rest string) string {
		if !variableName.MatchString(name) || secret && !strings.HasPrefix(text, "${"+name) && !conventionalName.MatchString(name) {
			name = "in this value" // the name may be part of a literal password
		}
		p := problem{code: errcode.ConfigVariableUnset, line: d.line(key), key: key, unreadable: true,
			text: "environment variable " + name + " is not set", fix: "export it, or write ${NAME:-default}, or $$ for a literal $"}
		credential := strings.HasSuffix(key, ".password") || strings.HasSuffix(key, ".token") || strings.HasSuffix(key, ".hash_secret") || strings.HasPrefix(rest, "@")
		if d.optionalSecrets && credential {
			d.missingSecrets = append(d.missingSecrets, p)
		} else {
			d.record(p)
			ok = false
		}
		return hidden
	})
	return expanded, ok
}

// substitute expands $$, ${NAME}, ${NAME:-default} and ${NAME:?message}. Without
// the colon, an empty variable counts as set. For an unset variable it inserts
// the result of missing, which also receives the text after the reference.
func substitute(text string, env func(string) (string, bool), depth int, missing func(name, rest string) string) string {
	var out strings.Builder
	for {
		before, rest, found := strings.Cut(text, "$")
		out.WriteString(before)
		if !found {
			return out.String()
		}
		if !strings.HasPrefix(rest, "{") {
			out.WriteByte('$')
			text = strings.TrimPrefix(rest, "$")
			continue
		}
		end := closingBrace(rest)
		if end < 0 {
			return out.String() + "$" + strings.ReplaceAll(rest, "$$", "$")
		}
		name := rest[1:end]
		text = rest[end+1:]
		value, set := env(name)
		if m := variableOperator.FindStringSubmatch(name); m != nil && !set {
			fallback := name[len(m[0]):]
			name = m[1]
			value, set = env(name)
			set = set && (value != "" || m[2] == "")
			if !set && m[3] == "-" && depth < maxVariableDepth {
				value, set = substitute(fallback, env, depth+1, missing), true
			}
		}
		if !set {
			value = missing(name, text)
		}
		out.WriteString(value)
	}
}

// closingBrace returns the index of the brace that closes text[0]. If the braces
// are unbalanced, it returns the last closing brace, or -1.
func closingBrace(text string) int {
	depth, last := 0, -1
	for i := range len(text) {
		switch text[i] {
		case '{':
			depth++
		case '}':
			if depth, last = depth-1, i; depth == 0 {
				return i
			}
		}
	}
	return last
}
