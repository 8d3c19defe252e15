//go:build workers && linux

package workers

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

const (
	// shards is the number of the bot's shards at Discord. Each node has one, so every node's death hits one.
	shards = 3
	// discordHost comes after the hosts of the nodes. Bots that are connected directly run there too.
	discordHost = 3
	// patience bounds each wait. It is long enough for a machine that is busy.
	patience = 90 * time.Second
)

// site is a network with a simulated Discord, and a folder with the bots.
type site struct {
	t   *testing.T
	dir string
	net *netlab.Lab
	sim *sim.Server
	// channels are the text channels that are there from the beginning.
	channels []sim.ID
	// speed multiplies the rates of the loads that are started.
	speed int
}

// newSite starts Discord with nine guilds, which have that many text channels each.
func newSite(t *testing.T, channels int) *site {
	t.Helper()
	lab, err := netlab.New(discordHost+1, 1)
	if errors.Is(err, netlab.ErrUnavailable) {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(lab.Close)

	s := &site{t: t, net: lab, speed: 1}
	s.dir, err = os.MkdirTemp(cmp.Or(os.Getenv("BOTNODE_LOGS"), t.TempDir()), strings.ReplaceAll(t.Name(), "/", "-"))
	must(t, err)
	must(t, os.CopyFS(s.dir, os.DirFS("testdata")))

	host := lab.Host(discordHost)
	listener, err := host.Listen("tcp", host.Addr.String()+":8080")
	must(t, err)
	s.sim = sim.New(sim.Options{
		Listener: listener, Guilds: 9, Channels: channels, Shards: shards, MaxConcurrency: shards, OneToken: true,
		AllRights: true, IdentifyWindow: time.Nanosecond, ReplayBuffer: -1, GlobalLimit: -1, NoRouteLimits: true,
	})
	must(t, s.sim.Start())
	t.Cleanup(s.sim.Close)
	s.channels = s.listChannels()
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

// spawn starts a process on a host. Its output goes to NAME.log, whose end is shown if the test fails.
func (s *site) spawn(name string, host int, o testproc.Options) *testproc.Proc {
	s.t.Helper()
	o.Dir, o.Log, o.Enter = cmp.Or(o.Dir, s.dir), s.path(name+".log"), s.net.Host(host).Enter
	o.Env = append(o.Env, "NODE_PATH="+os.Getenv("NODE_PATH"), "PYTHONPATH="+os.Getenv("PYTHONPATH"))
	p, err := testproc.Start(o)
	must(s.t, err)
	s.t.Cleanup(func() {
		if p.Kill() == nil && s.t.Failed() {
			lines := strings.Split(p.Log(), "\n")
			s.t.Logf("the end of %s.log:\n%s", name, strings.Join(lines[max(0, len(lines)-15):], "\n"))
		}
	})
	return p
}

// direct starts a bot that is connected to Discord itself, and waits until it is ready.
func (s *site) direct(name string, command []string, env ...string) (*testproc.Proc, *recording) {
	s.t.Helper()
	calls := &recording{path: s.path(name + ".calls")}
	env = append(env, "CALLS="+calls.path, "DISCORD_API="+s.sim.URL()+"/api", "DISCORD_TOKEN="+s.sim.Token())
	p := s.spawn(name, discordHost, testproc.Options{Path: command[0], Args: command[1:], Env: env})
	s.until(name+" is ready", func() error { return calls.has("ready", p.PID()) })
	return p, calls
}

// until waits for a condition to return nil.
func (s *site) until(what string, cond func() error) {
	s.t.Helper()
	testproc.Poll(s.t, what, patience, 100*time.Millisecond, cond)
}

// listChannels lists the text channels. Neighbours are in different guilds.
func (s *site) listChannels() (all []sim.ID) {
	guilds := s.sim.GuildIDs()
	for i := range s.sim.TextChannels(guilds[0]) {
		for _, g := range guilds {
			all = append(all, s.sim.TextChannels(g)[i])
		}
	}
	return all
}
