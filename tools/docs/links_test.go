package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// TestLinks checks the links of every Markdown file, and the pages that any file names:
// in messages, help, templates, the dashboard, deployment files and comments. The links
// of error codes and configuration keys are checked in the generated pages.
func TestLinks(t *testing.T) {
	for _, problem := range readTree(t, os.DirFS("../..")).brokenLinks() {
		t.Error(problem)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	files := fstest.MapFS{
		"docs/a.md": {Data: []byte("# `run --once`\n## A_b: c?\n## A_b: c?\n```\n# comment\n[code](none.md)\n```\n" +
			"[1](#run---once) [2](a.md#a_b-c-1) [3](../main.go) [4](https://example.com/docs/x.md) [5](..)\n" +
			"[6](#comment) ![7](x.png) [8][ref]\n\n[ref]: b.md\n")},
		"main.go": {Data: []byte("// See docs/a.md#a_b-c, docs/a.md#gone and docs/guide/b.md.")},
		"unit":    {Data: []byte("Documentation=file:/usr/share/doc/binlogmq/docs/c.md")},
	}
	want := []string{
		"docs/a.md: docs/a.md has no heading #comment",
		"docs/a.md: docs/x.png does not exist",
		"docs/a.md: docs/b.md does not exist",
		"main.go: docs/a.md has no heading #gone",
		"main.go: docs/guide/b.md does not exist",
		"unit: docs/c.md does not exist",
	}
	if got := readTree(t, files).brokenLinks(); !slices.Equal(got, want) {
		t.Errorf("got:\n%s", strings.Join(got, "\n"))
	}
}

// tree holds every file and directory by its path.
type tree map[string]*document

type document struct {
	links   []link
	anchors []string
}

type link struct {
	file   string // from the root
	anchor string
}

func (files tree) brokenLinks() (problems []string) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for _, l := range files[name].links {
			if target := files[l.file]; target == nil {
				problems = append(problems, fmt.Sprintf("%s: %s does not exist", name, l.file))
			} else if l.anchor != "" && !slices.Contains(target.anchors, l.anchor) {
				problems = append(problems, fmt.Sprintf("%s: %s has no heading #%s", name, l.file, l.anchor))
			}
		}
	}
	return problems
}

func readTree(t *testing.T, root fs.FS) tree {
	t.Helper()
	untracked := []string{".git", ".testenv", "bin", "data", "dist", "vendor"}
	files := tree{}
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains(untracked, name) {
			return fs.SkipDir
		}
		doc := &document{}
		files[name] = doc
		hasBrokenExamples := name == "tools/docs/links_test.go"
		isFromARelease := strings.HasPrefix(name, "test/fixtures/testdata/")
		if !entry.Type().IsRegular() || hasBrokenExamples || isFromARelease {
			return nil
		}
		content, err := fs.ReadFile(root, name)
		if err != nil || bytes.IndexByte(content, 0) >= 0 {
			return err
		}
		doc.addMentions(content)
		if path.Ext(name) == ".md" {
			return doc.addMarkdown(name, content)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// mention matches the path of a page or an image, or else a URL, which may contain another project's.
var mention = regexp.MustCompile(`https?://\S+|\b(docs/[\w/.-]+\.(?:md|png|svg))(\.tmpl)?(?:#([\w-]+))?`)

func (d *document) addMentions(content []byte) {
	if !bytes.Contains(content, []byte("docs/")) {
		return
	}
	for _, match := range mention.FindAllStringSubmatch(string(content), -1) {
		if file, template := match[1], match[2]; file != "" && template == "" {
			d.addLink(link{file, match[3]})
		}
	}
}

func (d *document) addMarkdown(name string, content []byte) error {
	root := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(content))
	return ast.Walk(root, func(node ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch node := node.(type) {
		case *ast.Heading:
			d.addHeading(markdownLink.ReplaceAllString(string(node.Lines().Value(content)), "$1"))
		case *ast.Link:
			return ast.WalkContinue, d.addURL(name, node.Destination)
		case *ast.Image:
			return ast.WalkContinue, d.addURL(name, node.Destination)
		}
		return ast.WalkContinue, nil
	})
}

// addHeading numbers repeated headings, as GitHub does.
func (d *document) addHeading(heading string) {
	id := anchor(heading)
	for n := 1; slices.Contains(d.anchors, id); n++ {
		id = fmt.Sprintf("%s-%d", anchor(heading), n)
	}
	d.anchors = append(d.anchors, id)
}

func (d *document) addURL(from string, destination []byte) error {
	u, err := url.Parse(string(destination))
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", from, err)
	case u.IsAbs(): // tests do not contact other sites
	case u.Path == "":
		d.addLink(link{from, u.Fragment})
	default:
		d.addLink(link{path.Join(path.Dir(from), u.Path), u.Fragment})
	}
	return nil
}

func (d *document) addLink(l link) {
	if !slices.Contains(d.links, l) {
		d.links = append(d.links, l)
	}
}
