//go:build linux

package setup

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// usedBy has that many different users run a command, and waits until each has been told of the outcome.
func (s goSite) usedBy(users int, command string) {
	s.t.Helper()
	guild := s.discord.GuildIDs()[0]
	for _, user := range s.discord.Members(guild)[:users] {
		s.answerTo(s.discord.Interact(sim.Interact{Guild: guild, User: user, Name: command}))
	}
}

// watchedDeploy deploys a version, calls use while that is watched, and asserts how the deploy ends.
func (s goSite) watchedDeploy(version string, use func(), want int, texts ...string) (output string) {
	s.t.Helper()
	s.writeVersion(version)
	deploy := s.begin("botnode deploy --watch 15s")
	wait.Within(s.t, "the watch", runTimeout, func() error {
		return wait.That(strings.Contains(deploy.Log(), "watching it"), "%s", deploy.Log())
	})
	use()
	s.ends(deploy, want, texts...)
	return deploy.Log()
}

func TestGoBuildThatFailsForItsUsersIsRolledBack(t *testing.T) {
	s := newGoSite(t, 3)
	s.run(0, s.firstSetup("root@a root@b root@c"))
	s.usedBy(1, "flaky")
	s.usedBy(1, "about")

	// The second build has the error of the first, which has never served, and so excuses nothing.
	for _, version := range []string{"panicking", "panicking again"} {
		out := s.watchedDeploy(version, func() { s.usedBy(3, "about") }, 6,
			"alone", "3 users have met error", "Panic in")
		if tried, _, _ := strings.Cut(out, "putting build"); strings.Count(tried, "restarting the node") != 1 {
			t.Errorf("more than one node has got the build:\n%s", out)
		}
		s.runs("first", greeting)
	}

	// Without --watch the build stays, and the status tells of it.
	s.writeVersion("panicking unwatched")
	s.run(0, "botnode deploy")
	s.usedBy(3, "about")
	const status = "botnode status || true"
	wait.Within(t, "the problem", time.Minute, func() error {
		out := s.run(0, status)
		return wait.That(strings.Contains(out, "fails for its users") && strings.Contains(out, "rollback"), "%s", out)
	})
	s.run(0, "botnode rollback")
	if out := s.run(0, status); strings.Contains(out, "fails for its users") {
		t.Errorf("the problem outlasts the rollback:\n%s", out)
	}

	// Neither an error that the old build has had counts, nor one user who keeps trying.
	s.watchedDeploy("panicking for one", func() {
		s.usedBy(3, "flaky")
		for range 3 {
			s.usedBy(1, "about")
		}
	}, 0, "all nodes run build")
}

func TestGoBotIsToldOfStrandedTimersAndShownItsLogs(t *testing.T) {
	s := newGoSite(t, 1)
	s.run(0, s.firstSetup("root@a"))
	s.usedBy(2, "later")
	s.writeVersion("renamed")
	s.run(0, "botnode deploy", `no timer function "remind", which strands 2 pending timers`,
		"botnode timer cancel remind --all")
	s.usedBy(1, "later")
	s.run(0, "botnode timer cancel remind --all")
	if out := s.run(0, "botnode restart"); strings.Contains(out, "strands") {
		t.Errorf("after the cure, timers are still called stranded:\n%s", out)
	}

	logged := s.run(0, "botnode logs", "a line of zap", "a line of slog")
	for line := range strings.Lines(logged) {
		isInfo := strings.Contains(line, `"level":"info"`) || strings.Contains(line, "INFO")
		if isInfo && !strings.Contains(line, "a line of") {
			t.Errorf("a line of the node is shown: %s", line)
		}
	}
}

