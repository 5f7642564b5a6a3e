package config

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"gopkg.in/yaml.v3"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

var (
	lineBreaks    = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u0085", "\n", "\u2028", "\n", "\u2029", "\n")
	syntaxMessage = regexp.MustCompile(`(?s)^(?:yaml: )?(?:line (\d+): )?(.*)$`)
	unknownAnchor = regexp.MustCompile(`unknown anchor '(.*)'`)
)

// decodeText converts UTF-16 to UTF-8. The YAML parser reports encoding errors.
func decodeText(data []byte) string {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	return string(text)
}

// readDocument returns the root of the first YAML document, or nil after
// recording a problem. text is the result of decodeText.
func (d *decoder) readDocument(data []byte, text string) *yaml.Node {
	lines := strings.Split(lineBreaks.Replace(text), "\n")
	d.exclamations = findExclamations(lines)

	documents := yaml.NewDecoder(bytes.NewReader(data))
	var first yaml.Node
	if err := documents.Decode(&first); errors.Is(err, io.EOF) {
		d.invalid("", "the file is empty").withFix("add pipelines, or create a file with: binlogmq init")
		return nil
	} else if err != nil {
		d.record(syntaxProblem(err, lines))
		return nil
	}
	for {
		var next yaml.Node
		err := documents.Decode(&next)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil || !isNull(next.Content[0]) {
			d.refuseStraySeparator(lines, first.Content[0].Line)
			d.warnings = append(d.warnings, Warning{Line: next.Line, Message: "additional YAML document is ignored",
				Hint: "only the first document is read; remove the --- separator and merge the settings"})
			break
		}
	}
	d.lines[""] = first.Content[0].Line
	return first.Content[0]
}

// straySeparator matches a document separator whose next setting is indented.
var straySeparator = regexp.MustCompile(`(?m)^---.*\n(?:\s*(?:#.*)?\n)* +[^\s#]`)

// refuseStraySeparator records a problem if a separator cuts off part of a section, such as
// the column rules of a sink. start is the first line of the first document.
func (d *decoder) refuseStraySeparator(lines []string, start int) {
	text := strings.Join(lines[min(start, len(lines)):], "\n")
	if at := straySeparator.FindStringIndex(text); at != nil {
		line := start + 1 + strings.Count(text[:at[0]], "\n")
		keepsEncryption := !strings.Contains(strings.ToLower(text[at[0]:]), "tls") // otherwise a check could send a password in clear text
		d.record(problem{code: errcode.ConfigSyntax, line: line, refusal: keepsEncryption,
			text: "--- ends the YAML document inside a section, so the settings after it would be ignored", fix: "remove that line, or those settings"})
	}
}

type position struct{ line, column int }

// findExclamations locates each "!". The parser discards a lone "!" before a
// value, which turns "- ! shop.cards" into an inclusion without a trace.
func findExclamations(lines []string) map[position]bool {
	found := map[position]bool{}
	for i, line := range lines {
		column := 0
		for _, r := range line {
			if column++; r == '!' {
				found[position{i + 1, column}] = true
			}
		}
	}
	return found
}

func syntaxProblem(err error, lines []string) problem {
	m := syntaxMessage.FindStringSubmatch(err.Error())
	line, _ := strconv.Atoi(m[1])
	cause := m[2]
	fix := "check the indentation from this line on; quote values that start with * ! & @ or {, and ${NAME} inside { } or [ ]"
	if anchor := unknownAnchor.FindStringSubmatch(cause); anchor != nil {
		// The name may be a password that starts with *.
		line = 1 + slices.IndexFunc(lines, func(l string) bool { return strings.Contains(l, "*"+anchor[1]) })
		cause, fix = "a value that starts with * refers to an undefined anchor", "quote the value, or define the anchor first"
	} else if strings.Contains(cause, "UTF-") || strings.Contains(cause, "control characters") {
		fix = "save the file as UTF-8 text"
	} else {
		line = firstLineWith(err, lines)
		// A string without its closing quote ends at the next quote, where the parser then fails.
		if earlier := parseLines(lines[:line-1]); earlier != nil && strings.Contains(earlier.Error(), "unexpected end of stream") {
			line = firstLineWith(earlier, lines[:line-1])
		}
		for _, mistake := range pasteMistakes {
			if i := slices.IndexFunc(lines, mistake.form.MatchString); i >= 0 {
				line, cause, fix = i+1, mistake.cause, mistake.fix
				break
			}
		}
	}
	return problem{code: errcode.ConfigSyntax, line: line, text: "not valid YAML: " + cause, fix: fix}
}

// firstLineWith returns the first line after which the parser fails with err. The error
// itself often names the start of the enclosing block, or the line before it.
func firstLineWith(err error, lines []string) int {
	return 1 + sort.Search(len(lines)-1, func(last int) bool {
		got := parseLines(lines[:last+1])
		return got != nil && got.Error() == err.Error()
	})
}

func parseLines(lines []string) error {
	return yaml.Unmarshal([]byte(strings.Join(lines, "\n")+"\n"), new(yaml.Node))
}

// pasteMistakes are causes that the parser reports vaguely or at another line.
var pasteMistakes = []struct {
	form       *regexp.Regexp
	cause, fix string
}{
	{regexp.MustCompile("^```"), "the line starts with backticks", "remove the Markdown code fence"},
	{regexp.MustCompile(`^ *\t\s*(- |[\w.]+:)`), "the line is indented with a tab", "indent with spaces, not tabs"},
	{regexp.MustCompile(`^[ -]*([\w.]+:)?\x{a0}`), "the line has a non-breaking space (U+00A0)", "replace it with an ordinary space"},
}

func isNull(n *yaml.Node) bool { return n.ShortTag() == "!!null" }

func followAlias(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}
