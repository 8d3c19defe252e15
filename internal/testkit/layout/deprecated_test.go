package layout

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// authorAPI finds uses of deprecated names. It needs types, since Bot.Command is deprecated and User.Command isn't.
type authorAPI struct {
	fset     *token.FileSet
	importer types.Importer
	// deprecated has names such as "botnode.Bot.Command".
	deprecated map[string]bool
	// current has the bare name of each function and method: false if all that have it are deprecated.
	current map[string]bool
}

func loadAuthorAPI(t *testing.T) *authorAPI {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-f", "{{.ImportPath}}={{.Export}}",
		module+"/botnodetest", module+"/botnodesql", module+"/disgobot").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		pkg, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		exports[pkg] = file
	}
	a := &authorAPI{fset: token.NewFileSet(), deprecated: map[string]bool{}, current: map[string]bool{}}
	a.importer = importer.ForCompiler(a.fset, "gc", func(pkg string) (io.ReadCloser, error) {
		return os.Open(exports[pkg])
	})
	for _, f := range sources(t) {
		if f.pkg != "." && f.pkg != "botnodetest" {
			continue
		}
		for _, m := range declaration.FindAllStringSubmatch(f.text, -1) {
			old := strings.Contains(m[1], "// Deprecated: ")
			a.deprecated[path.Base(path.Join(module, f.pkg))+"."+strings.TrimPrefix(m[2]+"."+m[3], ".")] = old
			a.current[m[3]] = a.current[m[3]] || !old
		}
	}
	return a
}

var (
	// declaration matches the comment, the receiver's type and the name of an exported function.
	declaration = regexp.MustCompile(`(?m)((?:^//.*\n)+)func (?:\(\w+ \*?(\w+)[^)]*\) )?([A-Z]\w*)`)
	// quotedCode matches a block with its language, or else a span.
	quotedCode = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```|`([^`]+)`")
	// shortName turns the full name of a function into a key of deprecated.
	shortName = strings.NewReplacer("(", "", "*", "", ")", "", module+"/", "", module, "botnode")
)

// usedIn returns the deprecated names in a Go file, and whether it is one. Unknown identifiers are skipped.
func (a *authorAPI) usedIn(source string) (names []string, isGo bool) {
	file, err := parser.ParseFile(a.fset, "", source, parser.SkipObjectResolution)
	if err != nil {
		return nil, false
	}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	config := types.Config{Importer: a.importer, Error: func(error) {}}
	_, _ = config.Check("example", a.fset, []*ast.File{file}, info)
	for _, object := range info.Uses {
		if f, ok := object.(*types.Func); ok && a.deprecated[shortName.Replace(f.FullName())] {
			names = append(names, shortName.Replace(f.FullName()))
		}
	}
	return names, true
}

// manualScope declares what the manual uses without saying so.
const manualScope = `package manual
import ("` + module + `"; "` + module + `/botnodetest")
var (
	b, bot, Bot    *botnode.Bot
	c, Context     *botnode.Context
	i, Interaction *botnode.Interaction
	kv, KV         *botnode.KV
	store, Store   *botnode.Store
	tb, Cluster    *botnodetest.Cluster
	user           *botnodetest.User
)
`

// usedInPage returns the deprecated names in the code of a Markdown text.
func (a *authorAPI) usedInPage(text string) (names []string) {
	for _, m := range quotedCode.FindAllStringSubmatch(text, -1) {
		code := m[3]
		if m[1] == "go" {
			code = m[2]
		}
		if current, known := a.current[code]; known && !current && !slices.Contains(fieldNames, code) {
			names = append(names, code)
		}
		if !strings.Contains(code, ".") {
			continue
		}
		for _, source := range []string{code, manualScope + code, manualScope + "func _() {\n" + code + "\n}"} {
			if found, isGo := a.usedIn(source); isGo {
				names = append(names, found...)
				break
			}
		}
	}
	return names
}

// fieldNames are current as fields, though deprecated as methods.
var fieldNames = []string{"ID"}

// TestOnlyCurrentNamesAreTaught: the manual, the examples and `botnode new` use nothing that is deprecated.
func TestOnlyCurrentNamesAreTaught(t *testing.T) {
	a := loadAuthorAPI(t)
	planted := "`SendIn`, `c.Guild()`, `tb.Command`\n```go\nbot.With(x).Command(y, z)\nbotnode.OnTimer(bot, y, z)\n```"
	if found := a.usedInPage(planted); len(found) != 4 {
		t.Errorf("of four planted names %q are found", found)
	}
	for name, text := range manualPages(t) {
		if strings.HasPrefix(name, "docs/design/") || name == "CHANGELOG.md" {
			continue
		}
		if found := a.usedInPage(text); found != nil {
			t.Errorf("%s uses the deprecated %q", name, found)
		}
	}
	for _, pattern := range []string{"examples/*/*.go", "*example_test.go", "*/example_test.go", "cli/*/*/*.go.tmpl"} {
		files, _ := filepath.Glob("../../../" + pattern)
		if len(files) == 0 {
			t.Errorf("no files match %s", pattern)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if found, isGo := a.usedIn(string(text)); found != nil || !isGo {
				t.Errorf("%s uses the deprecated %q, or can't be parsed (%v)", file, found, err)
			}
		}
	}
}
