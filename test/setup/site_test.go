//go:build linux

package setup

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	// greeting stands for a secret of the bot's.
	greeting = "kept-to-ourselves"
	// runTimeout is how long one command may take on a loaded machine.
	runTimeout = 10 * time.Minute
)

// build returns the path of botnode, which it builds at its first call.
var build func() (string, error)

func TestMain(m *testing.M) {
	os.Exit(testproc.Main(m, "setup", func(dir string) {
		build = sync.OnceValues(func() (string, error) {
			return sshlab.BuildBotnode(context.Background(), "../..", dir)
		})
	}))
}

// site is a laptop with a bot's folder, and servers that have nothing yet.
type site struct {
	*sshlab.Lab
	t       *testing.T
	dir     string // the bot's folder
	discord *sim.Server
	counted int      // what the bot has answered last
	env     []string // of the laptop's commands
}

// newToken returns the token of a new bot. Each site has its own, since the laptops see each other's processes.
func newToken() string { return fmt.Sprintf("M%023d.Secret.%027d", time.Now().UnixNano(), 7) }

func newSite(t *testing.T, servers int) *site { return newSiteOfBot(t, servers, newToken()) }

func newSiteOfBot(t *testing.T, servers int, token string) *site {
	return newSiteWith(t, sshlab.Options{Servers: servers}, token)
}

func newSiteWith(t *testing.T, o sshlab.Options, token string) *site {
	t.Parallel()
	o.NodeModules = os.Getenv("NODE_PATH")
	o.PM2 = pm2Modules()
	s := &site{Lab: sshlab.New(t, o), t: t, dir: t.TempDir()}
	binary, err := build()
	must(t, err)
	must(t, os.Link(binary, filepath.Join(s.Home, "bin", "botnode")))
	s.startDiscord(7400, sim.Options{Token: token})
	t.Cleanup(func() {
		for _, m := range s.Servers {
			if journal := m.Journal(); t.Failed() {
				t.Logf("the end of the journal of %s:\n%s", m.Name, journal[max(0, len(journal)-6000):])
			}
		}
	})
	return s
}

// startDiscord gives the site a simulated Discord, which accepts only the token in its options.
func (s *site) startDiscord(port uint16, o sim.Options) {
	ln, err := s.Laptop.Listen("tcp", netip.AddrPortFrom(s.Laptop.Addr, port).String())
	must(s.t, err)
	o.Listener = ln
	o.Latency = -1
	o.IsStub = deferral.IsStub // a command that waits for 2 s gets a stub before its answer
	s.discord = sim.New(o)
	must(s.t, s.discord.Start())
	s.t.Cleanup(s.discord.Close)
}

func longForm(t *testing.T) {
	if testing.Short() {
		t.Skip("long form")
	}
}

// withPythonBot fills the folder with a bot in discord.py, which has counted to 41.
func (s *site) withPythonBot() *site {
	testproc.DiscordPy(s.t)
	must(s.t, os.CopyFS(s.dir, os.DirFS("testdata/py")))
	s.write(".gitignore", ".env\ndata\n")
	s.write(".env", "DISCORD_TOKEN="+s.discord.Token()+"\r\nGREETING=\""+greeting+"\"\r\n")
	s.run(0, "mkdir data; "+fillDatabase("data/bot.db", 41))
	s.counted = 41
	return s
}

// withJavaScriptBot fills the folder with a bot in discord.js, which has never run.
func (s *site) withJavaScriptBot() *site {
	needsDiscordJS(s.t)
	must(s.t, os.CopyFS(s.dir, os.DirFS("testdata/js")))
	s.write(".gitignore", "config.json\n*.sqlite\n")
	s.write("package.json", `{"name": "bot", "engines": {"node": ">=18"}}`)
	s.write("config.json", fmt.Sprintf(`{"token": %q, "greeting": %q}`, s.discord.Token(), greeting))
	return s
}

func needsDiscordJS(t *testing.T) {
	if _, err := os.Stat(filepath.Join(os.Getenv("NODE_PATH"), "discord.js")); err != nil {
		t.Skip("NODE_PATH has no discord.js; `make test-clients` installs it in test/clients/discordjs/node_modules")
	}
}

