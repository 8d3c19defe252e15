//go:build workers && linux

package workers

import (
	"strconv"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/goal"
)

// A cluster with the default is measured beside one with reruns. The worker's node reads all shards in one case, and
// none in the other, where each batch needs a further commit.
func TestCostOfRunningOnce(t *testing.T) {
	skipMeasurementIfShort(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		once := newCluster(newSite(t, 4), setup{command: command, oneHost: true})
		again := newCluster(newSite(t, 4), setup{command: command, oneHost: true, flags: []string{withReruns}})
		for _, c := range []*cluster{once, again} {
			c.OK("joe", "config", "set", "event_delay=off")
			c.serving()
		}
		onceLoad := once.numbered(20, "echo")
		<-time.After(25 * time.Millisecond) // half the time between two messages, so that the clusters take turns
		againLoad := again.numbered(20, "echo")
		for _, readsShards := range []bool{true, false} {
			once.placeShards(readsShards)
			again.placeShards(readsShards)
			againLoad.served(10 * time.Second)
			first := len(againLoad.read())
			onceBefore, againBefore := once.cpuOfAll(), again.cpuOfAll()
			againLoad.served(20 * time.Second)
			cpu := float64(once.cpuOfAll()-onceBefore) / float64(again.cpuOfAll()-againBefore)
			last := len(againLoad.read())
			onceLoad.served(time.Second)
			slow := latencyOf(onceLoad.read()[first:last], once.calls).answer
			fast := latencyOf(againLoad.read()[first:last], again.calls).answer
			what := "an answer, shards on another node"
			if readsShards {
				what = "an answer, shards on the bot's node"
			}
			t.Logf("FIGURE %s: CPU of nodes and bot %.2f times as much", what, cpu)
			goal.AddsAtMost(t, what+"; control: reruns", 3*time.Millisecond, slow, fast)
		}
		onceLoad.finish()
		againLoad.finish()
	})
}

// placeShards moves all shards to the worker's node, or to one other node. That other node leads in either case, so
// that a commit takes the worker's node longest, and as long in both clusters.
func (c *cluster) placeShards(atWorker bool) {
	w, err := c.worker()
	c.Must(err)
	node := w.Node
	c.Lead(c.Other(node))
	if !atWorker {
		node = c.Other(node)
	}
	for shard := range shards {
		c.OK("joe", "shard", "move", strconv.Itoa(shard), "--to", node)
	}
}

func (c *cluster) cpuOfAll() time.Duration {
	sum := cpuTime(c.active().pid)
	for _, id := range nodes {
		sum += cpuTime(c.Nodes[id].Proc.PID())
	}
	return sum
}
