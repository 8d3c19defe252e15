//go:build linux

package setup

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// goSite is a site whose folder `botnode new` has made.
type goSite struct{ *site }

func newGoSite(t *testing.T, servers int) goSite { return newGoSiteOfBot(t, servers, newToken()) }

func newGoSiteOfBot(t *testing.T, servers int, token string) goSite {
	return newGoSiteWith(t, servers, token, "../..")
}

// newGoSiteWith builds the bot with the botnode in a folder. The laptop's botnode is always this one.
func newGoSiteWith(t *testing.T, servers int, token, source string) goSite {
	longForm(t)
	s := goSite{newSiteWith(t, sshlab.Options{Servers: servers, Systemd: true}, token)}
	for _, name := range []string{"GOCACHE", "GOMODCACHE"} { // the laptop has a home of its own, and no network
		value, err := exec.CommandContext(t.Context(), "go", "env", name).Output()
		must(t, err)
		s.env = append(s.env, name+"="+strings.TrimSpace(string(value)))
	}
	download := exec.CommandContext(t.Context(), "go", "-C", source, "mod", "download")
	must(t, download.Run()) // with the modules of other systems
	s.env = append(s.env, "GOPROXY=off")
	clone, err := filepath.Abs(source)
	must(t, err)
	s.run(0, "botnode new mybot --clone "+clone+"; cd mybot; go mod vendor", "botnode setup")
	s.dir = filepath.Join(s.dir, "mybot")
	s.writeVersion("first")
	s.write(".env", "DISCORD_TOKEN="+s.discord.Token()+"\r\nGREETING="+greeting+"\r\n")
	return s
}

func (s goSite) writeVersion(version string) {
	code, err := os.ReadFile("testdata/gobot/main.go")
	must(s.t, err)
	s.write("main.go", strings.Replace(string(code), `"first"`, `"`+version+`"`, 1))
}

// question is a message or a slash command that was sent.
type question interface {
	Answer(context.Context) (sim.Posted, error)
}

func (s goSite) answerTo(asked question, err error) string {
	s.t.Helper()
	must(s.t, err)
	ctx, cancel := context.WithTimeout(s.t.Context(), wait.Patience)
	defer cancel()
	answer, err := asked.Answer(ctx)
	must(s.t, err)
	return answer.Content
}

func (s goSite) command(name string) (*sim.Interacted, error) {
	return s.discord.Interact(sim.Interact{Guild: s.discord.GuildIDs()[0], Name: name})
}

// runs asserts that the bot answers with a version and a secret, and that all nodes have one build.
func (s goSite) runs(version, secret string) {
	s.t.Helper()
	s.answersAs(version, secret)
	s.run(0, `botnode node list --json | grep '"version"' | sort -u | wc -l | grep -x 1`)
}

func (s goSite) answersAs(version, secret string) {
	s.t.Helper()
	if got, want := s.answerTo(s.command("about")), fmt.Sprintf("%s %x", version, secret); got != want {
		s.t.Fatalf("the bot answers %q, want %q", got, want)
	}
}

// eventually runs a command until its output has a text.
func (s goSite) eventually(line, text string) {
	s.t.Helper()
	wait.For(s.t, line, func() error {
		out := s.run(0, line+" || true")
		return wait.That(strings.Contains(out, text), "%s", out)
	})
}

// answersPing asserts that the version "reading" has got its intent.
func (s goSite) answersPing() {
	s.t.Helper()
	ping := sim.Say{Guild: s.discord.GuildIDs()[1], Content: "!ping"} // in the first guild, any count passes for an answer
	if got := s.answerTo(s.discord.Say(ping)); got != "pong" {
		s.t.Errorf("with the new intent, the bot answers %q", got)
	}
}

