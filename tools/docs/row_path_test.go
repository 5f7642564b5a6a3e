package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// TestPathOfARow checks the files, functions and goroutines that the architecture page names.
func TestPathOfARow(t *testing.T) {
	root := os.DirFS("../..")
	page, err := fs.ReadFile(root, "docs/internals/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range pathProblems(root, string(page)) {
		t.Errorf("docs/internals/architecture.md, The path of a row: %s", problem)
	}
}

func TestStalePathIsFound(t *testing.T) {
	root := fstest.MapFS{"a.go": {Data: []byte(`package a
func New()           { go run() }
func (p *pipe) run() { p.wg.Go(p.read) }
func (p pipe) read() {}`)}}
	page := `## The path of a row

| Step | Goroutine | Function | File |
|---|---|---|---|
| 1 | Reader or Saver | pipe.read | a.go |
| 2 | Reader | lane.read | a.go |
| 3 | Reader | pipe.read | b.go |
| 4 | Worker | pipe.read | a.go |

| Goroutine | Function | File |
|---|---|---|
| Reader | pipe.run | a.go |
| Saver | New | a.go |
| Sender | pipe.read | a.go |
`
	want := []string{
		"pipe.read in a.go starts no goroutine",
		"a.go does not declare lane.read",
		"open b.go: file does not exist",
		"step 4: the table of goroutines lacks Worker",
	}
	if got := pathProblems(root, page); !slices.Equal(got, want) {
		t.Errorf("got:\n%s", strings.Join(got, "\n"))
	}
	if len(pathProblems(root, "## Another heading")) == 0 {
		t.Error("a page without the tables passes")
	}
}

func pathProblems(root fs.FS, page string) (problems []string) {
	_, section, _ := strings.Cut(page, "## The path of a row\n")
	section, _, _ = strings.Cut(section, "\n## ")
	steps := tableRows(section, "| Step | Goroutine | Function | File |")
	goroutines := tableRows(section, "| Goroutine | Function | File |")
	if len(steps) == 0 || len(goroutines) == 0 {
		return []string{"the table of steps or of goroutines is missing"}
	}
	listed := map[string]bool{}
	for _, row := range goroutines {
		name, function, file := row[0], row[1], row[2]
		listed[name] = true
		decl, err := findFunction(root, file, function)
		if err != nil {
			problems = append(problems, err.Error())
		} else if !startsGoroutine(decl) {
			problems = append(problems, fmt.Sprintf("%s in %s starts no goroutine", function, file))
		}
	}
	for _, row := range steps {
		step, names, function, file := row[0], row[1], row[2], row[3]
		if _, err := findFunction(root, file, function); err != nil {
			problems = append(problems, err.Error())
		}
		for name := range strings.SplitSeq(names, " or ") {
			if !listed[name] {
				problems = append(problems, fmt.Sprintf("step %s: the table of goroutines lacks %s", step, name))
			}
		}
	}
	return problems
}

// tableRows returns the cells, without backticks, of the table whose first line begins with header.
func tableRows(section, header string) (rows [][]string) {
	_, table, _ := strings.Cut(section, "\n"+header)
	table, _, _ = strings.Cut(table, "\n\n")
	for i, line := range strings.Split(table, "\n") {
		if i >= 2 && line != "" { // after the header and its rule
			line = strings.ReplaceAll(strings.Trim(line, "| "), "`", "")
			rows = append(rows, strings.Split(line, " | "))
		}
	}
	return rows
}

// findFunction returns the declaration of a function, or of a method named as Type.Method.
func findFunction(root fs.FS, file, name string) (*ast.FuncDecl, error) {
	source, err := fs.ReadFile(root, file)
	if err != nil {
		return nil, err
	}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, decl := range parsed.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && functionName(f) == name {
			return f, nil
		}
	}
	return nil, fmt.Errorf("%s does not declare %s", file, name)
}

func functionName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	receiver := types.ExprString(f.Recv.List[0].Type)
	return strings.TrimPrefix(receiver, "*") + "." + f.Name.Name
}

// startsGoroutine reports whether f has a go statement, or uses a method Go, such as that of sync.WaitGroup.
func startsGoroutine(f *ast.FuncDecl) bool {
	for node := range ast.Preorder(f) {
		switch node := node.(type) {
		case *ast.GoStmt:
			return true
		case *ast.SelectorExpr:
			if node.Sel.Name == "Go" {
				return true
			}
		}
	}
	return false
}
