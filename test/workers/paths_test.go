//go:build workers && linux

package workers

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// No node has --files, and none is restarted for a change of the paths.
func TestPathsAreTheClusters(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.write(".env", "KEY=1")
	p.run(0, "files", "put", ".env")
	p.deploy("one")
	p.serving()
	p.answers("!read .env", "KEY=1")
	p.answers("!append notes.json kept", "kept")
	host := p.host()
	next := p.Other(host)
	p.File(next+"/notes.json", "old")

	if out := p.OK(next, "files", "add", "notes.json"); !strings.Contains(out, "notes.json is replicated (1 file") {
		t.Errorf("files add says:\n%s", out)
	}
	p.moveTo(next)
	p.answers("!read notes.json", "kept")

	p.OK(next, "files", "remove", "notes.json", "--yes")
	if out := p.OK(next, "files", "list"); strings.Contains(out, "notes.json") {
		t.Errorf("the cluster still has the file:\n%s", out)
	}
	_, err := os.Stat(filepath.Join(p.Nodes[next].Home, "notes.json"))
	p.Must(err)
}

// The node that gets the flag has an old copy, and doesn't run the bot.
func TestAFlagTakesTheFilesOfTheNodeThatRunsTheBot(t *testing.T) {
	t.Parallel()
	p := newProject(t, stateFlags...)
	p.deploy("one")
	p.serving()
	p.answers("!append notes.json kept", "kept")
	other := p.Other(p.host())
	p.File(other+"/notes.json", "old")

	p.Term(other)
	n := p.Nodes[other]
	n.Args = slices.Insert(slices.Clone(n.Args), slices.Index(n.Args, "--"), "--files", "notes.json")
	p.launch(other)
	p.awaitWorker("the path is replicated", func(w api.Worker) bool {
		return w.Node != "" && slices.Contains(w.Files.Paths, "notes.json")
	})
	p.deploy("two")
	p.moveTo(other)
	p.answers("!read notes.json", "kept")
}

// The bot creates the file in a release, and nobody names it.
func TestAFileThatTheBotCreatesFollowsIt(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.deploy("one")
	p.serving()
	p.answers("!append warns.json 1", "1")
	p.awaitWorker("the file is replicated", func(w api.Worker) bool {
		return w.Files != nil && slices.Contains(w.Files.Paths, "warns.json")
	})
	p.answers("!append warns.json 2", "12")
	lost := p.host()
	p.end(syscall.SIGKILL, lost)
	p.answers("!append warns.json 3", "123")
	p.launch(lost)
	p.WaitServing(lost)
	p.deploy("two")

	p.answers("!append notes.json new", "new")
	p.end(syscall.SIGTERM, p.host())
	p.answers("!read notes.json", "new")
	p.answers("!read warns.json", "123")
}

// The nodes share one disk, so the test hides the file from the node that comes late.
func TestTheBotDoesNotStartWithoutAFileOutsideOfItsFolder(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	dir, err := os.MkdirTemp("/var/lib", "outside") //nolint:usetesting // temporary files are no state
	p.Must(err)
	t.Cleanup(func() { p.Must(os.RemoveAll(dir)) })
	file := dir + "/warns.json"
	p.deploy("one")
	p.serving()
	first := p.host()
	late := p.Other(first)
	p.end(syscall.SIGTERM, late)
	p.answers("!append inside.json 0", "0") // the file outside isn't the bot's first
	p.answers("!append "+file+" 1", "1")
	second := p.Other(first, late)
	p.OK(second, "drain", first)
	p.awaitWorker("it moves to a node that has the file", func(w api.Worker) bool { return w.Node == second })
	p.answers("!append "+file+" 2", "12")

	p.OK(second, "stop")
	p.kill(first, second)
	p.Must(os.Remove(file))
	n := p.Nodes[second] // returns only for the majority, without the bot's command
	n.Args = slices.DeleteFunc(n.Args[:slices.Index(n.Args, "--")], func(arg string) bool { return arg == acceptDeploys })
	p.launch(late, second)
	p.WaitServing(late)
	wait.For(t, "the status names the file", func() error {
		return wait.That(strings.Contains(p.CLI(late, "status").Stdout, file+". It can't start on "+late), "not yet")
	})
	if res := p.CLI(late, "resume", "--timeout", "2s"); res.Code == 0 {
		t.Fatalf("the bot has started without its file:\n%s", res.Stdout)
	}
	p.OK(late, "files", "remove", file, "--yes")
	p.answers("!append "+file+" 3", "3")
}
