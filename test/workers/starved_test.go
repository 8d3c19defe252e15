//go:build workers && linux

package workers

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// starve keeps stopping the nodes' processes for up to three seconds, as on machines whose processors others have
// taken. Nodes with the same seed stall together.
func (c *cluster) starve(length time.Duration, seeds [3]uint64) {
	end := time.Now().Add(length)
	var all sync.WaitGroup
	for i, id := range nodes {
		pid := c.Nodes[id].Proc.PID()
		random := rand.New(rand.NewPCG(seeds[i], 0))
		signalFor := func(signal syscall.Signal, least, most time.Duration) {
			_ = syscall.Kill(pid, signal) // a node that has ended fails the test later
			<-time.After(least + time.Duration(random.Int64N(int64(most-least))))
		}
		all.Go(func() {
			signalFor(syscall.SIGSTOP, 2*time.Second, 3*time.Second) // before a first stall, a move is right
			for time.Now().Before(end) {
				signalFor(syscall.SIGCONT, 500*time.Millisecond, 5*time.Second)
				signalFor(syscall.SIGSTOP, 500*time.Millisecond, 3*time.Second)
			}
			_ = syscall.Kill(pid, syscall.SIGCONT)
		})
	}
	all.Wait()
}

func TestStarvedNodesKeepTheirBot(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: packages shard and shard/protocol test the rule")
	}
	t.Parallel()
	for _, seeds := range [][3]uint64{{1, 1, 1}, {10, 11, 12}, {20, 21, 22}, {30, 31, 32}} {
		t.Run(fmt.Sprint(seeds), func(t *testing.T) {
			t.Parallel()
			// The nodes' stalls can add up to a pause that is an absence.
			c := newCluster(newSite(t, 4), setup{command: discordJS.command(t), flags: replayingAll()})
			c.serving()
			l := c.numbered(5, "echo")
			l.served(0)
			c.starve(time.Minute, seeds)
			l.stop()
			c.awaitWorker("all events are finished", func(w api.Worker) bool { return w.Unfinished == 0 })
			starts := c.countLines("worker started")
			t.Logf("FIGURE %d starts, %d pauses, %d interrupted", starts, c.countLines("worker paused"), c.interrupted())
			if starts != 1 {
				t.Fatalf("the bot was started %d times", starts)
			}
			wait.For(t, "each message has one answer", func() error { return shown(l.read(), 1) })
		})
	}
}

func (c *cluster) countLines(text string) (n int) {
	for _, node := range c.Nodes {
		n += strings.Count(node.Proc.Log(), text)
	}
	return n
}

func TestBotOutlastsAStallOfItsMachine(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: test/scenario holds a machine's packets instead")
	}
	t.Parallel()
	c := newCluster(newSite(t, 4), setup{command: discordJS.command(t)})
	c.serving()
	l := c.numbered(5, "echo")
	for range 2 {
		l.served(6 * time.Second) // by then the shards have followed the worker, and the first time the leadership too
		w, err := c.worker()
		c.Must(err)
		node := c.Nodes[w.Node].Proc.PID()
		machine := append(descendants(node), node)
		for _, pid := range machine {
			c.Must(syscall.Kill(pid, syscall.SIGSTOP))
		}
		<-time.After(2 * time.Second)
		for _, pid := range machine {
			c.Must(syscall.Kill(pid, syscall.SIGCONT))
		}
	}
	l.served(0)
	l.stop()
	wait.For(t, "each message has one answer", func() error { return shown(l.read(), 1) })
	if starts := c.countLines("worker started"); starts != 1 {
		t.Errorf("the bot was started %d times", starts)
	}
	if listed := c.OK("joe", "errors"); strings.Contains(listed, "crash") {
		t.Errorf("the errors are:\n%s", listed)
	}
}
