package layout

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// module is the path that the repository's packages begin with.
const module = "github.com/botnode/botnode"

// ranks orders the packages: one may import those of a lower rank. The longest
// matching folder counts, so discord/rest isn't discord's. Packages of one folder
// may import each other below it.
var ranks = map[string]int{
	"discord": 0, "deploy": 0, "internal": 0, "admin/internal": 0, "worker/addon": 0,
	"cache": 1, "transport": 1, "membership": 1, "trust": 1, "admin/api": 1,
	"fsm": 2, "discord/gateway": 2, "discord/rest": 2, "consensus/store": 2,
	"internal/author/cacheview": 2, "internal/diagnostics/metrics": 2, "internal/testkit/rafttest": 2,
	"consensus": 3, "internal/author/updates": 3,
	"replica": 4,
	"shard":   5, "worker": 5, "consensus/forward": 5, "internal/testkit/memlog": 5, "proxy/clients": 5,
	"worker/controller": 6,
	"proxy":             7, "admin": 7,
	"internal/author/drafts": 7, "internal/author/refusal": 7, "internal/author/restclient": 7,
	"internal/author/interactions": 7, "internal/author/chunks": 7, "internal/author/jobs": 7,
	"node": 8, "internal/author/commands": 8,
	"internal/process": 9,
	"node/lab":         10,
	"cli":              11,
	".":                12,
	"botnodetest":      13, "disgobot": 13, "botnodesql": 13, "internal/process/stock": 13,
	"internal/testkit/labtest": 11,
	"cmd":                      15,

	"internal/testkit/testworker": 13,
	"internal/testkit/untyped":    13,
	"internal/testkit/testbot":    14, "internal/testkit/simbot": 14, "internal/testkit/testcluster": 15,
}

// unranked may import anything: tests over the whole, and tools beside it.
var unranked = []string{"test", "docs", "examples"}

// pure lists what the replicated state must not see: with a clock, randomness,
// the network or a log, two nodes that apply the same entries would differ.
var pure = []string{"time", "math/rand", "os", "net", "log", "go.uber.org/zap", "github.com/hashicorp"}

// closed packages import, of this module, nothing but what is listed here.
var closed = map[string][]string{
	"cache":          {"cache", "discord", "internal"},
	"fsm":            {"cache", "discord", "internal"},
	"discord/sim":    {"discord"},
	"shard/protocol": {"cache", "discord", "fsm", "internal", "shard/succession"},
	"worker/protocol": {
		"cache", "discord", "fsm", "internal/events/deferral", "internal/diagnostics/errpattern",
		"internal/events/jsonscan", "internal/events/origin", "internal/base/plural", "worker/link", "worker/lookahead",
	},
	"shard/succession": {},
	"shard/silence":    {},
	"cmd/discordsim":   {"discord/sim"},
}

// notBySim is what the simulator must not share with the clients that it judges.
var notBySim = []string{"discord/gateway", "discord/rest"}

// forbidden returns why a package (folder) must not import a path, or "".
func forbidden(pkg, imported string) string {
	if isPure(pkg) {
		for _, p := range pure {
			if under(imported, p) {
				return "the replicated state imports no clock, randomness, log, network or raft"
			}
		}
	}
	if inAny(pkg, pureRules) && imported != "time" && (inAny(imported, pure) || under(imported, "sync")) {
		return "rules take the time and what was heard, and return what is to be done"
	}
	if !under(imported, module) {
		return ""
	}
	target := strings.TrimPrefix(strings.TrimPrefix(imported, module), "/")
	if target == "" {
		target = "."
	}
	from, to := folder(pkg), folder(target)
	allowed, isClosed := closedOf(pkg)
	switch {
	case inAny(pkg, unranked):
		return ""
	case isClosed && !inAny(target, append(slices.Clone(allowed), pkg)):
		return "it may import only " + strings.Join(allowed, ", ")
	case under(pkg, "discord/sim") && inAny(target, notBySim):
		return "the simulator shares no code with the clients that it judges"
	case inAny(target, unranked):
		return "only tests may import " + target
	case under(target, testkit) && !under(pkg, testkit):
		return "only tests may import " + target
	case isHelper(pkg) && !isHelper(target) && target != "discord":
		return "a helper imports only other helpers and package discord"
	case from == "":
		return "the folder has no rank; give it one"
	case to == "":
		return target + " has no rank; give it one"
	case from != to && ranks[to] >= ranks[from] && ranks[from]+ranks[to] > 0:
		return fmt.Sprintf("rank %d imports rank %d", ranks[from], ranks[to])
	}
	return ""
}

