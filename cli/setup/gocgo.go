package setup

import (
	"bytes"
	"context"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// A bot is built without cgo, unless its author has set CGO_ENABLED. Most packages that need cgo then don't compile.
// Many others only prefer it, and work without. So using cgo is no reason to refuse a bot.

// stubbedModule is a module that compiles without cgo, but only to a stub that fails at each use.
const stubbedModule = "github.com/mattn/go-sqlite3"

const cureCgo = "set CGO_ENABLED=1 if this computer can compile C for the hosts"

// checkStub refuses the folder's build if it has the stub. It lets a bot pass that has the stub already, since that may
// well use another database. live are the hosts that run the bot.
func (r *run) checkStub(ctx context.Context, live []*machine) error {
	if os.Getenv("CGO_ENABLED") != "" || !r.builds.hasStub() {
		return nil
	}
	const cure = "use modernc.org/sqlite, which needs no cgo (docs/sql.md), or " + cureCgo +
		". If the bot never opens SQLite, set CGO_ENABLED=0"
	const fault = stubbedModule + " needs cgo, and without it fails at each use"
	if slices.ContainsFunc(live, func(m *machine) bool { return m.runsStub(ctx) }) {
		r.printf("note: %s, as in the build that runs now\n  %s\n", fault, cure)
		return nil
	}
	return errs.WithHint(fmt.Errorf("%w: %s; nothing was changed on the hosts", ErrBuild, fault), cure)
}

func (b *goBuilds) hasStub() bool {
	for _, sum := range b.ofFolder.Sums {
		info, _ := buildinfo.Read(bytes.NewReader(b.bySum[sum])) // buildGoBot has checked it
		isStubbed := func(m *debug.Module) bool { return m.Path == stubbedModule }
		if setting(info, "CGO_ENABLED") == "0" && slices.ContainsFunc(info.Deps, isStubbed) {
			return true
		}
	}
	return false
}

// runsStub searches the lines that Go has put into the host's binary about its build. The script makes the patterns, or
// it would find them in its own text, which is in each bot's binary.
func (m *machine) runsStub(ctx context.Context) bool {
	const search = `tab=$(printf '\t'); grep -qaF "dep$tab$2$tab" "$1" && grep -qaxF "build${tab}CGO_ENABLED=0" "$1"`
	script := ssh.Script{Text: search, Args: []string{m.record.binary(), stubbedModule}, Root: true}
	return ssh.Run(ctx, m.host, script) == nil
}

// hintOfFailedBuild names the packages that may have failed for the lack of cgo. env is that of the build.
func hintOfFailedBuild(ctx context.Context, dir string, env []string) string {
	const unchanged = "nothing was changed on the hosts"
	const format = "{{if and .CgoFiles (not .Standard)}}{{.ImportPath}}{{end}}"
	list := exec.CommandContext(ctx, "go", "list", "-e", "-deps", "-f", format, ".")
	list.Dir = dir
	list.Env = append(slices.Clip(env), "CGO_ENABLED=1")
	out, _ := list.Output() // the build's own error is shown anyway
	packages := strings.Fields(string(out))
	if len(packages) == 0 || os.Getenv("CGO_ENABLED") == "1" {
		return unchanged
	}
	return unchanged + ". The build is without cgo. If " + strings.Join(packages, " or ") +
		" needs that, use a package in pure Go, or " + cureCgo
}
