//go:build linux

package setup

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/workerfiles/compiled"
)

func TestAProgramFromGoInstallSendsAStaticOne(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	onLaptop := filepath.Join(s.Home, "bin", "botnode")
	must(t, os.Remove(onLaptop))
	install := exec.CommandContext(t.Context(), "go", "install", "../../cmd/botnode")
	install.Env = append(os.Environ(), "GOBIN="+filepath.Dir(onLaptop))
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if target, _ := compiled.TargetOf(onLaptop); target.Loader == "" {
		t.Skip("`go install` makes a static program here, as it does without a C compiler")
	}
	caches, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE", "GOMODCACHE").Output()
	must(t, err)
	builds, modules, _ := strings.Cut(strings.TrimSpace(string(caches)), "\n")
	s.env = append(s.env, "GOCACHE="+builds, "GOMODCACHE="+modules, "GOPROXY=off") // the laptop has no network

	s.run(0, s.firstSetup("root@a -- python3 bot.py"), "build botnode")
	s.counts()
	onServer := s.Servers[0].Path("/usr/local/bin/botnode")
	if target, isCompiled := compiled.TargetOf(onServer); !isCompiled || target.Loader != "" {
		t.Errorf("the server's program needs %+v", target)
	}
}
