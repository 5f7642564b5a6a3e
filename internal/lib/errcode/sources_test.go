package errcode

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// readsText has the files that get errors only as text, and so may search it.
var readsText = []string{
	// The reports and answers of any node.
	"admin/brief.go", "admin/cluster_reload.go", "admin/report.go",
	// What a command gets from the running process, or from the saved failures.
	"app/cli/cluster.go", "app/cli/problem.go", "app/cli/recover_blocked.go", "app/cli/recover_print.go", "app/cli/recover_watch.go",
	"app/cli/reload.go", "app/cli/status.go", "app/cli/topic_commands.go", "app/operator/process.go",
	// pulsar-client-go returns the errors of our own login as text.
	"sink/pulsar/errors.go",
}

var (
	notProduct = regexp.MustCompile(`^(\..+|\w*test|testdata|testenv|tools|examples|errcode)$`)
	fixLabel   = regexp.MustCompile(`(^|; )fix:`)
	codeInText = regexp.MustCompile(`\[[A-Z]+(_[A-Z0-9]+)+\]|\\\[\(?\[A-Z`) // a tag, or a pattern for tags
)

func TestErrorsBecomeTextOnlyForOutput(t *testing.T) {
	root, positions, files := os.DirFS("../../.."), token.NewFileSet(), 0
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && notProduct.MatchString(entry.Name()) && name != "." {
			return fs.SkipDir
		}
		if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files++
		for node := range ast.Preorder(file) {
			if fixLabel.MatchString(stringOf(node)) {
				t.Errorf("%s: a fix is part of a string; use WithFix, or Join for a warning", positions.Position(node.Pos()))
			}
			if searchesText(node) && !slices.Contains(readsText, name) {
				t.Errorf("%s: this searches an error's text; use Of or Describe", positions.Position(node.Pos()))
			}
		}
		return nil
	})
	if err != nil || files == 0 {
		t.Fatalf("read %d files: %v", files, err)
	}
}

// searchesText recognizes errcode.Parse, and a code's tag, which outside this package only serves to search.
func searchesText(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.SelectorExpr:
		pkg, _ := n.X.(*ast.Ident)
		return pkg != nil && pkg.Name == "errcode" && n.Sel.Name == "Parse"
	case *ast.CallExpr:
		method, _ := n.Fun.(*ast.SelectorExpr)
		return method != nil && method.Sel.Name == "Tag" && len(n.Args) == 0
	}
	return codeInText.MatchString(stringOf(node))
}

// stringOf returns the value of a string literal, and "" for other nodes.
func stringOf(node ast.Node) string {
	literal, ok := node.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return ""
	}
	text, _ := strconv.Unquote(literal.Value)
	return text
}