// pureRules are pure, too, but for the durations that they count with.
var pureRules = []string{"shard/protocol", "shard/succession", "shard/silence", "worker/protocol", "worker/lookahead"}

// isPure is true for the packages of the replicated state.
func isPure(pkg string) bool { return under(pkg, "fsm") || under(pkg, "cache") }

// closedOf returns what a closed package may import.
func closedOf(pkg string) ([]string, bool) {
	for root, allowed := range closed {
		if under(pkg, root) {
			return allowed, true
		}
	}
	return nil, false
}

// folder returns the ranked folder that a package belongs to.
func folder(pkg string) string {
	for dir := pkg; dir != "."; dir = path.Dir(dir) {
		if _, ok := ranks[dir]; ok {
			return dir
		}
	}
	if pkg == "." {
		return "."
	}
	return ""
}

// under is true if a path is a folder's or lies below it.
func under(p, folder string) bool { return p == folder || strings.HasPrefix(p, folder+"/") }

// inAny is true if a path lies in one of the folders.
func inAny(p string, folders []string) bool {
	return slices.ContainsFunc(folders, func(f string) bool { return under(p, f) })
}

// TestForbidden shows that the rule itself can say no.
func TestForbidden(t *testing.T) {
	for _, tt := range []struct {
		pkg, imported string
		want          bool
	}{
		{"fsm", module + "/cache", false},
		{"cache", module + "/fsm", true},
		{"fsm", "time", true},
		{"fsm/sub", "github.com/hashicorp/raft", true},
		{"cache", "net/http", true},
		{"cache", "strings", false},
		{"fsm", module + "/transport", true},
		{"fsm", module + "/discord/gateway", true},
		{"discord", module + "/internal/events/jsonscan", false},
		{"internal/x", module + "/discord", false},
		{"internal/x", module + "/cache", true},
		{"discord/rest", module + "/discord", false},
		{"discord/rest", module + "/discord/gateway", true},
		{"discord/gateway/codec", module + "/discord/gateway", false},
		{"discord/sim", module + "/discord", false},
		{"discord/sim", module + "/discord/sim/wire", false},
		{"discord/sim", module + "/discord/gateway", true},
		{"discord/sim", module + "/internal/events/jsonscan", true},
		{"cmd/discordsim", module + "/discord/sim", false},
		{"cmd/discordsim", module + "/node", true},
		{"transport", module + "/membership", true},
		{"shard", module + "/consensus", false},
		{"consensus", module + "/consensus/store", false},
		{"consensus/store", module + "/consensus", true},
		{"consensus/forward", module + "/consensus", false},
		{"consensus", module + "/consensus/forward", true},
		{"shard", module + "/consensus/forward", true},
		{"shard", module + "/shard/protocol", false},
		{"shard/protocol", "time", false},
		{"shard/protocol", "net/http", true},
		{"shard/protocol", "go.uber.org/zap", true},
		{"shard/protocol", module + "/shard", true},
		{"shard/protocol", module + "/consensus", true},
		{"shard", module + "/proxy", true},
		{"worker/controller", module + "/proxy/api", true},
		{"worker/protocol", module + "/worker/controller", true},
		{"worker/protocol", "sync", true},
		{"node", module + "/proxy", false},
		{".", module + "/node", false},
		{"node", module, true},
		{"cmd/botnode", module, false},
		{"node", module + "/botnodetest", true},
		{".", module + "/botnodetest", true},
		{"botnodetest", module, false},
		{"botnodetest", module + "/node/lab", false},
		{"node", module + "/test/model", true},
		{"test/scenario", module + "/node", false},
		{"node", module + "/internal/testkit/golden", true},
		{"internal/x", module + "/internal/author/routes", true},
		{"internal/x", module + "/discord/sim", true},
		{"admin/api", module + "/consensus", true},
		{"internal/process", module + "/cli", true},
		{"newfolder", module + "/discord", true},
		{"shard", module + "/newfolder", true},
	} {
		if why := forbidden(tt.pkg, tt.imported); (why != "") != tt.want {
			t.Errorf("%s imports %s: %q", tt.pkg, tt.imported, why)
		}
	}
}

