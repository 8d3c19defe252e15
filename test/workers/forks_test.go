//go:build workers && linux

package workers

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// forksVariable names a folder with a Python environment for each fork, such as py-cord/bin/python. They can't share
// one with discord.py, whose package has the same name as py-cord's.
const forksVariable = "BOTNODE_FORKS"

// fork is a library that fork.py runs in.
type fork struct {
	name  string
	probe string // an import that succeeds only with this library
}

// discord.py itself is among them, so that the test and its bot are run also where no fork is installed.
var forks = []fork{
	{"py-cord", "from discord import ApplicationContext"},
	{"nextcord", "import nextcord"},
	{"disnake", "import disnake"},
	{"discord.py", "import discord.app_commands"},
}

// python returns an interpreter that has the library, and skips the test if there is none.
func (f fork) python(t *testing.T) string {
	t.Helper()
	candidates := []string{discordPy.runtime}
	if dir := os.Getenv(forksVariable); dir != "" {
		own, err := filepath.Abs(filepath.Join(dir, f.name, "bin", "python"))
		if err != nil {
			t.Fatal(err)
		}
		candidates = []string{own, discordPy.runtime}
	}
	for _, python := range candidates {
		if exec.CommandContext(t.Context(), python, "-c", f.probe).Run() == nil {
			return python
		}
	}
	t.Skipf("%[1]s isn't installed for %[2]q: run `python3 -m venv DIR/%[1]s && DIR/%[1]s/bin/pip install %[1]s`, "+
		"and set %[3]s=DIR", f.name, candidates, forksVariable)
	return ""
}

// TestForks: in each fork of discord.py, commands, clicks and messages get one answer each. So do the commands that
// come during a deploy or after a kill -9, and with the full replay the others too. Then the bot stops cleanly, and has
// drawn no warning.
func TestForks(t *testing.T) {
	t.Parallel()
	for _, f := range forks {
		t.Run(f.name, func(t *testing.T) {
			underEachPolicyAndReplay(t, func(t *testing.T, flags []string) {
				b := startForkBot(t, f, flags)
				b.askEverything()
				b.awaitAnswers()
				b.clickOwnView()
				b.fillForm()
				b.deploy()
				b.kill()
				b.stop()
			})
		})
	}
}

// forkBot is fork.py on one node, and its users. The test holds the bot's start, so no timing decides what is deferred.
type forkBot struct {
	*cluster
	users    *usage
	messages []string // the answers that prefix commands are to get
}

func startForkBot(t *testing.T, f fork, flags []string) *forkBot {
	command := []string{f.python(t), "fork.py"}
	s := newSite(t, 2)
	const latency = 100 * time.Millisecond // a library's start takes several requests, and events must wait for them
	s.Sim.SetLatency(latency, latency)
	b := &forkBot{users: &usage{load: &load{site: s}, byText: map[string]*use{}}}
	b.cluster = newCluster(s, setup{command: command, flags: flags, env: []string{"LIBRARY=" + f.name}, oneNode: true})
	wait.For(t, "the worker is ready", func() error { return b.calls.has("ready", 0) })
	wait.For(t, "the node has the worker's intents", func() error {
		const content = 1 << 15
		sessions := slices.DeleteFunc(s.Sim.LiveSessions(), func(s sim.SessionState) bool {
			return !s.Connected || s.Intents&content == 0 || s.Pending > 0
		})
		return wait.That(len(sessions) == shards, "%d shards have them", len(sessions))
	})
	if f.name != "discord.py" { // the forks register their commands by themselves, and nextcord goes by their ids
		wait.For(t, "the commands are registered", func() error {
			names := s.Sim.Commands(0)
			return wait.That(len(names) == len(slowCommands)+len([]string{"either", "form"}), "there are %q", names)
		})
	}
	return b
}

// use makes a command or a click. how says what its answer is to be like.
func (b *forkBot) use(in sim.Interact, how string) {
	b.T.Helper()
	_, err := b.users.send(in, how)
	b.Must(err)
}

// askEverything uses each command, a prefix command, and each button of an earlier answer if there is one.
func (b *forkBot) askEverything() {
	b.T.Helper()
	b.useCommands()
	b.clickAndWrite()
}

func (b *forkBot) useCommands() {
	b.T.Helper()
	channel := b.channels[len(b.messages)]
	for _, how := range slowCommands {
		b.use(sim.Interact{Channel: channel, Name: how}, how)
	}
	for _, how := range []string{"private", "public"} {
		b.use(sim.Interact{Channel: channel, Name: "either", Options: textOption("how", how)}, how)
	}
}

func (b *forkBot) clickAndWrite() {
	b.T.Helper()
	if len(b.users.targets) > 0 {
		target := b.users.targets[len(b.users.targets)-1]
		for _, how := range slowButtons {
			b.use(clickOn(target.Channel, target.Message, how), how)
		}
	}
	channel := b.channels[len(b.messages)]
	text := fmt.Sprint("echo ", len(b.messages))
	b.messages = append(b.messages, text)
	_, err := b.say(sim.Say{Channel: channel, Content: "!" + text})
	b.Must(err)
}

