package layout

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// testkit has what only tests import.
const testkit = "internal/testkit"

// publicAPI is what authors import.
var publicAPI = []string{".", "admin", "admin/api", "botnodesql", "botnodetest", "discord", "disgobot"}

// nodeComponents are the packages below node. Prefer a file in one of them to another package.
var nodeComponents = []string{
	"alert", "backup", "bots", "clock", "cluster", "errorlist", "filehistory", "forget", "intents", "keys", "lab",
	"logs", "peers", "report", "shardops", "status", "why",
}

// isHelper is true for the packages of internal that know nothing of nodes, shards or the replicated state.
// worker/addon is one too: it has only a list of names, which must lie beside the add-ons.
func isHelper(pkg string) bool {
	others := []string{"internal/author", "internal/diagnostics/metrics", "internal/process", testkit}
	return (under(pkg, "internal") && !inAny(pkg, others)) || pkg == "worker/addon"
}

// TestPackagesSayIfTheyAreNotAPI checks the first line of each package that another module can import.
func TestPackagesSayIfTheyAreNotAPI(t *testing.T) {
	for _, f := range sources(t) {
		internal := slices.Contains(strings.Split(f.pkg, "/"), "internal")
		if !f.doc || internal || under(f.pkg, "cmd") || inAny(f.pkg, unranked) {
			continue
		}
		mark := "Package " + path.Base(f.pkg) + " (not public API) "
		if has, want := strings.Contains(f.text, mark), !slices.Contains(publicAPI, f.pkg); has != want {
			t.Errorf("%s has %q: %v, want %v", f.path, mark, has, want)
		}
	}
}

func TestComponentsOfNode(t *testing.T) {
	var components []string
	for _, pkg := range slices.Sorted(maps.Keys(byPackage(sources(t)))) {
		if component, ok := strings.CutPrefix(pkg, "node/"); ok {
			components = append(components, component)
		}
	}
	if !slices.Equal(components, nodeComponents) {
		t.Errorf("node has the packages %v, want %v", components, nodeComponents)
	}
}

// internalGroups are the folders of internal. Each but process holds the packages that serve one purpose.
var internalGroups = []string{
	"author", "base", "diagnostics", "events", "hosts", "input", "network", "operator", "process", "storage", "system",
	"testkit", "workerfiles",
}

func TestInternalPackagesAreGrouped(t *testing.T) {
	for pkg := range byPackage(sources(t)) {
		below, isInternal := strings.CutPrefix(pkg, "internal/")
		if !isInternal || below == "process" {
			continue
		}
		if group, name, _ := strings.Cut(below, "/"); name == "" || !slices.Contains(internalGroups, group) {
			t.Errorf("%s belongs in one of the folders %v: see docs/ARCHITECTURE.md", pkg, internalGroups)
		}
	}
}

// TestProcessIsWiredOnce: only internal/process makes a node and its servers.
func TestProcessIsWiredOnce(t *testing.T) {
	constructor := regexp.MustCompile(`\b(node\.New|proxy\.New|admin\.NewServer|offsite\.New)\(`)
	callers := map[string]bool{}
	for _, f := range sources(t) {
		if constructor.MatchString(f.text) && !inAny(f.pkg, unranked) {
			callers[f.pkg] = true
		}
	}
	if got := slices.Sorted(maps.Keys(callers)); !slices.Equal(got, []string{"internal/process"}) {
		t.Errorf("nodes or servers are made in %v", got)
	}
}
