//go:build unix

package scenario

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// replyingBot is a worker that answers each command with "done".
func replyingBot(p *testworker.Process) { serveReplies(p, false) }

// serveReplies is replyingBot. With crashes, a failed request ends the process, as an unhandled rejection does.
func serveReplies(p *testworker.Process, crashes bool) {
	p.Serve(discord.IntentGuilds, func(e *testworker.Event) error {
		var in struct{ ID, Token string }
		if e.Type != discord.EventInteractionCreate || json.Unmarshal(e.Data, &in) != nil {
			return nil
		}
		reply := map[string]any{"type": deferral.Message, "data": map[string]any{"content": "done"}}
		err := p.Request(e, http.MethodPost, "/interactions/"+in.ID+"/"+in.Token+"/callback", reply)
		if err != nil && crashes {
			p.Exit(1)
		}
		return err
	})
}

// lossOfDiscord takes Discord away from a node.
type lossOfDiscord func(c *cluster, id string) (heal func())

func blockedBy(how sim.Fault) lossOfDiscord {
	return func(c *cluster, id string) func() { return c.Block(c.Nodes[id], how) }
}

func blackHole(c *cluster, id string) (heal func()) {
	return c.System.Break(memnet.Fault{
		From: []int{c.Nodes[id].Machine}, To: []int{testcluster.Discord}, Link: memnet.Link{Cut: true},
	})
}

var (
	resets    = blockedBy(sim.Fault{})
	forbidden = blockedBy(sim.Fault{Status: http.StatusForbidden})
	apiBanned = blockedBy(sim.Fault{Status: http.StatusTooManyRequests, APIOnly: true})
)

// idleFor lets virtual time pass.
func (c *cluster) idleFor(d time.Duration) { c.Must(pause.For(c.T.Context(), d)) }

// useCommands has a user run n commands, two a second.
func (c *cluster) useCommands(n int) {
	c.T.Helper()
	for range n {
		_, err := c.Sim.Interact(sim.Interact{Guild: c.Sim.GuildIDs()[0], Name: "do"})
		c.Must(err)
		c.idleFor(time.Second / 2)
	}
}

func (c *cluster) answersCommands(n int) {
	c.T.Helper()
	before := len(c.Visible("done"))
	c.useCommands(n)
	wait.For(c.T, "each command has its answer", func() error {
		got := len(c.Visible("done")) - before
		return wait.That(got >= n, "%d of %d", got, n)
	})
}

// awaitWorkerAwayFrom calls meanwhile until another node serves, and returns that node.
func (c *cluster) awaitWorkerAwayFrom(id string, meanwhile func()) string {
	c.T.Helper()
	for begun := time.Now(); time.Since(begun) < 30*time.Second; meanwhile() {
		if node := c.Bot().Worker.Node; node != "" && node != id {
			c.T.Logf("FIGURE another node serves after %v", time.Since(begun).Round(time.Second))
			return node
		}
	}
	c.T.Fatalf("the bot hasn't left %s within 30 s", id)
	return ""
}

func TestBotLeavesANodeWithoutDiscord(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		lose                         lossOfDiscord
		isIdle, ownsNoShard, crashes bool
	}{
		"resets":                      {lose: resets},
		"403, and the bot crashes":    {lose: forbidden, crashes: true},
		"429 of the API alone":        {lose: apiBanned},
		"black hole without a shard":  {lose: blackHole, ownsNoShard: true},
		"black hole without any user": {lose: blackHole, isIdle: true},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := clusterWithWorker(t, func(p *testworker.Process) { serveReplies(p, tt.crashes) }, nil)
			first := c.Bot().Worker.Node
			if tt.ownsNoShard {
				c.Move(0, c.Other(first))
			}
			c.answersCommands(1)
			heal := tt.lose(c, first)
			c.awaitWorkerAwayFrom(first, func() {
				if !tt.isIdle {
					c.useCommands(1)
				}
				c.idleFor(time.Second / 2)
			})
			c.statusMatches(first, `(?s)\nproblems\n.*can't run on `+first+`: no way to Discord's API`)
			c.OK(first, "restart")
			c.answersCommands(3)
			if c.Bot().Worker.Node == first || c.OwnerOf(0) == first || c.Leader() == first {
				t.Errorf("%s still has a task:\n%s", first, c.OK(first, "status"))
			}
			c.Refused(first, 1, []string{"has lost Discord"}, "shard", "move", "0", "--to", first)

			heal()
			c.idleFor(time.Minute)
			if status := c.OK(first, "status"); strings.Contains(status, "no way to Discord") {
				t.Errorf("Discord is back, and the status says:\n%s", status)
			}
			c.Move(0, first)
			c.SameDigests()
		})
	}
}