// fillDatabase returns a command that makes the database of a bot that has counted to n.
func fillDatabase(file string, n int) string {
	return fmt.Sprintf(`/usr/bin/python3 -c 'import sqlite3; sqlite3.connect("%s").executescript(`+
		`"CREATE TABLE IF NOT EXISTS calls (event UNIQUE); INSERT INTO calls (rowid) VALUES (%d)")'`, file, n)
}

func (s *site) write(name, text string) {
	must(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
}

// firstSetup returns the command line of a first setup. All that it has for the lab's sake is Discord's address.
func (s *site) firstSetup(args string) string {
	return "botnode setup --yes --node-env BOTNODE_DISCORD_API=" + s.discord.APIURL() + " " + args
}

// begin starts a shell command in the bot's folder on the laptop.
func (s *site) begin(line string) *testproc.Proc {
	s.t.Helper()
	command, err := testproc.Start(s.Laptop.Command(testproc.Options{
		Path: "sh", Args: []string{"-ec", line}, Dir: s.dir, Env: s.env, Log: filepath.Join(s.t.TempDir(), "output"),
	}))
	must(s.t, err)
	s.t.Cleanup(command.Close)
	return command
}

// run runs a shell command in the bot's folder on the laptop. It asserts the exit code and texts of the output.
func (s *site) run(want int, line string, texts ...string) string {
	s.t.Helper()
	return s.ends(s.begin(line), want, texts...)
}

func (s *site) ends(command *testproc.Proc, want int, texts ...string) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), runTimeout)
	defer cancel()
	code, err := command.Wait(ctx)
	out := command.Log()
	s.t.Log(out)
	if code != want || err != nil {
		s.t.Fatalf("exit code %d, %v, want %d", code, err, want)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			s.t.Errorf("the output lacks %q", text)
		}
	}
	for _, secret := range []string{s.discord.Token(), greeting, s3Secret} {
		if strings.Contains(out, secret) {
			s.t.Errorf("the output has the secret %q", secret)
		}
	}
	return out
}

// on runs a script on a machine, and returns its output.
func (s *site) on(m *sshlab.Machine, script string) string {
	s.t.Helper()
	out, err := m.Shell(s.t.Context(), script)
	must(s.t, err)
	return strings.TrimSpace(out)
}

// counts asserts that the bot counts on from its last answer, and knows its secret.
func (s *site) counts() {
	s.t.Helper()
	s.run(0, "botnode wait --for ready --timeout 3m; botnode wait --for worker --timeout 3m")
	s.answers()
}

// answers is counts for a bot that is connected already, with botnode or without.
func (s *site) answers() {
	s.t.Helper()
	s.counted++
	said, err := s.discord.Say(sim.Say{Guild: s.discord.GuildIDs()[0], Content: "!count"})
	must(s.t, err)
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*wait.Patience)
	defer cancel()
	answer, err := said.Answer(ctx)
	must(s.t, err)
	if want := fmt.Sprint(greeting, " ", s.counted); answer.Content != want {
		s.t.Fatalf("the bot answers %q, want %q", answer.Content, want)
	}
}

// active returns the server that runs the bot.
func (s *site) active() *sshlab.Machine {
	s.t.Helper()
	out := s.run(0, "botnode worker status --json")
	_, rest, _ := strings.Cut(out, `"node": "`)
	return s.Servers[rest[0]-'a']
}

// hasNodes asserts that the cluster has exactly these nodes, and that all vote.
func (s *site) hasNodes(ids ...string) {
	s.t.Helper()
	s.run(0, fmt.Sprintf("botnode wait --for nodes=%d", len(ids)))
	out := s.run(0, "botnode node list --json 2>/dev/null | grep '\"id\"' | cut -d '\"' -f 4 | sort | xargs")
	if strings.TrimSpace(out) != strings.Join(ids, " ") {
		s.t.Fatalf("the nodes are %s, want %s", out, ids)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
