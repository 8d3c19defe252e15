package process

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/botnode/botnode/worker"
)

func TestANodeWithoutDeploysStillBringsTheFilesHome(t *testing.T) {
	o := options(t)
	p, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Kill() }()
	home := t.TempDir()
	release := filepath.Join(home, worker.ReleasesDir, "node-joe", "1-0000000000000001")
	if err := os.MkdirAll(release+"/app", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"contents.json", "moved.json", "app/xp.json"} { // as a crash leaves them
		if err := os.WriteFile(filepath.Join(release, name), []byte("{}"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p.openReleases(&worker.Options{Dir: home, Logger: o.Node.Logger})
	if _, err := os.Stat(home + "/xp.json"); err != nil {
		t.Error(err)
	}
}
