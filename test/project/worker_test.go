//go:build linux

package project

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// bot prints its version and its machine when it is ready.
const bot = `import os, socket, discord
client = discord.Client(intents=discord.Intents.default())
@client.event
async def on_ready():
    print("version %d runs on", socket.gethostname(), flush=True)
client.run(os.environ["DISCORD_TOKEN"])
`

// newWorkerSite returns a site whose bot has been deployed from a subfolder.
func newWorkerSite(t *testing.T) *site {
	if testing.Short() {
		t.Skip("long form")
	}
	t.Parallel()
	testproc.DiscordPy(t)
	s := newSite(t, "--accept-deploys", "--", "/usr/bin/python3", "bot.py")
	s.writeBot(1)
	s.run(0, "mkdir cogs; cd cogs; botnode deploy")
	return s
}

func (s *site) writeBot(version int) {
	must(s.t, os.WriteFile(filepath.Join(s.dir, "bot.py"), fmt.Appendf(nil, bot, version), 0o600))
}

// exampleOfCI returns the script and the hosts' variable of the manual's example.
func exampleOfCI(t *testing.T) (script, hosts string) {
	page, err := os.ReadFile("../../docs/project.md")
	must(t, err)
	m := regexp.MustCompile(`(?s)run: \|\n(.*?)\n *env:.*BOTNODE_HTTP: (\S+)`).FindSubmatch(page)
	if m == nil {
		t.Fatal("docs/project.md has no example")
	}
	return string(m[1]), string(m[2])
}

func TestTheManualsDeployFromCI(t *testing.T) {
	s := newWorkerSite(t)
	token := filepath.Join(t.TempDir(), "token")
	s.run(0, "botnode admin-token create ci --right deploy --out "+token)
	s.writeBot(2)
	script, hosts := exampleOfCI(t)
	s.run(0, `export SSH_KEY="$(cat ~/.ssh/id_ed25519)" KNOWN_HOSTS="$(cat ~/.ssh/known_hosts)"
		export BOTNODE_HTTP=`+hosts+` BOTNODE_ADMIN_TOKEN="$(cat `+token+`)"
		rm -r ~/.ssh
		mv ~/.config ~/elsewhere
		`+script+`
		mv ~/elsewhere ~/.config`)
	s.prints(s.begin("exec botnode logs -f"), "version 2 runs on")
}

func TestLogsGoOnWhenTheirHostLosesPower(t *testing.T) {
	s := newWorkerSite(t)
	logs := s.begin("exec botnode logs -f")
	s.prints(logs, "version 1 runs on")
	s.Servers[0].PowerOff()
	s.writeBot(2)
	s.run(0, "botnode deploy --now")
	s.prints(logs, "version 2 runs on")
	if n := strings.Count(logs.Log(), "version 2 runs on"); n != 1 {
		t.Errorf("a line is printed %d times:\n%s", n, logs.Log())
	}
}

func TestExecThroughSSH(t *testing.T) {
	s := newWorkerSite(t)
	s.contains(s.run(7, `echo hello | botnode exec -- sh -c 'cat; exit 7'`), "hello")

	// A terminal sends Ctrl-C to the whole process group, which must not cut the connection.
	waiting := s.begin(`exec setsid botnode exec -- sh -c 'trap "echo tidied; exit 9" INT TERM; echo begun; sleep 600 & wait'`)
	s.prints(waiting, "begun")
	must(t, syscall.Kill(-waiting.PID(), syscall.SIGINT))
	s.ends(waiting, 9)
	s.contains(waiting.Log(), "tidied")

	waiting = s.begin(`exec botnode exec -- sh -c 'echo "begun on $(uname -n)."; sleep 600'`)
	s.prints(waiting, ".\n")
	for _, m := range s.Servers {
		if waiting.Logged("begun on " + m.Name) {
			m.PowerOff()
		}
	}
	s.ends(waiting, 3)
	s.run(0, "botnode wait --for worker --timeout 2m; botnode exec -- true")
}

func TestExecGoesOnWhenAHostOnItsWayLosesPower(t *testing.T) {
	s := newWorkerSite(t)
	runsOn := s.run(0, "botnode exec -- uname -n")
	onTheWay := s.Servers[0]
	home := s.Servers[1]
	for _, m := range s.Servers {
		if strings.Contains(runsOn, m.Name+"\n") {
			home = m
		} else {
			onTheWay = m
		}
	}
	waiting := s.begin(fmt.Sprintf("exec botnode exec --http ssh://guest@%s,guest@%s -- sh -c '%s'",
		onTheWay.Name, home.Name, "echo begun; until [ -e /tmp/go ]; do sleep 0.1; done; echo ended"))
	s.prints(waiting, "begun")
	onTheWay.PowerOff()
	s.on(home, "touch /tmp/go")
	s.ends(waiting, 0)
	s.contains(waiting.Log(), "begun\nended\n")
}
