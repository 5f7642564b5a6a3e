package migrate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/userfile"
)

var plainSpacing = strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n", "\u00a0", " ", "\ufeff", "", "\u200b", "", "\x1a", "")

// decodeText reads UTF-8, UTF-16 or, like Java's properties, Latin-1.
func decodeText(data []byte) string {
	fallback := encoding.Nop
	if len(data) > 1 && data[1] == 0 {
		fallback = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	} else if !utf8.Valid(data) {
		fallback = charmap.ISO8859_1
	}
	decoded, _, _ := transform.Bytes(unicode.BOMOverride(fallback.NewDecoder()), data) // invalid input is replaced
	return plainSpacing.Replace(string(decoded))
}

var (
	jsonConnector = regexp.MustCompile(`(?m)^[^#\n]*["'“](connector\.class|database\.hostname)\\?["'”]\s*:|\A\s*\{`)
	yamlFileName  = regexp.MustCompile(`(?i)\.ya?ml$`)
	yamlResource  = regexp.MustCompile(`(?m)^(?:kind|services|configs):`)
)

// inputFile is the content of one file.
type inputFile struct {
	optionFile
	cluster    string // the KafkaConnect resource that runs the connector
	containers []container
}

// parseFile reads one of the input's files. Unless it is the only one, it may
// supply just a worker, whose connectors for other databases do not matter.
func parseFile(f File, connectorName string, onlyFile bool) (parsed inputFile, err error) {
	parsed.name = f.Name
	text := decodeText(f.Data)
	if err := userfile.CheckValues("the file", text); err != nil {
		return parsed, err
	}
	isJSON := jsonConnector.MatchString(text)
	isYAML := yamlFileName.MatchString(f.Name) || yamlResource.MatchString(text)
	if !isJSON && !isYAML {
		parsed.containers, err = scriptContainers(text)
		if err == nil && parsed.containers == nil {
			parsed.options, err = parseProperties(text)
		}
		return parsed, err
	}
	var documents []any
	if isYAML {
		documents, err = parseYAML(text)
	}
	found := findConnectors(documents, nil, connector{})
	parsed.containers = findContainers(documents)
	if found == nil && isJSON {
		documents, err = extractJSON(text)
		found = findConnectors(documents, nil, connector{})
		if parsed.containers == nil {
			parsed.containers = findContainers(documents)
		}
	}
	if err != nil {
		return parsed, err
	}
	maySupplyWorker := parsed.containers != nil && !onlyFile
	if len(found) > 1 || maySupplyWorker {
		found = slices.DeleteFunc(found, func(c connector) bool { return !mysqlConnector.MatchString(optionText(c.options["connector.class"])) })
	}
	if len(found) == 0 && parsed.containers != nil {
		return parsed, nil
	}
	chosen, err := chooseConnector(found, connectorName)
	parsed.options = mapOptions(chosen.options)
	parsed.cluster = chosen.cluster
	return parsed, err
}

// quotedValue matches a value that was copied from a command line or an environment file.
var quotedValue = regexp.MustCompile(`^(?:"([^"]*)"|'([^']*)')\s*$`)

func unquote(value string) string { return quotedValue.ReplaceAllString(value, "$1$2") }

func parseProperties(text string) (options []*option, err error) {
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	p, err := loader.LoadBytes([]byte(text + "\n"))
	if err != nil {
		return nil, err
	}
	if p.Len() > maxOptions {
		return nil, errTooComplex
	}
	for _, key := range p.Keys() {
		value := p.GetString(key, "")
		if !strings.HasSuffix(key, ".value.literal") { // InsertHeader publishes the quotes
			value = unquote(value)
		}
		options = append(options, newOption(key, value))
	}
	return options, nil
}

func parseYAML(text string) (documents []any, err error) {
	cost := 0
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var root yaml.Node
		if err := decoder.Decode(&root); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, errcode.Errorf("%w", err).WithFix("check the quotes, indent with spaces, and remove any text around the YAML")
		}
		if err := checkYAML(&root, 0, &cost); err != nil {
			return nil, err
		}
		var document any
		if err := root.Decode(&document); err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
}

var (
	objectStart  = regexp.MustCompile(`\{\s*(?:(?:(?://|#).*\n|/\*[\s\S]*?\*/)\s*)*["'“]`)
	commentStart = regexp.MustCompile(`\{\s*[/#]`)
	jsonToken    = regexp.MustCompile(`^(?:"(?:[^"\\]|\\[\s\S])*"|(?://|#).*|/\*[\s\S]*?\*/|\$\{[^{}"]*\}|[\s\S])`)
	shellSplice  = regexp.MustCompile(`'"?\$\{?(\w+)\}?"?'`)
	// Here-documents escape $, and curl -d removes the line breaks of a file.
	looseString = strings.NewReplacer(`\\`, `\\`, `\$`, `$`, "\\\n", "", "\n", "", "\t", " ")
)

