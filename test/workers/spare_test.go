//go:build workers && linux

package workers

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestSpareWithoutNodeJS: a release without dependencies installs on a machine that can't run it.
func TestSpareWithoutNodeJS(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: the short form has too little time for it")
	}
	t.Parallel()
	p := newProject(t)
	bin := t.TempDir()
	p.end(syscall.SIGTERM, "robert")
	p.deploy("good")
	p.Nodes["robert"].Env = append(p.Nodes["robert"].Env, "PATH="+bin)
	p.launch("robert")
	p.WaitServing("robert")
	for _, id := range nodes {
		wait.For(t, id+" names the cause", func() error {
			check := p.CLI(id, "status", "--check")
			says := strings.Contains(check.Stdout, `can't run on robert: program "node"`)
			return wait.That(says && check.Code == 1, "exit code %d:\n%s", check.Code, check.Stdout)
		})
	}
	runtime, err := exec.LookPath("node")
	p.Must(err)
	p.Must(os.Symlink(runtime, filepath.Join(bin, "node")))
	wait.For(t, "all is well", p.well)
}
