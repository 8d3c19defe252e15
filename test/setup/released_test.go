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
	for _, folder := range releasedFolders(t, "project") {
		t.Run(filepath.Base(filepath.Dir(folder)), func(t *testing.T) {
			testproc.DiscordPy(t)
			s := newSiteOfBot(t, 1, releasedToken)
			s.counted = 41
			s.takeProject(folder)
			must(t, os.CopyFS(s.dir, os.DirFS("testdata/py")))
			s.run(0, "botnode setup --yes --restore")
			s.counts()
		})
	}
}

// TestReleasedGoProjectIsRestored is the same for a bot in Go, which is built with today's library. Its variable comes
// from the private folder, and not from the outdated .env.
func TestReleasedGoProjectIsRestored(t *testing.T) {
	longForm(t)
	t.Parallel()
	for _, folder := range releasedFolders(t, "go-project") {
		t.Run(filepath.Base(filepath.Dir(folder)), func(t *testing.T) {
			s := newGoSiteOfBot(t, 1, releasedToken)
			s.takeProject(folder)
			s.run(0, "botnode setup --yes --restore", "the backup was saved by build", "botnode upgrade finalize")
			s.runs("first", "changed")
			if got := s.answerTo(s.command("count")); got != "count 2" {
				t.Errorf("after the restore, the bot answers %q", got)
			}
		})
	}
}

// releasedToken is the bot's token in test/released/write-project and write-go-project.
const releasedToken = "released.bots.token"

func releasedFolders(t *testing.T, name string) []string {
	t.Helper()
	folders, err := filepath.Glob("../released/testdata/*/" + name)
	if err != nil || len(folders) == 0 {
		t.Fatalf("no release has a folder %s: %v", name, err)
	}
	return folders
}

// takeProject gives the laptop the project file and the private folder of a release.
func (s *site) takeProject(folder string) {
	s.t.Helper()
	file, err := os.ReadFile(filepath.Join(folder, "botnode-project.yaml"))
	must(s.t, err)
	s.write("botnode-project.yaml", string(file))
	must(s.t, os.CopyFS(filepath.Join(s.Home, ".config"), os.DirFS(filepath.Join(folder, "config"))))
}
