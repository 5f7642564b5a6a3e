package main

import (
	"regexp"
	"strings"
)

var (
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
	blankLines  = regexp.MustCompile(`\n{3,}`)
	// literal matches a code span, a quotation, a flag, or a word that contains _, =, *, :// or a dot.
	literal = regexp.MustCompile("`[^`]+`" + `|\B"\b[^"]+"|\B--[a-z][a-z-]*|[\w.?-]*(_|=|\*|://|[a-z]\.)[\w.=*/:@-]*[\w*]`)
)

// anchor returns the fragment that GitHub gives a heading.
func anchor(heading string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// cell makes Markdown fit into a table cell.
func cell(text string) string {
	return strings.NewReplacer("|", `\|`, "\n", " ").Replace(strings.TrimSpace(text))
}

// codes returns a comma-separated list of code spans.
func codes(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "`" + strings.Join(names, "`, `") + "`"
}

// prose converts plain text to Markdown. Indented lines become a code block.
func prose(text string) string {
	var out strings.Builder
	inBlock := false
	for line := range strings.SplitSeq(text+"\n", "\n") {
		line, indented := strings.CutPrefix(line, "  ")
		switch {
		case indented && !inBlock:
			out.WriteString("\n```text\n")
		case !indented && inBlock:
			out.WriteString("```\n\n")
		}
		inBlock = indented
		if !inBlock {
			line = literal.ReplaceAllStringFunc(line, func(word string) string { return "`" + strings.Trim(word, "`\"") + "`" })
		}
		out.WriteString(line + "\n")
	}
	return strings.TrimSpace(out.String())
}

// sentence capitalizes a phrase, and ends it with a period.
func sentence(phrase string) string {
	letters := []rune(strings.TrimRight(phrase, ".\n"))
	if len(letters) == 0 {
		return ""
	}
	return strings.ToUpper(string(letters[0])) + string(letters[1:]) + "."
}

// tidy removes the blank lines that a template's empty parts leave.
func tidy(page string) string {
	return strings.TrimSpace(blankLines.ReplaceAllString(page, "\n\n")) + "\n"
}