func TestBotStaysIfNoNodeWouldDoBetter(t *testing.T) {
	t.Parallel()
	// outage begins first and ends last at the bot's node.
	outage := func(lose lossOfDiscord) func(*cluster, string) {
		return func(c *cluster, first string) {
			for _, id := range []string{first, c.Other(first), c.Other(first, c.Other(first))} {
				defer c.useCommands(6)
				defer lose(c, id)()
				c.useCommands(6)
			}
			c.idleFor(40 * time.Second)
		}
	}
	routeBan := func(bucket string) func(*cluster, string) {
		return func(c *cluster, _ string) {
			c.Inject(sim.Fault{Kind: "rest_429", Scope: "ban", Bucket: bucket, Count: 1000})
			c.useCommands(40)
		}
	}
	for name, fault := range map[string]func(c *cluster, first string){
		"all are refused":             outage(forbidden),
		"all are cut off":             outage(blackHole),
		"one route is banned":         routeBan("interactions.callback"),
		"the probe's route is banned": routeBan("gateway"),
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := clusterWithWorker(t, replyingBot, nil)
			first := c.Bot().Worker.Node
			fault(c, first)
			c.idleFor(20 * time.Second)
			if node, reports := c.Bot().Worker.Node, c.Logged("node_lacks_discord"); node != first || reports > 0 {
				t.Errorf("the bot was on %s, and is on %s after %d reports", first, node, reports)
			}
		})
	}
}

// The line fails for 20 s of each 80 s.
func TestBotDoesNotFollowAFlappingLine(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		var starts atomic.Int32
		c := clusterWithWorker(t, func(p *testworker.Process) {
			starts.Add(1)
			replyingBot(p)
		}, nil)
		home := c.Bot().Worker.Node
		c.OK(home, "config", "set", "placement=prefer:"+home, "failback=true")
		starts.Store(0)
		for range 4 {
			heal := resets(c, home)
			c.idleFor(20 * time.Second)
			heal()
			c.idleFor(time.Minute)
		}
		if got := starts.Load(); got != 3 {
			t.Errorf("%d moves; want one away, one home, and one away", got)
		}
		c.statusMatches(home, "node "+home+" has lost Discord")
		c.idleFor(90 * time.Second)
		c.statusMatches(home, "is up on "+home)
	})
}

func TestHandlersLeaveANodeWithoutTheAPI(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		c.virtualMachines()
		c.Trio()
		first := c.OwnerOf(0)
		c.Block(c.Nodes[first], sim.Fault{Status: http.StatusForbidden, APIOnly: true})
		c.Say(0, "!ping")
		c.idleFor(15 * time.Second)
		if c.OwnerOf(0) == first {
			t.Fatalf("the shard is still on %s", first)
		}
		c.Answers(1)
		c.OneSessionEach()
	})
}

// The bot makes invalid requests wherever it runs, and Cloudflare bans one machine after the other.
func TestBanIsNotCarriedToAllMachines(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithWorker(t, replyingBot, nil)
		c.Inject(sim.Fault{Kind: "rest_429", Bucket: "interactions.callback", Count: 1000})
		first := c.Bot().Worker.Node
		apiBanned(c, first)
		second := c.awaitWorkerAwayFrom(first, func() { c.useCommands(1) })
		c.useCommands(10)
		apiBanned(c, second)
		c.idleFor(time.Minute)
		c.statusMatches(first, `(?s)is up on `+second+`.*own invalid requests`)
	})
}

func TestCloudflareRefusesALeaderThatRunsNoBot(t *testing.T) {
	t.Parallel()
	slowStart := func(p *testworker.Process) {
		p.Sleep(8 * time.Second)
		replyingBot(p)
	}
	refusedLeader := func(t *testing.T) (c *cluster, leader string) {
		c = clusterWithWorker(t, slowStart, nil)
		node := c.Bot().Worker.Node
		leader = c.Other(node)
		c.Move(0, node)
		forbidden(c, leader)
		c.Lead(leader)
		return c, leader
	}
	simtest.Sub(t, "commands survive a restart", func(t *testing.T) {
		c, leader := refusedLeader(t)
		_, err := c.Client(leader).Worker().Restart(t.Context())
		c.Must(err)
		c.answersCommands(10)
		wait.Until(t, "another node leads", func() bool { return c.Leader() != leader })
	})
	simtest.Sub(t, "a new session follows op 9", func(t *testing.T) {
		c, _ := refusedLeader(t)
		before := len(c.Sim.Ledger().Identifies())
		c.Inject(sim.Fault{Kind: "invalid"})
		wait.Within(t, "the shard identifies", 6*time.Second, func() error {
			return wait.That(len(c.Sim.Ledger().Identifies()) > before, "not yet")
		})
		c.WaitServed()
		c.answersCommands(1)
	})
}
