//go:build workers && linux

package workers

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// stateFlags name a folder, a single file and the secrets. The bot replaces whatever it writes by renaming.
var stateFlags = []string{"--files", "data", "--files", "settings.json", "--files", ".env"}

// has asserts what `files get` returns.
func (p *project) has(path, want string, flags ...string) {
	p.T.Helper()
	out := filepath.Join(p.T.TempDir(), "got")
	p.OK(p.living(), append([]string{"files", "get", path, "--out", out}, flags...)...)
	if got := p.contents(out); got != want {
		p.T.Fatalf("files get %s %q: %q, want %q", path, flags, got, want)
	}
}

// bothHave appends a letter to the single file and to one in the folder, which then have to have a text.
func (p *project) bothHave(letter, want string) {
	p.T.Helper()
	p.answers("!append settings.json "+letter, want)
	p.answers("!append data/scores.json "+letter, want)
	p.awaitWorker("no listener would run again", func(w api.Worker) bool { return w.Unfinished == 0 })
}

// projectWithState returns when version "one" serves with the author's data and secret, and has written "a".
func projectWithState(t *testing.T) *project {
	t.Helper()
	const secret = "correct-horse-battery"
	p := newProject(t, stateFlags...)
	p.write(".env", "KEY="+secret)
	p.write("data/old.json", "brought")
	p.write("settings.json", "the author's own")
	out := p.run(0, "files", "put", ".env") + p.run(0, "files", "put", "data") + p.deploy("one")
	p.serving()
	p.answers("!read .env", "KEY="+secret)
	p.answers("!read data/old.json", "brought")
	p.bothHave("a", "a")
	for _, n := range p.Nodes {
		out += n.Proc.Log()
	}
	if strings.Contains(out, secret) {
		t.Errorf("the secret is in a log or an output:\n%s", out)
	}
	return p
}

func TestDeployKeepsTheFiles(t *testing.T) {
	t.Parallel()
	p := projectWithState(t)

	away := p.Other(p.host())
	p.kill(away)
	p.deploy("two")
	p.bothHave("b", "ab")
	p.launch(away)
	p.moveTo(away)
	p.serves("two")
	p.bothHave("c", "abc")

	p.run(0, "rollback")
	p.serves("one")
	p.bothHave("d", "abcd")
	p.has("settings.json", "abcd")

	p.write("new.json", "put")
	p.run(2, "files", "put", "settings.json", "--from", "new.json")
	last := p.host()
	kept := "`botnode files restore saved-1`"
	if out := p.run(0, "files", "put", "settings.json", "--from", "new.json", "--yes"); !strings.Contains(out, kept) {
		t.Errorf("want %q in:\n%s", kept, out)
	}
	p.answers("!read settings.json", "put")
	if p.host() == last { // else that node has yet to move it
		aside, _ := filepath.Glob(p.Nodes[last].Home + "/botnode-aside/*/settings.json")
		if len(aside) == 0 || p.contents(aside[len(aside)-1]) != "abcd" {
			t.Errorf("the previous version is not the last of %q", aside)
		}
	}

	p.answers("!append notes.json kept", "kept")
	p.deploy("three")
	p.answers("!read notes.json", "kept")
	p.answers("!read data/scores.json", "abcd")
}

func TestDeployedBotHasRealFiles(t *testing.T) {
	t.Parallel()
	p := newProject(t, "--files", "data", "--files", "config.js")
	p.write("data/scores.json", "a")
	p.write("config.js", "module.exports = require('./version.js');") // as for a package, it looks beside itself
	p.write("giveaways.json", "seed")
	p.run(0, "files", "put", "data")
	p.run(0, "files", "put", "config.js")
	p.deploy("one")
	p.serving()
	p.answers("!require config.js", "one")
	p.answers("!copy data backup", "copied")
	p.answers("!append data/scores.json b", "ab")
	p.answers("!read backup/scores.json", "a")
	p.answers("!append welcome.png w", "w")
	p.answers("!append giveaways.json +1", "seed+1")

	p.deploy("two")
	p.answers("!require config.js", "two")
	p.answers("!read welcome.png", "w")
	p.answers("!read giveaways.json", "seed+1")
	host := p.host()
	p.awaitWorker("all three are replicated", func(w api.Worker) bool {
		return slices.Equal(w.Files.Paths, []string{"backup", "config.js", "data", "giveaways.json", "welcome.png"})
	})

	p.OK(host, "files", "remove", "giveaways.json", "--yes")
	p.write("giveaways.json", "other")
	p.fails("three", exitRefused, "giveaways.json")
	p.serves("two")
	p.deploy("three", "--leave-files")
	p.answers("!read giveaways.json", "other")
	if aside, _ := filepath.Glob(p.Nodes[host].Home + "/botnode-aside/*/giveaways.json"); len(aside) != 1 {
		t.Errorf("the bot's version is kept as %q", aside)
	}

	p.answers("!append welcome.png x", "wx")
	p.awaitWorker("no listener would run again", func(w api.Worker) bool { return w.Unfinished == 0 })
	p.kill(host)
	p.answers("!read data/scores.json", "ab")
	p.answers("!read welcome.png", "wx")
	p.launch(host)
	p.moveTo(host)
	p.answers("!read welcome.png", "wx")
}

func TestDeployIsRestoredOntoNewMachines(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: a restored bot waits ten seconds for its sessions")
	}
	p := projectWithState(t)
	installed := p.path("installed")
	p.deploy("two", "--install", "touch "+installed)
	p.OK("joe", "backup", "save", p.path("early.backup"))
	p.OK("joe", "tls", "backup-key", "--out", p.path("early.key"))
	p.bothHave("b", "ab")
	p.has("settings.json", "a", "--backup", p.path("early.backup"), "--key-file", p.path("early.key"))

	p.Must(os.Remove(installed))
	starts := len(p.calls.read())
	p.moveByBackup(stateFlags...)
	p.awaitObstacle(api.WorkerRefusesDeploys)
	p.Must(p.says(acceptDeploys, "status"))
	if _, err := os.Stat(installed); err == nil || len(p.calls.read()) != starts {
		t.Fatalf("a node without %s has run code of the backup", acceptDeploys)
	}

	p.moveByBackup(append([]string{acceptDeploys}, stateFlags...)...)
	p.serving()
	p.serves("two")
	p.bothHave("c", "abc")
	p.createTokens()
	p.run(0, "rollback")
	p.serves("one")
	p.bothHave("d", "abcd")
}

func TestDeployedBotPastTheLimit(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: it loses a node twice")
	}
	p := projectWithState(t)
	host := p.host()
	p.Must(os.Truncate(p.File(host+"/data/huge", ""), fileset.MaxBytes+1))
	p.bothHave("b", "ab")
	p.Problem(p.Other(host), "files_unreplicated")

	p.kill(host)
	p.awaitObstacle(api.WorkerLacksWrites)
	p.launch(host)
	p.bothHave("c", "abc")

	p.kill(host)
	p.awaitObstacle(api.WorkerLacksWrites)
	p.OK(p.living(), "files", "accept-loss", "--yes")
	p.bothHave("d", "ad")

	p.launch(host)
	p.moveTo(host)
	p.bothHave("e", "ade")
	for _, name := range []string{"settings.json", "data/scores.json"} {
		aside, _ := filepath.Glob(filepath.Join(p.Nodes[host].Home, "botnode-aside", "*", name))
		if !slices.ContainsFunc(aside, func(path string) bool { return p.contents(path) == "abc" }) {
			t.Errorf("the writes to %s that were given up aren't in %q", name, aside)
		}
	}
}
