//go:build workers && linux

package workers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// timeCount returns how long a call across all shards takes, from the user's message to the answer.
func (b *spreadBot) timeCount() time.Duration {
	b.T.Helper()
	began := time.Now()
	b.countsAllGuilds()
	return time.Since(began).Round(time.Millisecond)
}

func TestCallsAcrossShardsSurviveABrokenRoute(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: package node tests the way through the leader")
	}
	t.Parallel()
	b := newSpreadBot(t, []string{"node", "shards.js"}, "manager", 3, 3)
	manager := b.awaitBalance().Node
	leader := b.Other(manager)
	other := b.Other(manager, leader)
	b.Lead(leader)
	starts := b.countLines("worker started")
	ends := []int{b.Nodes[manager].Machine, b.Nodes[other].Machine}
	var whole, first, later []time.Duration
	for _, cut := range []struct {
		name     string
		from, to []int
	}{{"both ways", ends, ends}, {"from the manager", ends[:1], ends[1:]}, {"to the manager", ends[1:], ends[:1]}} {
		t.Log("cut", cut.name)
		whole = append(whole, b.timeCount())
		mend := b.System.Break(netlab.Fault{From: cut.from, To: cut.to, Link: netlab.Link{Cut: true}})
		first = append(first, b.timeCount())
		for range 10 {
			later = append(later, b.timeCount())
		}
		route := fmt.Sprintf("between nodes %s and %s", min(manager, other), max(manager, other))
		for _, id := range nodes {
			wait.Until(t, id+" names the route", func() bool {
				return strings.Contains(b.Problem(id, "route_broken").Message, route)
			})
		}
		if logs := b.CLI(other, "logs"); !strings.Contains(logs.Stdout, manager+" [") || logs.Stderr != "" {
			t.Errorf("the logs lack lines of %s:\n%s%s", manager, logs.Stdout, logs.Stderr)
		}
		exec := b.begin(other, "exec", "--", "sh", "-c", "echo $PWD")
		b.Wants("exec", b.exitCode(exec), 0, exec.Log(), b.Nodes[manager].Home)
		mend()
		wait.For(t, "the cluster is well", b.well)
	}
	if more := b.countLines("worker started") - starts; more != 0 {
		t.Errorf("%d processes were started", more)
	}
	goal.AtMost(t, "the first call; control: a whole route", 3*time.Second, first, whole)
	goal.AtMost(t, "a later call; control: a whole route", 500*time.Millisecond, later, whole)
}