// TestImports checks every import of every package but those of tests.
func TestImports(t *testing.T) {
	for _, f := range sources(t) {
		for _, imp := range f.imports {
			if why := forbidden(f.pkg, imp); why != "" {
				t.Errorf("%s imports %s: %s", f.path, imp, why)
			}
		}
	}
}

// clock is what reads or waits for the time.
var clock = regexp.MustCompile(`\btime\.(Now|Since|Until|After|AfterFunc|Sleep|Tick|NewTimer|NewTicker)\(`)

// TestRulesReadNoClock: the simulation runs them with a time of its own.
func TestRulesReadNoClock(t *testing.T) {
	if !clock.MatchString("x := time.Now()") {
		t.Fatal("the pattern finds nothing")
	}
	for _, f := range sources(t) {
		if at := clock.FindString(f.text); at != "" && inAny(f.pkg, pureRules) {
			t.Errorf("%s calls %s)", f.path, at)
		}
	}
}

// source is one Go file that isn't a test.
type source struct {
	path, pkg string // relative to the repository
	imports   []string
	text      string
	doc       bool // the file has a package comment
}

// sources returns every Go file of the module that isn't a test.
func sources(t *testing.T) []source {
	t.Helper()
	files, err := readSources()
	if err != nil || len(files) < 5 {
		t.Fatalf("%d files found: %v", len(files), err)
	}
	return files
}

var readSources = sync.OnceValues(func() (files []source, err error) {
	root, err := filepath.Abs("../../..")
	if err != nil {
		return nil, err
	}
	err = filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return skipDir(root, p, d)
		}
		if !strings.HasSuffix(p, ".go") || strings.HasSuffix(p, "_test.go") {
			return nil
		}
		f, err := read(root, p)
		if err == nil && f.pkg != "" {
			files = append(files, f)
		}
		return err
	})
	return files, err
})

// skipDir leaves out what the go tool leaves out, and other modules.
func skipDir(root, p string, d fs.DirEntry) error {
	name := d.Name()
	if p == root {
		return nil
	}
	if strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") || slices.Contains([]string{"testdata", "vendor", "node_modules", "bin"}, name) {
		return fs.SkipDir
	}
	if _, err := os.Stat(filepath.Join(p, "go.mod")); err == nil {
		return fs.SkipDir
	}
	return nil
}

// read parses one file as far as its imports. A file outside every build is left out.
func read(root, p string) (source, error) {
	text, err := os.ReadFile(p)
	if err != nil {
		return source{}, err
	}
	rel, err := filepath.Rel(root, p)
	if err != nil {
		return source{}, err
	}
	ast, err := parser.ParseFile(token.NewFileSet(), p, text, parser.ImportsOnly|parser.ParseComments)
	if err != nil {
		return source{}, err
	}
	if strings.HasPrefix(string(text), "//go:build ignore") {
		return source{}, nil
	}
	f := source{path: filepath.ToSlash(rel), text: string(text), doc: ast.Doc != nil && !isDirective(ast.Doc.Text())}
	f.pkg = path.Dir(f.path)
	for _, imp := range ast.Imports {
		name, err := strconv.Unquote(imp.Path.Value)
		if err != nil {
			return source{}, err
		}
		f.imports = append(f.imports, name)
	}
	return f, nil
}

// isDirective is true for a comment that holds nothing but directives.
func isDirective(doc string) bool { return strings.TrimSpace(doc) == "" }

// byPackage groups files.
func byPackage(files []source) map[string][]source {
	pkgs := map[string][]source{}
	for _, f := range files {
		pkgs[f.pkg] = append(pkgs[f.pkg], f)
	}
	return pkgs
}

// TestEveryPackageSaysWhatItIs wants a package comment, in one file.
func TestEveryPackageSaysWhatItIs(t *testing.T) {
	pkgs := byPackage(sources(t))
	for _, pkg := range slices.Sorted(maps.Keys(pkgs)) {
		n := 0
		for _, f := range pkgs[pkg] {
			if f.doc {
				n++
			}
		}
		if n != 1 {
			t.Errorf("%s has %d package comments, want 1", pkg, n)
		}
	}
}
