//go:build workers && linux

package workers

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/goal"
)

// The exit codes of a deploy that fails.
const (
	exitRefused = 1
	exitInstall = 4
	exitStart   = 5
	exitCrashed = 6
)

// With reruns the previous release answers even the messages at which a release has crashed.
func TestDeployThatFailsLosesOnlyWhatItInterrupts(t *testing.T) {
	t.Parallel()
	underEachPolicy(t, testDeployThatFails)
}

func testDeployThatFails(t *testing.T, flags []string) {
	p := newProject(t, replayingAll(flags...)...)
	p.deploy("good")
	p.serving()
	l := p.numbered(10, "echo")
	p.fails("uninstallable", exitInstall, "NO COMPILER", "--install", "echo no compiler | tr a-z A-Z; exit 9")
	p.fails("unready", exitStart, "exit status 1", "--install", "")
	for _, version := range []string{"throws", "exits"} {
		p.fails(version, exitCrashed, "crash", "--watch", "90s")
		l.served(0)
	}
	p.finishAfterCrashes(l)
	p.whyNamesTheLost(l, "interrupted", "the worker failed")
	for _, q := range slices.DeleteFunc(l.read(), question.isUnanswered) {
		if answer := q.answers[0].Content; !strings.HasSuffix(answer, " good") {
			t.Errorf("a release that has failed has answered %q", answer)
		}
	}
	p.noDeadLetters()
	if number := p.settled(); number != 1 {
		t.Errorf("release %d serves", number)
	}
}

// The old process has ended when the new one starts, so users wait until the start timeout and the rollback.
func TestReleaseThatNeverLogsInLosesNoCommand(t *testing.T) {
	t.Parallel()
	var flags []string
	if testing.Short() {
		flags = []string{"--worker-start-timeout", "10s"}
	}
	p := newProject(t, flags...)
	p.deploy("good")
	p.serving()
	l := p.commands(2, "do", textOption("text", "!echo version")...)
	l.served(0)

	const version = "start-for-ever" // nobody opens its gate
	p.setVersion(version)
	command := p.begin("joe", "deploy")
	code := p.exitCode(command)
	p.Wants(version, code, exitStart, command.Log(), "slash commands wait", "at the gate "+version)
	l.served(0)
	l.finish()
	p.noDeadLetters()
	if number := p.settled(); number != 1 {
		t.Errorf("release %d serves", number)
	}
	away, behind := recovery(l.read(), time.Second)
	t.Logf("FIGURE users waited for %.0f s, and answers were prompt %.0f s later. The deploy said:\n%s",
		away.Seconds(), behind.Seconds(), command.Log())
}

func TestDeployOfOneFileIsQuick(t *testing.T) {
	skipMeasurementIfShort(t)
	p := newProject(t, "--files", "data")
	p.deploy("first", "--install", `cp -R "$NODE_PATH/." node_modules`) // dependencies of a real size
	p.serving()
	l := p.numbered(20, "echo")
	var deploys, starts []time.Duration
	for i := range *times {
		began := time.Now()
		p.deploy(fmt.Sprint(i))
		deploys = append(deploys, time.Since(began))
		p.serves(fmt.Sprint(i))
		calls := p.calls.read()
		start, err := time.ParseDuration(strings.Fields(calls[len(calls)-1].text)[2])
		p.Must(err)
		starts = append(starts, start)
		p.settled()
	}
	p.finishAfterAbsences(l)
	goal.AddsAtMost(t, "a deploy; control: the bot's own start", 2*time.Second, deploys, starts)
}

func TestDeployInstallsByTheLockFile(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: npm runs on three nodes")
	}
	p := newProject(t)
	const needs = `{"dependencies": {"word": "file:word"}}`
	p.write("package.json", needs)
	p.write("package-lock.json", `{"lockfileVersion": 3, "packages": {"": `+needs+`,
		"node_modules/word": {"resolved": "word", "link": true}, "word": {"version": "1.0.0"}}}`)
	p.write("word/package.json", `{"name": "word", "version": "1.0.0"}`)
	p.write("word/text", "installed")
	const npmSays = "added 1 package"
	if out := p.deploy("one"); strings.Count(out, npmSays) != len(nodes) {
		t.Errorf("want npm's output from each node:\n%s", out)
	}
	p.serving()
	if out := p.deploy("two"); strings.Contains(out, npmSays) {
		t.Errorf("unchanged dependencies were installed again:\n%s", out)
	}
	p.answers("!read node_modules/word/text", "installed")
}

// The deploys find the cluster by BOTNODE_HTTP, as those of a CI do.
func TestTheCommandComesAndGoesWithItsRelease(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: the bot starts five times")
	}
	p := newProject(t)
	name := func(entry string) {
		p.write("botnode-project.yaml", "id: abcdefgh\nhosts: [a]\ncommand: [node, "+entry+"]\n")
	}
	name("bot.js")
	p.deploy("one")
	p.serving()
	name("main.js")
	p.fails("two", exitInstall, "can't open file 'main.js'")
	if w := p.awaitWorker("the worker is known", func(api.Worker) bool { return true }); w.Crashes != 0 {
		t.Errorf("a command that can't start was tried: %+v", w)
	}

	p.Must(os.Rename(filepath.Join(p.dir, "bot.js"), filepath.Join(p.dir, "main.js")))
	p.Wants("deploy", 0, 0, p.deploy("three"), "command changes to `node main.js`")
	p.serves("three")

	p.write("broken.js", "process.exit(1)")
	p.Must(os.Remove(filepath.Join(p.dir, "main.js")))
	name("broken.js")
	p.fails("four", exitStart, "release 3 serves")
	p.serves("three")

	p.Wants("rollback", 0, 0, p.run(0, "rollback", "1"), "command goes back to `node bot.js`")
	p.serves("one")
}
