//go:build linux

package manual

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// commandLimit outlasts a command, which gives up after a minute.
const commandLimit = 2 * wait.Patience

// machine is a host with a home directory, which is its disk, and one node.
type machine struct {
	t       *testing.T
	host    *netlab.Host
	id      string
	home    string
	disk    string // what is lost with it: the home directory, or the node's where several share a host
	cluster string // addresses of the node
	http    string
	env     []string
	profile []string // what the operator has exported in his shells
	log     string
	node    *testproc.Proc // nil while the machine is down
	line    string         // that starts the node, and that the machine keeps
}

// machines are three hosts of operators and one of a simulated Discord.
type machines struct {
	t     *testing.T
	sim   *sim.Server
	all   []*machine
	pings int
}

// newMachines makes three machines with a node each, or one with three.
func newMachines(t *testing.T, shared bool) *machines {
	t.Helper()
	hosts := testcluster.InNamespaces(t, 3)
	net, programs := hosts.Net, filepath.Dir(testcluster.Self)
	// Discord has the last host, so that the others have the addresses of the pages.
	l, err := hosts.Listen(3)
	must(t, err)
	m := &machines{t: t, sim: sim.New(sim.Options{
		Listener: l, Guilds: 8, Shards: 4, MaxConcurrency: 4, GlobalLimit: -1, NoRouteLimits: true,
	})}
	must(t, m.sim.Start())
	t.Cleanup(m.sim.Close)
	dir := simtest.Dir(t)
	must(t, os.Symlink(testcluster.Self, filepath.Join(dir, "mybot")))
	for i, id := range []string{"joe", "mike", "robert"} {
		a := &machine{
			t: t, host: net.Host(i), id: id, home: filepath.Join(dir, id), log: filepath.Join(dir, id+".log"),
			cluster: fmt.Sprintf("%s:7101", net.Host(i).Addr), http: "127.0.0.1:7201",
			env: []string{
				"PATH=" + programs + ":" + dir + ":" + os.Getenv("PATH"), "BOTNODE_BUILTIN=ping",
				"BOTNODE_DISCORD_API=" + m.sim.APIURL(), "BOTNODE_ID=" + id,
			},
		}
		a.disk = a.home
		if shared {
			a.host, a.home, a.disk = net.Host(0), filepath.Join(dir, "home"), filepath.Join(dir, "home", id)
			a.cluster, a.http = fmt.Sprintf("127.0.0.1:710%d", i+1), fmt.Sprintf("127.0.0.1:720%d", i+1)
		}
		must(t, os.MkdirAll(a.home, 0o700))
		m.all = append(m.all, a)
		t.Cleanup(a.end)
	}
	return m
}

// end ends a machine with the test.
func (m *machine) end() {
	m.kill()
	if b, err := os.ReadFile(m.log); err == nil && m.t.Failed() {
		m.t.Logf("%s:\n%s", m.id, b[max(0, len(b)-6000):])
	}
}

// run runs a line in a shell, and returns what it has said and whether it went well.
func (m *machine) run(line string) (string, bool) {
	m.t.Helper()
	out, code, ended := m.shell(line, commandLimit)
	if !ended {
		m.t.Fatalf("%s: it doesn't end: %s", line, out)
	}
	return out, code == 0
}

// shell runs a line for so long at the most.
func (m *machine) shell(line string, limit time.Duration) (said string, code int, ended bool) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), limit)
	defer cancel()
	out := filepath.Join(m.t.TempDir(), "out")
	script := strings.Join(append(slices.Clone(m.profile), line), "\n")
	p, err := testproc.Start(testproc.Options{Path: "/bin/sh", Args: []string{"-c", script}, Env: m.env, Dir: m.home, Enter: m.host.Enter, Log: out})
	must(m.t, err)
	defer p.Close()
	code, err = p.Wait(ctx)
	return strings.TrimSpace(p.Log()), code, err == nil
}

// must runs a line that has to go well.
func (m *machine) must(line string) string {
	m.t.Helper()
	out, ok := m.run(line)
	if !ok {
		m.t.Fatalf("%s: %s", line, out)
	}
	return out
}

