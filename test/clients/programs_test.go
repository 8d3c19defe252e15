//go:build clients

package clients

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

var full = flag.Bool("full", false, "1,000 pings and several kills of each kind, in place of a short form")

// root is the folder of the main module.
const root = "../.."

func TestMain(m *testing.M) { os.Exit(testcluster.Main(m)) }

// modules returns the folder in which test/clients/run has installed what a library's lock file names.
func modules(t *testing.T, library string) string {
	t.Helper()
	dir, err := filepath.Abs(filepath.Join(library, "node_modules"))
	must(t, err)
	if _, err := os.Stat(dir); err != nil {
		t.Skipf("it needs Node.js, and test/clients/run to install %s", library)
	}
	return dir
}

// build makes the program of a library's module in dir.
func build(t *testing.T, dir, library string) string {
	t.Helper()
	path, err := testproc.Build(t.Context(), dir, module+library, t.TempDir())
	must(t, err)
	return path
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
