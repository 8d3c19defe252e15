//go:build workers && linux

package workers

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// shards is the number of the bot's shards at Discord. Each node has one, so every node's death hits one.
const shards = 3

// site is a network with a simulated Discord, and a folder with the bots.
type site struct {
	*testcluster.Cluster
	// channels are the text channels that are there from the beginning.
	channels []sim.ID
	// speed multiplies the rates of the loads that are started.
	speed int
	// hasRateLimits is set by useRateLimits.
	hasRateLimits bool
}

// newSite starts Discord with nine guilds, which have that many text channels each.
func newSite(t *testing.T, channels int) *site {
	t.Helper()
	return newSiteWith(t, discordOptions(channels))
}

// newHTTP2Site is newSite with a Discord that speaks HTTP/2 over TLS, and compresses its answers.
// Only nodes can connect to it: the bots of direct expect a gateway without TLS.
func newHTTP2Site(t *testing.T, channels int) *site {
	t.Helper()
	return newSiteWith(t, testcluster.OverHTTP2(discordOptions(channels)))
}

func discordOptions(channels int) sim.Options {
	return sim.Options{
		Guilds: 9, Channels: channels, Shards: shards, MaxConcurrency: shards, OneToken: true,
		AllRights: true, IdentifyWindow: time.Nanosecond, ReplayBuffer: -1, GlobalLimit: -1, NoRouteLimits: true,
		KeepShown: true, IsStub: deferral.IsStub, // a stub is deleted again, so it is no answer
	}
}

func newSiteWith(t *testing.T, o sim.Options) *site {
	t.Helper()
	machines := testcluster.InNamespaces(t, len(nodes))
	machines.OwnSessions = true
	machines.Dir = simtest.Dir(t)
	if isForFigures() {
		machines.Dir = t.TempDir() // the figures include the time of a disk
		// The kernel would write the build's files up to half a minute later, and stall the nodes' syncs meanwhile.
		syscall.Sync()
	}
	limited := usesRateLimits(t)
	if limited {
		o.GlobalLimit = globalLimit
		o.NoRouteLimits = false
	}
	s := &site{speed: 1, hasRateLimits: limited, Cluster: testcluster.New(t, machines, o)}
	s.Dir, s.channels = machines.Dir, s.listChannels()
	s.Env = []string{"NODE_PATH=" + os.Getenv("NODE_PATH"), "PYTHONPATH=" + os.Getenv("PYTHONPATH")}
	s.Must(os.CopyFS(s.Dir, os.DirFS("testdata")))
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.Dir, name) }

// spawn starts a process that is no node. Its output goes to NAME.log, whose end is shown if the test fails.
func (s *site) spawn(name string, machine int, o testproc.Options) testcluster.Process {
	s.T.Helper()
	o.Log, o.Env = s.path(name+".log"), slices.Concat(s.Env, o.Env)
	p, err := s.System.Start(machine, testbot.Bot{}, o)
	s.Must(err)
	s.T.Cleanup(func() {
		if p.Kill() == nil && s.T.Failed() {
			lines := strings.Split(p.Log(), "\n")
			s.T.Logf("the end of %s.log:\n%s", name, strings.Join(lines[max(0, len(lines)-15):], "\n"))
		}
	})
	return p
}

// direct starts a bot that is connected to Discord itself, and waits until it is ready.
func (s *site) direct(name string, command []string, env ...string) (testcluster.Process, *recording) {
	s.T.Helper()
	calls := &recording{path: s.path(name + ".calls")}
	env = append(env, s.directEnv(command, calls)...)
	p := s.spawn(name, testcluster.Discord, testproc.Options{Path: command[0], Args: command[1:], Env: env})
	wait.For(s.T, name+" is ready", func() error { return calls.has("ready", p.PID()) })
	return p, calls
}

// directEnv points a bot at Discord itself. Such a bot is the control of a comparison, which needs rate limits: a
// backlog uses them up, and only a worker has a backlog. bot.js and bot.py are exempt, since their load of 50 messages
// a second would take the whole global limit.
func (s *site) directEnv(command []string, calls *recording) []string {
	s.T.Helper()
	isExempt := slices.Contains(command, discordJS.file) || slices.Contains(command, discordPy.file)
	if !s.hasRateLimits && !isExempt {
		s.T.Fatal("a comparison needs Discord's rate limits: call useRateLimits before the test starts a site")
	}
	return []string{"CALLS=" + calls.path, "DISCORD_API=" + s.Sim.URL() + "/api", "DISCORD_TOKEN=" + s.Sim.Token()}
}

// listChannels lists the text channels. Neighbours are in different guilds.
func (s *site) listChannels() (all []sim.ID) {
	guilds := s.Sim.GuildIDs()
	for i := range s.Sim.TextChannels(guilds[0]) {
		for _, g := range guilds {
			all = append(all, s.Sim.TextChannels(g)[i])
		}
	}
	return all
}
