//go:build unix

package scenario

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// thinkingBot is a worker that defers each command, and answers it ten seconds later.
type thinkingBot struct {
	asksForKeys bool
	// isDetached means that its listener doesn't await the work.
	isDetached bool

	calls    atomic.Int32
	deferred chan *testworker.Process // gets the process that has deferred a command
}

func (b *thinkingBot) script(p *testworker.Process) {
	p.Serve(discord.IntentGuilds, func(e *testworker.Event) error {
		if e.Type != discord.EventInteractionCreate {
			return nil
		}
		b.calls.Add(1)
		if b.asksForKeys {
			e.AskForKey()
		}
		if !b.isDetached {
			return b.answer(p, e)
		}
		p.Go(func() { _ = b.answer(p, e) }) // the test sees what the user gets
		return nil
	})
}

func (b *thinkingBot) answer(p *testworker.Process, e *testworker.Event) error {
	var in struct {
		ID, Token   string
		Application string `json:"application_id"`
	}
	if err := json.Unmarshal(e.Data, &in); err != nil {
		return err
	}
	callback := "/interactions/" + in.ID + "/" + in.Token + "/callback"
	if err := p.Request(e, http.MethodPost, callback, map[string]any{"type": deferral.Deferred}); err != nil {
		return err
	}
	select {
	case b.deferred <- p:
	default:
	}
	p.Sleep(10 * time.Second)
	original := "/webhooks/" + in.Application + "/" + in.Token + "/messages/@original"
	return p.Request(e, http.MethodPatch, original, map[string]any{"content": "done"})
}

// clusterWithWorker returns three nodes. One runs the worker, and the others offer to.
func clusterWithWorker(t *testing.T, script testworker.Script, flags []string) *cluster {
	t.Helper()
	return clusterWithFlags(t, script, func(string) []string { return flags })
}

// clusterWithFlags is clusterWithWorker for nodes whose flags differ.
func clusterWithFlags(t *testing.T, script testworker.Script, flagsOf func(id string) []string) *cluster {
	t.Helper()
	system := testcluster.NewVirtual(t)
	system.Worker = script
	c := &cluster{testcluster.New(t, system, testcluster.FewGuilds(1))}
	c.Config = c.File("botnode.yaml", fmt.Sprintf("bots: {default: {discord_api: %q}}", c.Sim.APIURL()))
	for _, id := range []string{"joe", "mike", "robert"} {
		n := c.New(id, slices.Concat(flagsOf(id), []string{"--", "true"})...)
		n.Home = t.TempDir() // the files in the test's own folder would count as the bot's
		c.Launch(n)
		c.WaitServing(id)
	}
	c.Join("mike", "joe")
	c.Join("robert", "joe")
	c.WaitReady()
	c.OK("joe", "wait", "--for", "worker")
	c.waitForSupervisors("joe", "mike", "robert")
	return c
}

// waitForSupervisors waits until each of the nodes runs the worker or offers to. A node's supervisor connects up to
// half a second after the node is ready. Until then the node can't take over, and its flags aren't in the status.
func (c *cluster) waitForSupervisors(ids ...string) {
	c.T.Helper()
	wait.For(c.T, fmt.Sprintf("the supervisors of %v are connected", ids), func() error {
		worker := c.Bot().Worker
		if worker == nil {
			return wait.ErrNotYet
		}
		for _, id := range ids {
			if !slices.ContainsFunc(worker.Copies, func(one api.WorkerCopy) bool { return one.Node == id }) {
				return fmt.Errorf("%s has none of the copies %+v", id, worker.Copies)
			}
		}
		return nil
	})
}

func TestInterruptedCommand(t *testing.T) {
	t.Parallel()
	crash := []string{"--worker-reruns", "crash"}
	never := []string{"--worker-reruns", "never"}
	for name, tt := range map[string]struct {
		flags                   []string
		asksForKeys, isDetached bool
		losesNode               bool
		isSudden                bool // the end comes before the node has reported anything about the command
		runsAgain               bool
	}{
		"default, killed process":              {},
		"default, lost node":                   {losesNode: true},
		"default, node lost before any report": {losesNode: true, isSudden: true},
		"not awaited, killed process":          {isDetached: true},
		"not awaited, lost node":               {isDetached: true, losesNode: true},
		"with keys, killed process":            {asksForKeys: true, runsAgain: true},
		"with keys, lost node":                 {asksForKeys: true, losesNode: true, runsAgain: true},
		"with keys and never, killed process":  {flags: never, asksForKeys: true},
		"crash, lost node":                     {flags: crash, losesNode: true, runsAgain: true},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			bot := &thinkingBot{asksForKeys: tt.asksForKeys, isDetached: tt.isDetached}
			bot.deferred = make(chan *testworker.Process, 1)
			c := clusterWithWorker(t, bot.script, tt.flags)
			node := c.Bot().Worker.Node
			_, err := c.Sim.Interact(sim.Interact{Guild: c.Sim.GuildIDs()[0], Name: "think"})
			c.Must(err)
			var process *testworker.Process
			select {
			case process = <-bot.deferred:
			case <-time.After(deferral.AnswerWindow):
				t.Fatal("the worker hasn't deferred the command")
			}
			if !tt.isSudden {
				time.Sleep(2 * time.Second) // on the virtual clock
			}
			if tt.losesNode {
				c.Kill9(node)
			} else {
				process.Kill()
			}
			time.Sleep(20 * time.Second) // on the virtual clock; a second run would have answered by now

			type outcome struct {
				calls       int32
				shown       string
				interrupted uint64
			}
			want := outcome{calls: 1, shown: deferral.Interrupted.DefaultText(), interrupted: 1}
			if tt.runsAgain {
				want = outcome{calls: 2, shown: "done"}
			}
			if tt.isDetached { // its event was finished
				want.interrupted = 0
			}
			got := outcome{calls: bot.calls.Load(), interrupted: c.Bot().Worker.Interrupted}
			for _, p := range c.Sim.Ledger().Posted() {
				got.shown += p.Content
			}
			if got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}
