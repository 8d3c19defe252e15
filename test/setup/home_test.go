//go:build linux

package setup

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	redisServer = "/usr/bin/redis-server"
	// hookTimeout is how long the sender of a web hook waits.
	hookTimeout = 5 * time.Second
)

// newVoteSite returns three servers with the real systemd, and the folder of a vote tracker.
func newVoteSite(t *testing.T, neededPrograms ...string) *site {
	longForm(t)
	testproc.DiscordPy(t)
	for _, path := range neededPrograms {
		if _, err := os.Stat(path); err != nil {
			t.Skip("it needs " + path)
		}
	}
	s := newSiteWith(t, sshlab.Options{Servers: 3, Systemd: true}, newToken())
	must(t, os.CopyFS(s.dir, os.DirFS("testdata/votes")))
	s.write(".gitignore", ".env\ndata\n")
	s.write(".env", "DISCORD_TOKEN="+s.discord.Token()+"\nGREETING="+greeting+"\n")
	s.run(0, "mkdir data; echo imported >data/votes")
	return s
}

// comesTo waits until the bot serves on one of some nodes, and returns that server.
func (s *site) comesTo(nodes ...string) *sshlab.Machine {
	s.t.Helper()
	var w api.Worker
	wait.Within(s.t, fmt.Sprint("the bot on ", nodes), 3*wait.Patience, func() error {
		command := s.begin("botnode worker status --json 2>/dev/null")
		<-command.Done()
		w = api.Worker{}
		err := json.Unmarshal([]byte(command.Log()), &w)
		isThere := w.State == api.WorkerActive && slices.Contains(nodes, w.Node)
		return wait.That(isThere, "%s on %s, %v", w.State, w.Node, err)
	})
	return s.Servers[w.Node[0]-'a']
}

// shutDown is the first half of a reboot. The lab's systemd has no unit for that.
func (s *site) shutDown(m *sshlab.Machine) {
	s.on(m, "systemctl stop botnode")
	m.PowerOff()
}

// hook sends a web hook from the laptop, once.
func (s *site) hook(method, addr, vote string, timeout time.Duration) error {
	request, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+addr+"/"+vote, http.NoBody)
	if err != nil {
		return err
	}
	transport := &http.Transport{DialContext: s.Laptop.DialContext, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport, Timeout: timeout}).Do(request)
	if err != nil {
		return err
	}
	_ = response.Body.Close() // only the status counts
	return wait.That(response.StatusCode == http.StatusOK, "%s", response.Status)
}

func portOf(m *sshlab.Machine) string { return m.Addr.String() + ":8080" }

func TestABotWithAPortReturnsHomeAfterAReboot(t *testing.T) {
	s := newVoteSite(t)
	home := s.Servers[0]
	s.run(0, s.firstSetup(three+python), "make root@a the bot's home", "the bot runs on a")
	must(t, s.hook(http.MethodPost, portOf(home), "before", hookTimeout))

	s.shutDown(home)
	must(t, s.hook(http.MethodPost, portOf(s.comesTo("b", "c")), "away", hookTimeout))
	s.run(0, "botnode status", "away from its home node a", "its port 8080")

	must(t, home.Boot())
	s.comesTo("a")
	want := []string{"imported", "before", "away"}
	for i := range 20 {
		vote := fmt.Sprint("back", i)
		must(t, s.hook(http.MethodPost, portOf(home), vote, hookTimeout))
		want = append(want, vote)
	}
	if got := strings.Fields(s.on(home, "cat /opt/bot/data/votes")); !slices.Equal(got, want) {
		t.Errorf("the home has the votes %s, want %s", got, want)
	}

	s.run(0, "botnode config set placement=prefer:c")
	s.comesTo("c")
	out := s.run(0, "botnode setup --yes; botnode status --check; botnode doctor", "the bot's home is root@c")
	if strings.Contains(out, "differ") || strings.Contains(out, "placement") {
		t.Error("something complains of the new home")
	}
	s.run(0, "botnode config set worker_parts=2", "all parts run on the bot's home, c")
}

// startRedis gives a server a Redis in which the bot has counted to n.
func (s *site) startRedis(m *sshlab.Machine, n int) {
	const unit = "[Service]\nType=notify\nExecStart=" + redisServer +
		" --supervised systemd --dir /srv --bind 127.0.0.1"
	s.on(m, fmt.Sprintf("echo '%s' >/etc/systemd/system/redis.service; systemctl daemon-reload; "+
		"systemctl start redis; redis-cli set calls %d", unit, n))
}

// withRedisOnB puts the bot's old folder and its Redis on b.
func (s *site) withRedisOnB() *site {
	s.run(0, "scp -qr $PWD guest@b:bot; ssh guest@b 'echo REDIS_URL=redis://localhost >>bot/.env'")
	s.counted = 41
	s.startRedis(s.Servers[1], s.counted)
	return s
}

func TestABotStartsBesideItsRedis(t *testing.T) {
	s := newVoteSite(t, redisServer).withRedisOnB()
	a, b, c := s.Servers[0], s.Servers[1], s.Servers[2]
	const slowOnB = `--install '[ $(uname -n) != b ] || sleep 5' `
	out := s.run(0, s.firstSetup(slowOnB+"--from guest@b:bot "+three+python), "make admin@b the bot's home",
		"unix socket in REDIS_URL", "botnode env set", "run one on each host",
		"keep it on admin@b", "name only admin@b")
	if strings.Contains(out, "redis://") {
		t.Error("the plan shows a value")
	}
	s.counts()
	s.on(a, "! ls /opt/bot/started.log")
	s.on(c, "! ls /opt/bot/started.log")

	// The choice to run one on each host.
	s.startRedis(a, s.counted)
	s.startRedis(c, s.counted)
	s.on(b, "systemctl stop botnode")
	s.comesTo("a", "c")
	s.counts()
	s.counted-- // the home's Redis has missed that

	// The choice to keep it on the home.
	s.on(a, "systemctl stop redis")
	s.on(c, "systemctl stop redis")
	s.on(b, "systemctl start botnode")
	s.comesTo("b")
	s.counts()

	// The choice to let all hosts reach it.
	s.on(b, "redis-cli config set protected-mode no bind 0.0.0.0")
	s.run(0, "echo redis://"+b.Addr.String()+" | botnode env set REDIS_URL")
	s.on(b, "systemctl stop botnode")
	s.comesTo("a", "c")
	s.counts()
}

func TestABotWithRedisGrowsFromOneHost(t *testing.T) {
	s := newVoteSite(t, redisServer).withRedisOnB()
	s.run(0, `printf '\nHost old\nHostName b\n' >>~/.ssh/config`)
	if out := s.run(0, s.firstSetup("--from guest@old:bot admin@b"+python)); strings.Contains(out, "REDIS_URL") {
		t.Error("the plan warns, although the bot stays on its machine")
	}
	s.counts()
	s.run(0, "botnode setup --yes "+three, "unix socket in REDIS_URL", "the bot's home is admin@b", "the bot runs on b")
	s.counts()
	s.run(0, "botnode setup --yes root@c root@a --remove b", "move it to root@c", "the bot runs on c")
	s.on(s.Servers[0], "! ls /opt/bot/started.log")
}