// start runs the line that the machine keeps.
func (m *machine) start() {
	m.t.Helper()
	p, err := testproc.Start(testproc.Options{
		Path: "/bin/sh", Args: []string{"-c", "exec " + m.line}, Env: m.env, Dir: m.home, Enter: m.host.Enter, Log: m.log,
	})
	must(m.t, err)
	m.node = p
}

// supervise starts the node again if it has ended with a code that a restart may cure.
func (m *machine) supervise() {
	m.t.Helper()
	if m.node == nil || m.node.Alive() {
		return
	}
	if code, _ := m.node.Wait(m.t.Context()); code == 2 {
		m.t.Fatalf("%s: ended for good: %s", m.line, m.node.Log())
	}
	m.start()
}

func (m *machine) kill() {
	if m.node != nil {
		m.node.Close()
		m.node = nil
	}
}

// stop stops the node as a supervisor does.
func (m *machine) stop() {
	m.t.Helper()
	must(m.t, m.node.Signal(syscall.SIGTERM))
	ctx, cancel := context.WithTimeout(m.t.Context(), wait.Patience)
	defer cancel()
	if code, err := m.node.Wait(ctx); err != nil || code != 0 {
		m.t.Errorf("after SIGTERM: exit code %d, %v", code, err)
	}
	m.node = nil
}

// loseDisk empties the machine.
func (m *machine) loseDisk() {
	m.t.Helper()
	m.kill()
	must(m.t, os.RemoveAll(m.disk))
	must(m.t, os.Mkdir(m.disk, 0o700))
}

// copyFile takes a file from one machine to another.
func (m *machine) copyFile(name string, to *machine) {
	m.t.Helper()
	b, err := os.ReadFile(filepath.Join(m.home, name))
	must(m.t, err)
	to.write(name, string(b))
}

// write writes a file into the home directory.
func (m *machine) write(name, text string) {
	m.t.Helper()
	must(m.t, os.WriteFile(filepath.Join(m.home, name), []byte(text), 0o600))
}

// status is what the node says of its cluster to the holder of a token.
func (m *machine) status(token string) (api.Status, error) {
	t := &http.Transport{DialContext: m.host.DialContext, DisableKeepAlives: true}
	c := &api.Client{BaseURL: "http://" + m.http, Token: token}
	c.HTTP = &http.Client{Transport: t, Timeout: wait.Patience}
	return c.Status(m.t.Context(), true)
}

// awaitAPI waits until the node of a cluster without admin tokens answers.
func (m *machine) awaitAPI() {
	m.t.Helper()
	wait.For(m.t, m.id+" answers", func() error {
		_, err := m.status("")
		return err
	})
}

// say says something that the bot answers, in any guild.
func (m *machines) say() *sim.Said {
	m.t.Helper()
	m.pings++
	guilds := m.sim.GuildIDs()
	said, err := m.sim.Say(sim.Say{Guild: guilds[m.pings%len(guilds)], Content: fmt.Sprintf("!ping %d.", m.pings)})
	must(m.t, err)
	return said
}

// ping says something, and waits for the answer.
func (m *machines) ping() {
	m.t.Helper()
	said := m.say()
	ctx, cancel := context.WithTimeout(m.t.Context(), wait.Patience)
	defer cancel()
	if _, err := said.Answer(ctx); err != nil {
		m.t.Fatalf("message %d has no answer: %v", m.pings, err)
	}
}

// answeredOnce waits until all that was ever said has an answer, and no second one.
func (m *machines) answeredOnce() {
	m.t.Helper()
	wait.For(m.t, "every message has an answer", func() error {
		answers := map[string]int{}
		for _, p := range m.sim.Ledger().Posted() {
			if !p.Deduped {
				answers[p.Content]++
			}
		}
		for i := 1; i <= m.pings; i++ {
			if n := answers[fmt.Sprintf("pong %d.", i)]; n > 1 {
				m.t.Fatalf("message %d has %d answers", i, n)
			} else if n == 0 {
				return fmt.Errorf("message %d of %d has none", i, m.pings)
			}
		}
		return nil
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
