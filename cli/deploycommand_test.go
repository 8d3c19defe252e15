package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/project"
)

func (b *deployBed) nameCommand(yaml string) {
	writeInto(b.T, b.dir, project.FileName+"=id: abcdefgh\nhosts: [a]\ncommand: "+yaml+"\n")
}

func (b *deployBed) current() (r fsm.Release) {
	b.await(func(bot *fsm.Bot) bool {
		r, _ = bot.Releases.Get(bot.Releases.Current)
		return true
	})
	return r
}

func (b *deployBed) wantCommand(want string) {
	b.Helper()
	if got := strings.Join(b.current().Command, "|"); got != want {
		b.Errorf("the command is %q, want %q", got, want)
	}
}

func TestDeployTakesTheProjectsCommand(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		deploy := "deploy " + b.dir
		b.nameCommand("[node, bot.js]")
		b.during(b.serves(1, 0), deploy, 0, "^sending") // the node has that command too
		b.nameCommand(`[node, "my bot.js", 80, "{shards}"]`)
		b.during(b.serves(2, 1), deploy, 0, "command changes to `node 'my bot.js' 80 '{shards}'`")
		b.wantCommand("node|my bot.js|80|{shards}")
		b.run("releases", 0, "from release 1 on, the command is `node bot.js`\nfrom release 2 on, the command is `node 'my")
		b.during(b.serves(3, 2), "rollback", 0, "command goes back to `node bot.js`")

		b.must(os.Remove(filepath.Join(b.dir, project.FileName)))
		b.during(b.serves(4, 3), deploy, 0, "^sending")
		b.wantCommand("node|bot.js")
		b.nameCommand("[]")
		b.during(b.serves(5, 4), deploy, 0, "changes to the one that each node was started with")
		b.wantCommand("")

		b.nameCommand("[sh, stranger.sh]")
		writeInto(b.T, b.dir, "below/bot.js=1")
		b.during(b.serves(6, 5), deploy+"/below", 0, "doesn't count")
		b.wantCommand("")
		for _, mistake := range []string{"node bot.js", "[node, {shards}]"} {
			b.nameCommand(mistake)
			b.run(deploy, 2, project.FileName+":3")
		}
	})
}

func TestAnotherClusterKeepsItsOwnCommand(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.nameCommand("[node, bot.js, --config, production.json]")
		b.during(b.serves(1, 0), "deploy "+b.dir, 0, "keep their own command", "with neither of them")
		b.wantCommand("")

		b.nameCommand("no list")
		writeInto(b.T, b.dir, "below/bot.js=1")
		b.during(b.serves(2, 1), "deploy "+b.dir+"/below", 0, "sending", "doesn't count")
	})
}

func TestLaterDeploysKeepTheReinstallOfTheCurrentRelease(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		deploy := "deploy " + b.dir
		b.during(b.serves(1, 0), deploy+" --reinstall", 0)
		first := b.current()
		b.during(func() { b.install(fsm.InstallFailed) }, deploy+" --reinstall", 4)
		b.during(b.serves(2, 1), deploy, 0)
		if got := b.current().Reinstall; first.Reinstall != first.ID || got != first.ID {
			t.Errorf("%d and %d, want %d", first.Reinstall, got, first.ID)
		}
	})
}

func TestAFirstDeployOfACheckoutSaysThatGitPullEnds(t *testing.T) {
	dir := t.TempDir()
	writeInto(t, dir, "bot.js=1")
	const commit = "git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm first"
	git := exec.CommandContext(t.Context(), "sh", "-c", commit)
	git.Dir = dir
	if out, err := git.CombinedOutput(); err != nil {
		t.Skipf("git doesn't work: %v: %s", err, out)
	}
	onDeployBed(t, func(b *deployBed) {
		const note = "`git pull` doesn't update the bot"
		for _, tt := range []struct {
			dir    string
			follow func()
			says   bool
		}{
			{b.dir, func() { b.install(fsm.InstallFailed) }, false},
			{dir, b.serves(1, 0), true},
			{dir, b.serves(2, 1), false},
		} {
			said := make(chan string)
			go func() {
				_, _, errOut := runOn(b.T, b.host, "", "deploy", tt.dir, "--http", b.addr)
				said <- errOut
			}()
			tt.follow()
			if got := <-said; strings.Contains(got, note) != tt.says {
				t.Errorf("%s: want the note: %v, in:\n%s", tt.dir, tt.says, got)
			}
		}
	})
}