// extractJSON returns the connector objects in text, which may also be a script or a manual.
func extractJSON(text string) (objects []any, err error) {
	if !strings.Contains(text, `"connector.class"`) && strings.Contains(text, `\"connector.class\"`) {
		text = strings.NewReplacer(`\"`, `"`, `\\`, `\`).Replace(text) // inside a shell's double quotes
	}
	text = shellSplice.ReplaceAllString(text, "$${$1}")
	// Each object that opens with a comment can make the search read to the end.
	if len(commentStart.FindAllStringIndex(text, -1))*len(text) > maxRescanBytes {
		return nil, errTooComplex
	}
	for at := 0; ; {
		found := objectStart.FindStringIndex(text[at:])
		if found == nil {
			return objects, nil
		}
		start := at + found[0]
		strict, length := standardizeObject(text[start:])
		at = start + length
		var object any
		decoder := json.NewDecoder(bytes.NewReader(strict))
		decoder.UseNumber()
		if err := decoder.Decode(&object); err == nil {
			objects = append(objects, object)
		} else if jsonConnector.Match(strict[1:]) {
			if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
				strict = strict[:syntax.Offset]
			}
			line := 1 + strings.Count(text[:start], "\n") + bytes.Count(strict, []byte("\n"))
			return nil, errcode.Errorf("line %d: invalid JSON: %w", line, err).WithFix("check the commas, double quotes and backslashes")
		}
	}
}

// standardizeObject copies the object at the start of text without comments and
// trailing commas. It keeps the line numbers and returns the length consumed.
func standardizeObject(text string) (strict []byte, length int) {
	for depth := 0; length == 0 || depth > 0 && length < len(text); {
		token := nextToken(text[length:])
		length += len(token)
		lineBreaks := strings.Repeat("\n", strings.Count(token, "\n"))
		switch {
		case token == "{" || token == "[":
			depth++
		case token == "}" || token == "]":
			depth--
			if last := len(bytes.TrimSpace(strict)) - 1; strict[last] == ',' {
				strict[last] = ' '
			}
		case token[0] == '"':
			token = looseString.Replace(token) + lineBreaks
		case token[0] == '#' || token[0] == '/' && len(token) > 1:
			token = lineBreaks
		case strings.HasPrefix(token, "${"):
			token = `"` + token + `"`
		}
		strict = append(strict, token...)
	}
	return strict, length
}

// nextToken returns the string, comment, placeholder or byte at the start of text.
func nextToken(text string) string {
	switch {
	case !strings.Contains(`"/#$`, text[:1]):
		return text[:1]
	case strings.HasPrefix(text, "/*") && !strings.Contains(text[2:], "*/"):
		return text // an unclosed comment
	}
	return jsonToken.FindString(text)
}

// connector is a connector's configuration in a JSON or YAML document.
type connector struct {
	name, cluster string
	options       map[string]any
}

// findConnectors returns the connector configurations anywhere in a decoded
// document, so that requests, REST responses and Strimzi resources all work.
// They inherit the name and cluster of outer.
func findConnectors(value any, parent map[string]any, outer connector) (found []connector) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			found = append(found, findConnectors(item, nil, outer)...)
		}
	case map[string]any:
		metadata := object(value["metadata"])
		outer.name = cmp.Or(scalarText(value["name"]), scalarText(metadata["name"]), outer.name)
		outer.cluster = cmp.Or(scalarText(object(metadata["labels"])["strimzi.io/cluster"]), outer.cluster)
		if inner, ok := value["config"].(map[string]any); ok && value["class"] != nil {
			inner["connector.class"] = value["class"]
		}
		if value["connector.class"] != nil || value["database.hostname"] != nil {
			if outer.name != "" {
				value["name"] = outer.name
			}
			markPulsarSource(value, parent)
			outer.options = value
			return []connector{outer}
		}
		for _, key := range slices.Sorted(maps.Keys(value)) {
			found = append(found, findConnectors(value[key], value, outer)...)
		}
	}
	return found
}

func chooseConnector(found []connector, name string) (connector, error) {
	if len(found) == 0 {
		return connector{}, errcode.New("no MySQL connector, Connect worker, or service of Maxwell, Canal or Debezium Server found").
			WithFix("pass a file with connector.class, or a properties file of Maxwell or Canal; for a Compose override file, " + adviceResolve)
	}
	var names []string
	for _, c := range found {
		names = append(names, c.name)
	}
	i, err := chooseName("connectors", names, name)
	return found[i], err
}

// chooseName returns the index of the name that --connector selects, or of the only one.
func chooseName(kind string, names []string, name string) (int, error) {
	if name == "" && len(names) == 1 {
		return 0, nil
	}
	if i := slices.Index(names, name); i >= 0 && name != "" {
		return i, nil
	}
	return 0, errcode.Errorf("the file has the %s %q", kind, names).WithFix("choose one with --connector")
}

func mapOptions(values map[string]any) (options []*option) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		options = append(options, newOption(key, optionText(values[key])))
	}
	return options
}

// object returns nil for a decoded value of another type, as does array.
func object(value any) map[string]any {
	fields, _ := value.(map[string]any)
	return fields
}

func array(value any) []any {
	items, _ := value.([]any)
	return items
}

// scalarText is like optionText, but returns "" for an object or a list.
func scalarText(value any) string {
	switch value.(type) {
	case map[string]any, []any:
		return ""
	}
	return optionText(value)
}

func optionText(value any) string {
	switch value := value.(type) {
	case nil:
		return ""
	case []any:
		items := make([]string, len(value))
		for i := range value {
			items[i] = optionText(value[i])
		}
		return strings.Join(items, ",")
	}
	return fmt.Sprint(value)
}
