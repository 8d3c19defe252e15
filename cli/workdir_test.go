//go:build unix

package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/worker"
)

func TestPathsOutliveTheRelease(t *testing.T) {
	root := start.ResolveLinks(t.TempDir())
	must(t, os.MkdirAll(root+"/releases/1", 0o700))
	must(t, os.Mkdir(root+"/shared", 0o700))
	must(t, os.Symlink(root+"/shared", root+"/releases/1/linked"))
	must(t, os.Symlink("releases/1", root+"/current"))
	t.Chdir(root + "/current")
	for dir, want := range map[string]string{"data": "releases/1/data", "linked/data": "shared/data", "../d": "d"} {
		c, err := configOf(t, Options{}, withToken, "--data-dir", dir, "--backup-dir", "linked/backups",
			"--http-tls-cert", "cert", "--http-tls-key", "../key")
		must(t, err)
		c.AnchorPaths(worker.WorkingDir())
		if got := c.Node.DataDir; got != filepath.Join(root, want) || c.InRelease(got) != (dir == "data") {
			t.Errorf("%s is %s; in the release: %v", dir, got, c.InRelease(got))
		}
		cert := [2]string{root + "/current/cert", root + "/releases/key"}
		if c.Node.Backup.Dir != root+"/shared/backups" || c.HTTPCert != cert {
			t.Error(c.Node.Backup.Dir, c.HTTPCert)
		}
	}
	if start.HasDeployLink(root+"/releases/1") || !start.HasDeployLink(root+"/current/bot") {
		t.Error("the link is misjudged")
	}
}
