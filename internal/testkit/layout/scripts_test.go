package layout

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// jsImport matches a relative import in code or in a JSDoc type: require('./a.cjs'), import('./a.cjs'),
	// import './a.js' and from './a.js'.
	jsImport = regexp.MustCompile(`\b(?:require|import|from)[ (]*['"]\./(\w+)\.c?js['"]`)
	// pythonImport matches a relative import, also inside a function. Its groups are the module and the names.
	pythonImport = regexp.MustCompile(`(?m)^\s*from \.(\w*) import (\([^)]*\)|[^#\n]*)`)
	pythonName   = regexp.MustCompile(`(\w+)(?: as \w+)?`)
)

// importGraph has the modules that each module of a folder imports. A module is a file's name without its extension.
type importGraph map[string][]string

// graphOf takes the sources of a folder's files, by their names.
func graphOf(files map[string]string) importGraph {
	graph := importGraph{}
	for file, text := range files {
		module := strings.TrimSuffix(file, filepath.Ext(file))
		graph[module] = nil
		for _, m := range jsImport.FindAllStringSubmatch(text, -1) {
			graph[module] = append(graph[module], m[1])
		}
		for _, m := range pythonImport.FindAllStringSubmatch(text, -1) {
			if m[1] != "" {
				graph[module] = append(graph[module], m[1])
				continue
			}
			// After "from . import", a name is either a module or something that __init__.py defines.
			for _, name := range pythonName.FindAllStringSubmatch(m[2], -1) {
				if _, isModule := files[name[1]+".py"]; isModule {
					graph[module] = append(graph[module], name[1])
				} else {
					graph[module] = append(graph[module], "__init__")
				}
			}
		}
	}
	return graph
}

// cycle returns one cycle, such as "a -> b -> a", or "" if there is none.
func (g importGraph) cycle() string {
	checked := map[string]bool{}
	var visit func(path []string, module string) string
	visit = func(path []string, module string) string {
		if i := slices.Index(path, module); i >= 0 {
			return strings.Join(path[i:], " -> ") + " -> " + module
		}
		if checked[module] {
			return ""
		}
		checked[module] = true
		for _, imported := range g[module] {
			if found := visit(append(path, module), imported); found != "" {
				return found
			}
		}
		return ""
	}
	for _, module := range slices.Sorted(maps.Keys(g)) {
		if found := visit(nil, module); found != "" {
			return found
		}
	}
	return ""
}

// TestImportsOfScriptsHaveNoCycle does for the add-ons and the console what the compiler does for Go. Imports of types
// count too, since a reader has to follow them.
func TestImportsOfScriptsHaveNoCycle(t *testing.T) {
	for _, pattern := range []string{
		"worker/addon/discordjs/*.cjs", "worker/addon/discordpy/botnode_addon/*.py", "admin/console/page/*.js",
	} {
		paths, err := filepath.Glob(filepath.Join("../../..", pattern))
		if err != nil {
			t.Fatal(err)
		}
		files := map[string]string{}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			files[filepath.Base(path)] = string(text)
		}
		graph := graphOf(files)
		if imports := slices.Concat(slices.Collect(maps.Values(graph))...); len(imports) < 20 {
			t.Errorf("%s: only %d imports were found", pattern, len(imports))
		}
		if cycle := graph.cycle(); cycle != "" {
			t.Errorf("%s import each other: %s", pattern, cycle)
		}
	}
}

func TestImportsOfScriptsCanHaveACycle(t *testing.T) {
	for _, c := range []struct {
		files map[string]string
		want  string
	}{
		{map[string]string{"a.cjs": "require('./b.cjs')", "b.cjs": "/** @type {import('./a.cjs').T} */"}, "a -> b -> a"},
		{map[string]string{"a.js": "import { b } from './b.js'", "b.js": "import './a.js'"}, "a -> b -> a"},
		{map[string]string{"a.py": "from . import b, c", "b.py": "", "c.py": "    from .a import f"}, "a -> c -> a"},
		{map[string]string{"__init__.py": "from . import a", "a.py": "from . import NAME"}, "__init__ -> a -> __init__"},
		{map[string]string{"a.py": "from . import b, c", "b.py": "from .c import f", "c.py": ""}, ""},
	} {
		if got := graphOf(c.files).cycle(); got != c.want {
			t.Errorf("%v has the cycle %q, want %q", c.files, got, c.want)
		}
	}
}