// startCommands sends five slash commands a second. end asserts that each was answered, and counted once.
func (s goSite) startCommands() (end func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var wg sync.WaitGroup
	var sent []*sim.Interacted
	wg.Go(func() {
		for pause.For(ctx, 200*time.Millisecond) == nil {
			asked, err := s.command("count")
			if err != nil {
				s.t.Error(err)
				return
			}
			sent = append(sent, asked)
		}
	})
	s.t.Cleanup(wg.Wait)
	return func() {
		cancel()
		wg.Wait()
		answers := map[string]int{}
		for _, asked := range sent {
			answers[s.answerTo(asked, nil)]++
		}
		for i := range sent {
			want := fmt.Sprint("count ", i+1)
			if got := answers[want]; got != 1 {
				s.t.Errorf("%d users got the count %d", got, i+1)
			}
			delete(answers, want)
		}
		for answer, users := range answers {
			s.t.Errorf("%d users got the answer %q", users, answer)
		}
		s.t.Logf("%d commands were answered", len(sent))
	}
}

// awaitRestarts begins a command, and returns when that has begun to restart some nodes.
func (s goSite) awaitRestarts(line string, restarts int) *testproc.Proc {
	s.t.Helper()
	command := s.begin(line)
	wait.Within(s.t, "the restart", runTimeout, func() error {
		return wait.That(strings.Count(command.Log(), "restarting the node") >= restarts, "%s", command.Log())
	})
	return command
}

func TestEverydayCommandsOfAGoBot(t *testing.T) {
	s := newGoSite(t, 3)
	s.discord.SetLatency(100*time.Millisecond, 100*time.Millisecond)
	s.run(0, s.firstSetup("root@a admin@b root@c"), "the variables GREETING")
	s.runs("first", greeting)
	s.run(1, "botnode rollback", "no build from before")
	s.run(1, "botnode exec -- ls", "this bot is in Go")
	s.run(2, "botnode deploy --migrate true", "--migrate doesn't apply")
	following := s.begin("exec botnode logs -f --grep starting")
	end := s.startCommands()

	s.writeVersion("reading")
	s.discord.DisallowIntents(int64(discord.IntentMessageContent))
	s.run(5, "botnode deploy", "Message Content", "putting build")
	s.runs("first", greeting)
	s.discord.DisallowIntents(0)
	s.awaitRestarts("exec botnode deploy", 2).Close()
	s.run(0, "botnode releases", "unfinished")
	s.eventually("botnode status", "the nodes run different versions")
	s.run(0, "botnode deploy", "all nodes run build", "saved a backup")
	s.runs("reading", greeting)
	s.answersPing()

	s.writeVersion("dying")
	s.run(5, "botnode deploy", "panic: assignment to entry in nil map", "main.go:")
	s.runs("reading", greeting)
	s.run(5, "botnode env unset GREETING", "GREETING is missing")
	s.run(5, "botnode env set GREETING=wrong-password", "can't use [hidden]")
	listed := s.run(0, "botnode errors", "assignment to entry in nil map", "GREETING is missing", "can't use [hidden]")
	logged := s.run(0, "botnode logs", "starting reading with [hidden]", "INFO asked about", "panic: assignment",
		"Main process exited", "Started")
	if strings.Contains(listed+logged, "wrong-password") {
		t.Errorf("the value of a failed change is shown:\n%s%s", listed, logged)
	}

	const secret = "two \"lines\" $HOME `id` %h\nof a \\secret"
	s.write("../secret", secret+"\n")
	s.run(0, "botnode env set GREETING <../secret; botnode env list", "set: GREETING")
	s.runs("reading", secret)
	s.run(0, "botnode rollback")
	s.runs("first", secret)
	end()
	s.run(0, "botnode status; botnode doctor")
	if out := following.Log(); strings.Contains(out, "lines") || strings.Count(out, "starting first") != 7 {
		t.Errorf("logs -f has printed:\n%s", out)
	}
	if builds := s.on(s.Servers[0], "ls /usr/local/lib/botnode/builds | wc -l"); builds != "1" {
		t.Errorf("a keeps %s builds", builds)
	}
	s.run(0, "ssh guest@a 'test -x /usr/local/lib/botnode && ! ls /usr/local/lib/botnode/builds'", "denied")
}