// awaitAnswers waits until all that was asked has one answer of the right kind, and no deferral is left.
func (b *forkBot) awaitAnswers() {
	b.T.Helper()
	wait.For(b.T, "everything has its answer", func() (err error) {
		for _, u := range b.users.between(time.Time{}, time.Now()) {
			if len(u.answers) != 1 {
				err = errors.Join(err, b.users.withRequests(fmt.Errorf("%v has %d answers", u, len(u.answers)), u))
				continue
			}
			err = errors.Join(err, u.check(postingOf(u.answers[0].Data)))
		}
		shown := map[string]int{}
		for _, p := range b.postings(b.channels...) {
			shown[p.Content]++
			err = errors.Join(err, wait.That(!p.provisional(), "a deferral is left: %+v", p))
		}
		for _, text := range b.messages {
			err = errors.Join(err, wait.That(shown[text] == 1, "%q is shown %d times", text, shown[text]))
		}
		return err
	})
}

// awaitDeferrals waits until Discord has a first answer to each interaction.
func (b *forkBot) awaitDeferrals() {
	b.T.Helper()
	wait.For(b.T, "the interactions are deferred", func() (err error) {
		for _, r := range b.Sim.Ledger().Interactions() {
			err = errors.Join(err, wait.That(r.Acked, "%d isn't", r.ID))
		}
		return err
	})
}

// clickOwnView clicks the button that only its own view answers, on the newest answer to a command.
func (b *forkBot) clickOwnView() {
	b.T.Helper()
	target := b.users.targets[len(b.users.targets)-1]
	b.awaitIdle() // a library stores a view when its request has returned
	b.use(clickOn(target.Channel, target.Message, "collected"), "collected")
	b.awaitAnswers()
}

func (b *forkBot) awaitIdle() {
	b.T.Helper()
	wait.For(b.T, "the worker is idle", func() error {
		w, err := b.worker()
		return errors.Join(err, wait.That(w.Unfinished == 0, "%d events are unfinished", w.Unfinished))
	})
}

func (b *forkBot) fillForm() {
	b.T.Helper()
	form := (&venue{site: b.site}).newChat(script{name: "form"}, 0, 1)
	form.todo = []move{{runs("form", ""), "form"}, {submits("Ada"), "hello Ada"}}
	wait.For(b.T, "the form is answered", form.advance)
}

// deploy replaces the process, and has users ask while none runs.
func (b *forkBot) deploy() {
	b.T.Helper()
	old := b.active()
	b.File("hold", "")
	_, err := b.Client("joe").Worker().RestartWithin(b.T.Context(), 0) // its menus have just been used
	b.Must(err)
	b.askWhileDown(old)
	b.Must(b.calls.has("ended", old.pid))
}

// kill ends the process in the middle of a command that it has deferred itself, and has users ask while none runs. That
// command gets the notice, or with reruns its answer.
func (b *forkBot) kill() {
	b.T.Helper()
	old := b.active()
	b.File("hold", "")
	const how = "private-later-held"
	b.use(sim.Interact{Channel: b.channels[0], Name: "either", Options: textOption("how", how)}, how)
	last := len(b.users.uses) - 1
	held := b.users.uses[last]
	b.awaitDeferrals()
	b.Must(syscall.Kill(old.pid, syscall.SIGKILL))
	if b.hasReruns() {
		b.askWhileDown(old)
		return
	}
	b.users.uses = b.users.uses[:last]
	b.askWhileDown(old)
	if told := b.toldTo(held.id); len(told) != 1 || !isNotice(told[0]) {
		b.T.Errorf("the user of the interrupted command was told %+v", told)
	}
}

// askWhileDown asks a process that is held for all that waits, and releases it when the node has deferred that. The
// rest is asked afterwards.
func (b *forkBot) askWhileDown(old worker) {
	b.T.Helper()
	wait.For(b.T, "a new process has taken the place of the old one", func() error {
		starts := b.calls.ofKind("started")
		return errors.Join(ended(old.pid), wait.That(starts[len(starts)-1].pid != old.pid, "none has started"))
	})
	b.useCommands()
	if b.replaysAll() {
		b.clickAndWrite()
	}
	b.awaitDeferrals()
	b.Must(os.Remove(b.path("hold")))
	b.awaitAnswers()
	if !b.replaysAll() {
		b.clickAndWrite()
		b.awaitAnswers()
	}
	b.clickOwnView()
}

// stop ends the node. The program's code after bot.run has to run, and its output may show no trouble.
func (b *forkBot) stop() {
	b.T.Helper()
	last := b.active()
	b.end(syscall.SIGTERM, "joe")
	b.Must(b.calls.has("ended", last.pid))
	for line := range strings.Lines(b.Nodes["joe"].Proc.Log()) {
		// That events have waited for a start is no warning. They are meant to, and nextcord's takes about a second.
		isWarning := strings.Contains(line, "botnode: ") && !strings.Contains(line, "botnode: events waited ")
		if isWarning || strings.Contains(line, "Traceback") {
			b.T.Errorf("the log has a warning of the add-on, or an exception: %s", line)
		}
	}
}
