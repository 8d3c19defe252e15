//go:build linux

package setup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestReleasedProjectIsRestored: the project file and the private folder that a release's setup has written are enough
// to bring the bot to an empty machine, with its code, its data and its secret.
func TestReleasedProjectIsRestored(t *testing.T) {
	longForm(t)
	t.Parallel()
	folders, err := filepath.Glob("../released/testdata/*/project")
	if err != nil || len(folders) == 0 {
		t.Fatalf("no release has a project: %v", err)
	}
	for _, folder := range folders {
		t.Run(filepath.Base(filepath.Dir(folder)), func(t *testing.T) {
			testproc.DiscordPy(t)
			s := newSiteOfBot(t, 1, "released.bots.token") // as in test/released/write-project
			s.counted = 41
			file, err := os.ReadFile(filepath.Join(folder, "botnode-project.yaml"))
			must(t, err)
			s.write("botnode-project.yaml", string(file))
			must(t, os.CopyFS(filepath.Join(s.Home, ".config"), os.DirFS(filepath.Join(folder, "config"))))
			must(t, os.CopyFS(s.dir, os.DirFS("testdata/py")))
			s.run(0, "botnode setup --yes --restore")
			s.counts()
		})
	}
}
