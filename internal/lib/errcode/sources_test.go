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

// readsText has the files, or their functions, that get errors only as text, and so may search it.
var readsText = []string{
	// The reports and answers of any node.
	"admin/brief.go", "admin/cluster_reload.go", "admin/report.go",
	// What a command gets from the running process, or from the saved failures.
	"app/cli/cluster.go", "app/cli/recover_blocked.go", "app/cli/recover_print.go", "app/cli/recover_watch.go",
	"app/cli/reload.go", "app/cli/status.go", "app/cli/topic_commands.go", "app/operator/process.go",
	"app/operator/recipe_status.go behind",
	"app/cli/problem.go writeProblem", "app/cli/problem.go errorOf", "app/cli/problem.go withoutSubject",
	// This one only prints a tag.
	"app/cli/problem.go writeMessage",
}

var (
	notProduct = regexp.MustCompile(`^(\..+|\w*test|testdata|testenv|tools|examples|errcode)$`)
	search     = regexp.MustCompile(`^(Contains|Cut|Has|Index|LastIndex|Split)`)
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
		function := ""
		for node := range ast.Preorder(file) {
			if declaration, ok := node.(*ast.FuncDecl); ok {
				function = declaration.Name.Name
			}
			isEdge := slices.Contains(readsText, name) || slices.Contains(readsText, name+" "+function)
			if fixLabel.MatchString(stringOf(node)) {
				t.Errorf("%s: a fix is part of a string; use WithFix, or Join for a warning", positions.Position(node.Pos()))
			}
			if searchesText(node) && !isEdge {
				t.Errorf("%s: this searches an error's text; use Of or Describe", positions.Position(node.Pos()))
			}
		}
		return nil
	})
	if err != nil || files == 0 {
		t.Fatalf("read %d files: %v", files, err)
	}
}

// searchesText recognizes errcode.Parse and Received, a search in a fix, and a code's tag,
// which outside this package mostly serves to search.
func searchesText(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.SelectorExpr:
		pkg, _ := n.X.(*ast.Ident)
		return pkg != nil && pkg.Name == "errcode" && (n.Sel.Name == "Parse" || n.Sel.Name == "Received")
	case *ast.CallExpr:
		method, _ := n.Fun.(*ast.SelectorExpr)
		if method != nil && len(n.Args) == 2 && search.MatchString(method.Sel.Name) {
			field, _ := n.Args[0].(*ast.SelectorExpr)
			isLayout := stringOf(n.Args[1]) == "\n" || stringOf(n.Args[1]) == ";"
			return field != nil && field.Sel.Name == "Fix" && !isLayout
		}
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
