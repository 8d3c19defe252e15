//go:build unix

package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/botnode/botnode/worker"
)

func TestPathsOutliveTheRelease(t *testing.T) {
	root := resolveLinks(t.TempDir())
	must(t, os.MkdirAll(root+"/releases/1", 0o700))
	must(t, os.Mkdir(root+"/shared", 0o700))
	must(t, os.Symlink(root+"/shared", root+"/releases/1/linked"))
	must(t, os.Symlink("releases/1", root+"/current"))
	t.Chdir(root + "/current")
	for dir, want := range map[string]string{"data": "releases/1/data", "linked/data": "shared/data", "../d": "d"} {
		c, err := configOf(t, Options{}, withToken, "--data-dir", dir, "--backup-dir", "linked/backups",
			"--http-tls-cert", "cert", "--http-tls-key", "../key")
		must(t, err)
		c.anchorPaths(worker.WorkingDir())
		if got := c.node.DataDir; got != filepath.Join(root, want) || c.inRelease(got) != (dir == "data") {
			t.Errorf("%s is %s; in the release: %v", dir, got, c.inRelease(got))
		}
		cert := [2]string{root + "/current/cert", root + "/releases/key"}
		if c.node.Backup.Dir != root+"/shared/backups" || c.httpCert != cert {
			t.Error(c.node.Backup.Dir, c.httpCert)
		}
	}
	if hasDeployLink(root+"/releases/1") || !hasDeployLink(root+"/current/bot") {
		t.Error("the link is misjudged")
	}
}
