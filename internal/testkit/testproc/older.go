package testproc

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// LastRelease is the commit of the newest released version.
const LastRelease = "08d444c7"

// building keeps two tests from building one commit.
var building sync.Mutex

// Older returns the stock program as it was at a commit. It is kept in the user's cache, since a commit never changes.
// root is the module's folder.
func Older(t testing.TB, root, commit string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("long form: it builds an older version")
	}
	building.Lock()
	defer building.Unlock()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(cache, "botnode-test", commit, "botnode")
	if _, err := os.Stat(path); err == nil {
		return path
	}
	source := OlderSource(t, root, commit)
	// No cache has these packages. Without inlining and what debuggers read, they take a quarter less time.
	_, err = Build(t.Context(), source, "./cmd/botnode", filepath.Dir(path), "-gcflags=./...=-dwarf=false -l")
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// OlderSource returns a temporary folder with the module as it was at a commit.
func OlderSource(t testing.TB, root, commit string) string {
	t.Helper()
	if err := exec.CommandContext(t.Context(), "git", "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		t.Skipf("commit %s isn't here (a shallow clone, or no git): %v", commit, err)
	}
	source := t.TempDir()
	unpack := exec.CommandContext(t.Context(), "sh", "-c", `git archive "$0" | tar -xC "$1"`, commit, source)
	unpack.Dir = root
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return source
}
