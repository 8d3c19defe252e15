package released

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

const module = "github.com/botnode/botnode"

// authorPackages are released whole, by the first release that has them.
var authorPackages = []string{"", "/admin", "/admin/api", "/botnodesql", "/botnodetest", "/discord", "/disgobot"}

// singleNames are released, though the rest of their packages isn't.
var singleNames = []string{"/discord/rest.WithNonceKey", "/shard.Schedule"}

// compiled returns an importer of the checkout's packages, and the paths of those that others can import.
func compiled(t *testing.T) (_ types.Importer, public []string) {
	t.Helper()
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-f", "{{.ImportPath}}={{.Export}}")
	list.Dir, list.Stderr = *checkout, t.Output()
	for _, dir := range authorPackages {
		if _, err := os.Stat(*checkout + dir); err == nil {
			list.Args = append(list.Args, module+dir)
		}
	}
	out, err := list.Output()
	must(t, err)
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		files[path] = file
		if strings.HasPrefix(path, module) && !strings.Contains(path, "/internal/") {
			public = append(public, path)
		}
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
	return importer.ForCompiler(token.NewFileSet(), "gc", open), public
}

func exportedBy(p *types.Package) (all []types.Object) {
	for _, name := range p.Scope().Names() {
		if token.IsExported(name) {
			all = append(all, p.Scope().Lookup(name))
		}
	}
	return all
}

// isReleased reports whether a release promises an object, and with it the types that its signatures name.
func isReleased(o types.Object) bool {
	dir := strings.TrimPrefix(o.Pkg().Path(), module)
	return slices.Contains(authorPackages, dir) || slices.Contains(singleNames, dir+"."+o.Name())
}

func typeCheck(t *testing.T, imp types.Importer, path, source string) *types.Package {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, path, source, parser.SkipObjectResolution)
	must(t, err)
	p, err := (&types.Config{Importer: imp, IgnoreFuncBodies: true}).Check(path, fset, []*ast.File{f}, nil)
	must(t, err)
	return p
}

// incompatible compares two results of flatten.
func incompatible(t *testing.T, imp types.Importer, before, after string) (changes []string) {
	t.Helper()
	for _, c := range apidiff.Changes(typeCheck(t, imp, "api", before), typeCheck(t, imp, "api", after)).Changes {
		if !c.Compatible {
			changes = append(changes, c.Message)
		}
	}
	return changes
}

// TestGoAPIIsCompatible: a program that was written against a release compiles.
func TestGoAPIIsCompatible(t *testing.T) {
	imp, paths := compiled(t)
	var all []types.Object
	for _, path := range paths {
		p, err := imp.Import(path)
		must(t, err)
		all = append(all, exportedBy(p)...)
	}
	depth := math.MaxInt
	if *release { // what is compared is then the new list, so that it is known to contain the old one
		all, depth = slices.DeleteFunc(all, func(o types.Object) bool { return !isReleased(o) }), 1
	}
	today := flatten(module, all, depth)
	for _, change := range incompatible(t, imp, list(t, "api.txt"), today) {
		if !strings.HasPrefix(change, "Botnode_Version: value changed") {
			t.Error(change)
		}
	}
	record(t, "api.txt", today)
}

type onePackage struct{ p *types.Package }

func (o onePackage) Import(string) (*types.Package, error) { return o.p, nil }

// TestIncompatibleChangesAreFound shows that flattening hides no change from apidiff. Each side is the source of an
// author's package, and after "|" that of a package b which it imports.
func TestIncompatibleChangesAreFound(t *testing.T) {
	flat := func(sources string, depth int) string {
		a, b, _ := strings.Cut(sources, "|")
		imp := onePackage{typeCheck(t, nil, "m/b", "package b;"+b)}
		return flatten("m", exportedBy(typeCheck(t, imp, "m/a", `package a; import "m/b";`+a)), depth)
	}
	for _, tt := range []struct{ before, after, want string }{
		{"type T struct{ X int }", "type T struct{ X, Y int }", ""},
		{"type T struct{ X int }", "type T = b.U | type U struct{ X int }", ""},
		{"type T struct{ X int }", "type T = b.U | type U struct{ X uint }", "changed from int to uint"},
		{"type T struct{ x int }", "type T struct{ x []int }", "old is comparable"},
		{"type T struct{ X int `json:\"x\"` }", "type T struct{ X int `json:\"y\"` }", "value changed"},
		{"type T struct{ e }; type e struct{ X int }", "type T struct{ e }; type e struct{}", "removed"},
		{"type T int; func (T) M() {}", "type T int; func (*T) M() {}", "removed"},
		{"type I interface{ M() }", "type I interface{ M(); N() }", "added"},
		{"func F(b.U) {} | type U struct{ X int }", "func F(b.U) {} | type U struct{}", "removed"},
		{"func F[T any](T) {}", "func F[T any](T, ...int) {}", "changed from"},
		{"const C = 0.5", "const C = 0.25", "value changed"},
	} {
		got := strings.Join(incompatible(t, nil, flat(tt.before, 1), flat(tt.after, math.MaxInt)), "\n")
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s -> %s: got %q, want %q", tt.before, tt.after, got, tt.want)
		}
	}
}