func TestDeploysOfAGoBotThatGoWrong(t *testing.T) {
	s := newGoSite(t, 3)
	s.run(0, s.firstSetup("root@a root@b root@c"))
	end := s.startCommands()
	const withoutLoader = `GOFLAGS="'-ldflags=-buildmode=pie -I=/lib/no-such-loader'"`
	s.run(5, withoutLoader+" botnode deploy", "putting build")
	s.runs("first", greeting)

	s.writeVersion("second")
	overtaken := s.awaitRestarts("botnode deploy", 1)
	s.run(0, "botnode env set GREETING=changed", "this undoes an unfinished deploy")
	s.ends(overtaken, 1, "another command has changed the bot")
	s.runs("first", "changed")
	end()

	// A host is lost during a deploy.
	halfway := s.awaitRestarts("botnode deploy", 1)
	lost := 2
	if strings.Contains(halfway.Log(), "restarting the node on root@c") {
		lost = 1
	}
	s.Servers[lost].PowerOff()
	name := string(rune('a' + lost))
	s.ends(halfway, 0, "goes on without root@"+name, "2 of 3 nodes run build")
	s.run(0, "botnode setup --yes --remove "+name)
	s.runs("second", "changed")
	if out := s.run(0, "botnode deploy"); strings.Contains(out, "GREETING") {
		t.Errorf("the deploy suggests the replaced value of .env:\n%s", out)
	}
	s.runs("second", "changed")
}

func TestGoBotInACrashLoopWithAHostDown(t *testing.T) {
	s := newGoSite(t, 3)
	s.run(0, s.firstSetup("root@a root@b root@c"))
	s.writeVersion("second")
	s.run(0, "botnode deploy")
	s.Servers[2].PowerOff()
	for _, m := range s.Servers[:2] {
		s.on(m, "touch /opt/bot/breaks-second; systemctl restart botnode")
	}
	s.run(0, "botnode rollback", "goes on without root@c", "going back from build")
	s.eventually("botnode errors", "its process has ended (exit-code 1)")
	s.answersAs("first", greeting)
	must(t, s.Servers[2].Boot())
	s.run(0, "botnode setup --yes", "let the node on root@c run handlers again")
	s.runs("first", greeting)
	s.run(0, "! botnode node list | grep outdated")
}

func TestMachinesOfAGoBot(t *testing.T) {
	s := newGoSite(t, 3)
	s.run(0, "cp .env ../env; sed -i /GREETING/d .env")
	s.run(1, s.firstSetup("root@a"), "GREETING is missing", "into .env")
	s.run(0, "cp ../env .env; "+s.firstSetup("root@a"))
	s.answerTo(s.command("count"))
	s.writeVersion("dying")
	s.run(5, "botnode deploy") // without any node that works
	s.writeVersion("second")
	s.run(0, "botnode deploy; botnode env set GREETING=changed")

	s.writeVersion("third")
	s.run(0, "botnode setup --yes root@a root@b root@c")
	s.runs("second", "changed")
	s.run(0, "botnode rollback", "sending build") // the new hosts get it from a
	s.runs("first", "changed")
	s.Servers[2].PowerOff()
	s.run(0, "botnode logs", "starting first", "the lines of node c are missing")
	s.Servers[1].PowerOff()
	s.run(3, "botnode deploy", "only 1 of 3 hosts", "--remove HOST")

	for _, m := range s.Servers[:2] {
		must(t, m.Wipe())
	}
	s.writeVersion("reading")
	s.run(0, "botnode setup --yes root@a --restore --remove b --remove c", "this computer's last deploy")
	s.runs("reading", "changed")
	s.answersPing()
	if got := s.answerTo(s.command("count")); got != "count 2" {
		t.Errorf("after the restore, the bot answers %q", got)
	}

	out := s.run(0, "botnode setup --uninstall --yes")
	s.on(s.Servers[0], "test ! -e /usr/local/lib/botnode; test ! -e /var/lib/botnode")
	_, flags, _ := strings.Cut(out, "botnode setup HOST...")
	flags, _, _ = strings.Cut(flags, "\n")
	s.run(0, "cp ~/mybot-uninstalled-*/bot.env .env; "+s.firstSetup("root@b"+flags))
	s.runs("reading", "changed")
	if got := s.answerTo(s.command("count")); got != "count 3" {
		t.Errorf("after the uninstall and a new setup, the bot answers %q", got)
	}
}
