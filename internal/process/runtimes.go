package process

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/releases"
)

// versionWait is how long a program may take to print its version.
const versionWait = 20 * time.Second

var (
	pythonProgram = regexp.MustCompile(`^python[\d.]*$`)
	// versionLine matches the output of --version. Its groups are the first two numbers.
	versionLine = regexp.MustCompile(`^(?:v|Python )?(\d+)\.(\d+)\.\d`)
)

// runtimeReader finds out the versions of the programs that a worker runs with. It starts a program again only when
// that program's file or the release has changed, since a start of npm costs more than all other checks together.
type runtimeReader struct {
	release  uint64    // the ID of the release that programs are of
	programs *programs // nil before the first call
	files    string    // describes the programs' files as they were when they told their versions
	found    status.Runtimes
}

// versions returns the versions of Node.js, Python and the package manager for JavaScript, as far as the worker uses
// them. release is the zero value if the worker runs in the node's own folder.
func (r *runtimeReader) versions(
	ctx context.Context, o *worker.Options, at *worker.Place, release *fsm.Release,
) status.Runtimes {
	if r.programs == nil || r.release != release.ID {
		r.release = release.ID
		r.programs = programsOf(o.Command, release)
	}
	files := at.Dir + describeFile(at, r.programs.node) + describeFile(at, r.programs.python) +
		describeFile(at, r.programs.manager)
	if files != r.files {
		r.files = files
		r.found = status.Runtimes{
			Node:           majorVersion(ctx, *o, at, r.programs.node),
			Python:         majorVersion(ctx, *o, at, r.programs.python),
			PackageManager: majorVersion(ctx, *o, at, r.programs.manager),
		}
	}
	return r.found
}

// programs are what a worker is installed and run with. A field is "" if it needs no such program.
type programs struct{ node, python, manager string }

// programsOf finds the programs in the worker's command, and among those that install the release.
func programsOf(command []string, release *fsm.Release) *programs {
	if len(release.Command) > 0 {
		command = release.Command
	}
	installers, _ := releases.Programs(release.Set, command, release.Install) // the install reports the error
	var p programs
	for _, program := range append([]string{command[0]}, installers...) {
		switch name := path.Base(program); {
		case name == "node":
			p.node = cmp.Or(p.node, program)
		case name == "npm", name == "pnpm", name == "yarn":
			p.manager = program
			p.node = cmp.Or(p.node, "node")
		case name == "bun":
			p.manager = program
		case pythonProgram.MatchString(name):
			p.python = cmp.Or(p.python, program)
		case name == "uv": // the release's virtual environment comes first in PATH
			p.python = cmp.Or(p.python, "python3")
		}
	}
	return &p
}

// describeFile returns a text that changes when a program is replaced.
func describeFile(at *worker.Place, program string) string {
	if program == "" {
		return ""
	}
	file, _ := at.LookPath(program) // Stat fails too then
	info, err := os.Stat(file)
	if err != nil {
		return "\n"
	}
	return fmt.Sprintln(file, info.Size(), info.ModTime().UnixNano())
}

// majorVersion returns a program's name and its major version, such as "npm 12", or "" if the program doesn't tell. For
// Python it has two numbers, since compiled packages work with only one such version.
func majorVersion(ctx context.Context, o worker.Options, at *worker.Place, program string) string {
	if program == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, versionWait)
	defer cancel()
	var numbers atomic.Pointer[[]string]
	o.Output = func(l worker.Line) {
		if groups := versionLine.FindStringSubmatch(l.Text); groups != nil {
			numbers.Store(new(groups[1:]))
		}
	}
	if worker.RunScript(ctx, o, at, shellword.Quote(program)+" --version") != nil || numbers.Load() == nil {
		return ""
	}
	version := *numbers.Load()
	name := path.Base(program)
	if pythonProgram.MatchString(name) {
		return "python " + strings.Join(version, ".")
	}
	return name + " " + version[0]
}