// The folder still has the code that was rolled back.
func TestRestoreOfAGoBotWarnsAsADeployDoes(t *testing.T) {
	s := newGoSite(t, 2)
	s.run(0, s.firstSetup("root@a"))
	s.usedBy(2, "later")
	s.writeVersion("renamed")
	s.run(0, "botnode deploy; botnode rollback")
	s.Servers[0].PowerOff()

	const restore = "botnode setup --yes root@b --restore --remove a"
	s.writeVersion("first")
	if out := s.run(0, restore+" --dry-run", "has also saved the backup"); strings.Contains(out, "warning:") {
		t.Errorf("the plan warns of the backup's own code:\n%s", out)
	}
	s.writeVersion("renamed")
	s.run(0, restore, "but the backup was saved by build", `no timer function "remind", which strands 2 pending timers`)
	s.writeVersion("first")
	s.run(0, "botnode deploy")
	s.runs("first", greeting)
}

func TestLogsHaveNothingOfAnUninstalledBot(t *testing.T) {
	s := newGoSite(t, 1)
	s.run(0, s.firstSetup("root@a"))
	first := s.run(0, "botnode logs", "a line of zap")
	s.run(0, "botnode setup --uninstall --yes", "stays in systemd's journal", "with any secret that it has printed")
	s.run(0, s.firstSetup("root@a"))
	check := func() {
		t.Helper()
		second := s.run(0, "botnode logs", "a line of zap")
		for line := range strings.Lines(first) {
			if strings.Contains(line, "a line of") && strings.Contains(second, line) {
				t.Errorf("a line of the first bot is shown: %s", line)
			}
		}
	}
	check()
	s.run(0, "ssh root@a rm /etc/botnode/since") // as after a setup by version 0.5
	check()
}

func TestUninstalledGoBotLeavesItsStoreAndTimersForAnImport(t *testing.T) {
	s := newGoSite(t, 1)
	s.run(0, s.firstSetup("root@a"))
	s.usedBy(2, "count")
	s.usedBy(2, "later")
	timers := s.run(0, "botnode timer list --json", `"remind"`)
	s.run(0, "botnode setup --uninstall --yes", "store.json")
	s.run(0, "cat ~/mybot-uninstalled-*/store.json", `{"key":"count","value":2,`)

	s.run(0, s.firstSetup("root@a"))
	s.run(0, "botnode kv import ~/mybot-uninstalled-*/store.json")
	if got := s.answerTo(s.command("count")); got != "count 3" {
		t.Errorf("after the import, the bot answers %q", got)
	}
	if got := s.run(0, "botnode timer list --json"); got != timers {
		t.Errorf("after the import, the timers are %s, want %s", got, timers)
	}
}

func TestGoBotThatNeedsCgoIsRefused(t *testing.T) {
	s := newGoSite(t, 1)
	const sqlite = "package main\n\nimport _ \"github.com/mattn/go-sqlite3\"\n"
	s.write("sqlite.go", sqlite)
	s.run(0, "GOSUMDB=off go list -mod=mod -deps . >/dev/null; go mod vendor")
	s.run(1, s.firstSetup("root@a"), "go-sqlite3 needs cgo", "modernc.org/sqlite")
	s.on(s.Servers[0], "test ! -e /etc/botnode; test ! -e /usr/local/lib/botnode")

	s.run(0, "rm sqlite.go; "+s.firstSetup("root@a"))
	s.write("c.go", "package main\n\n// int one() { return 1; }\nimport \"C\"\n\nfunc one() int { return int(C.one()) }\n")
	s.write("sqlite.go", "package main\n\nvar _ = one()\n")
	s.run(4, "botnode deploy", "undefined: one", "If mybot needs that", "CGO_ENABLED=1")
	s.run(0, "rm c.go")

	s.write("sqlite.go", sqlite)
	s.writeVersion("second")
	s.run(4, "botnode deploy", "go-sqlite3 needs cgo")
	s.runs("first", greeting)

	// This bot never opens SQLite. Once it runs with the driver, it is no longer refused.
	s.run(0, "CGO_ENABLED=0 botnode deploy")
	s.writeVersion("third")
	s.run(0, "botnode deploy", "as in the build that runs now")
	s.runs("third", greeting)
}
