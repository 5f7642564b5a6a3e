//go:build integration

package release

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"strings"
	"testing"
)

// TestGoTypes compares the type of each released name with its current type. Unlike
// apidiff, it follows aliases into other packages, so a type may move but not change.
func TestGoTypes(t *testing.T) {
	current := publicPackages(t, repository)
	forEachRelease(t, func(t *testing.T, r release) {
		r.fullOnlyUnlessLast(t)
		c := &typeComparison{successors: map[*types.TypeName]*types.TypeName{}}
		for path, released := range publicPackages(t, r.dir) {
			c.packages(released, current[path])
		}
		if len(c.successors) < 100 {
			t.Errorf("only %d types were compared", len(c.successors))
		}
		for _, change := range c.changes {
			t.Error(change)
		}
	})
}

func TestTypeComparison(t *testing.T) {
	load := func(source string) *types.Package {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "", "package p;"+source, 0)
		if err != nil {
			t.Fatal(err)
		}
		p, err := new(types.Config).Check(module+"/p", files, []*ast.File{file}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	const released = "type T struct{ A int }; func (T) M() {}; type I interface{ N() }; func F(*T) {}; const C = 1"
	for _, edit := range []struct {
		old, new   string
		compatible bool
	}{
		{"type T", "type T = moved; type moved", true},
		{"A int", "A, B int", true},
		{"A int", "A int64", false},
		{"A int", "B int", false},
		{"A int", "A int; b []int", false},
		{"(T) M", "(*T) M", false},
		{"N()", "N(); O()", false},
		{"F(*T) {}", "F(*other) {}; type other T; func (other) M() {}", false},
		{"C = 1", "C = 2", false},
	} {
		c := &typeComparison{successors: map[*types.TypeName]*types.TypeName{}}
		c.packages(load(released), load(strings.Replace(released, edit.old, edit.new, 1)))
		if (len(c.changes) == 0) != edit.compatible {
			t.Errorf("%q to %q: %q", edit.old, edit.new, c.changes)
		}
	}
}

// publicPackages loads the packages of a checkout that other modules can import, by path.
func publicPackages(t *testing.T, dir string) map[string]*types.Package {
	exports := map[string]string{}
	for line := range strings.Lines(output(t, dir, "go", "list", "-export", "-f", `{{if ne .Name "main"}}{{.ImportPath}} {{.Export}}{{end}}`, "./...")) {
		if path, file, ok := strings.Cut(strings.TrimSpace(line), " "); ok && !strings.Contains(path, "/internal/") {
			exports[path] = file
		}
	}
	loader := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	packages := map[string]*types.Package{}
	for path := range exports {
		var err error
		if packages[path], err = loader.Import(path); err != nil {
			t.Fatal(err)
		}
	}
	return packages
}

// typeComparison collects the incompatible changes between two versions of the module.
type typeComparison struct {
	successors map[*types.TypeName]*types.TypeName // each released type has exactly one
	changes    []string
}

func (c *typeComparison) packages(old, now *types.Package) {
	for _, name := range old.Scope().Names() {
		var successor types.Object
		if now != nil {
			successor = now.Scope().Lookup(name)
		}
		c.objects(old.Path(), old.Scope().Lookup(name), successor)
	}
}

func (c *typeComparison) objects(owner string, old, now types.Object) {
	if !old.Exported() {
		return
	}
	_, wasFunc := old.(*types.Func)
	_, isVar := now.(*types.Var)
	same := (fmt.Sprintf("%T", old) == fmt.Sprintf("%T", now) || wasFunc && isVar) && c.same(old.Type(), now.Type())
	if value, ok := old.(*types.Const); ok && same {
		same = constant.Compare(value.Val(), token.EQL, now.(*types.Const).Val())
	}
	if !same {
		c.changes = append(c.changes, fmt.Sprintf("%s: %v became %v", owner, old, now))
	}
}

func (c *typeComparison) same(old, now types.Type) bool {
	now = types.Unalias(now)
	switch old := types.Unalias(old).(type) {
	case *types.Named:
		now, ok := now.(*types.Named)
		return ok && c.named(old, now)
	case *types.Pointer:
		now, ok := now.(*types.Pointer)
		return ok && c.same(old.Elem(), now.Elem())
	case *types.Slice:
		now, ok := now.(*types.Slice)
		return ok && c.same(old.Elem(), now.Elem())
	case *types.Map:
		now, ok := now.(*types.Map)
		return ok && c.same(old.Key(), now.Key()) && c.same(old.Elem(), now.Elem())
	case *types.Signature:
		now, ok := now.(*types.Signature)
		return ok && old.Variadic() == now.Variadic() && c.tuples(old.Params(), now.Params()) && c.tuples(old.Results(), now.Results())
	default:
		return types.Identical(old, now) || old.String() == now.String()
	}
}

func (c *typeComparison) tuples(old, now *types.Tuple) bool {
	same := old.Len() == now.Len()
	for i := 0; same && i < old.Len(); i++ {
		same = c.same(old.At(i).Type(), now.At(i).Type())
	}
	return same
}

func (c *typeComparison) named(old, now *types.Named) bool {
	if p := old.Obj().Pkg(); p == nil || !strings.HasPrefix(p.Path(), module) || old.TypeArgs() != nil {
		return old.String() == now.String()
	}
	if successor, seen := c.successors[old.Obj()]; seen {
		return successor == now.Obj()
	}
	c.successors[old.Obj()] = now.Obj()
	member := func(of types.Type, released types.Object) {
		successor, _, _ := types.LookupFieldOrMethod(of, false, nil, released.Name())
		c.objects(old.String(), released, successor)
	}
	for method := range types.NewMethodSet(old).Methods() {
		member(now, method.Obj())
	}
	for method := range types.NewMethodSet(types.NewPointer(old)).Methods() {
		member(types.NewPointer(now), method.Obj())
	}
	switch was := old.Underlying().(type) {
	case *types.Struct:
		for field := range was.Fields() {
			member(now, field)
		}
		return !types.Comparable(old) || types.Comparable(now)
	case *types.Interface:
		is, ok := now.Underlying().(*types.Interface)
		return ok && is.NumMethods() == was.NumMethods()
	default:
		return c.same(was, now.Underlying())
	}
}
