//go:build unix

package scenario

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	loadChannels = 40
	// loadOffered is what is offered a second: twice what the channels take.
	loadOffered = 80
	// loadPatience is how long a message may wait, in seconds.
	loadPatience = 10
	// loadWindow and loadLimit are the channels' limit.
	loadWindow, loadLimit = 5, 5
)

// loadSeconds is how long messages are offered.
func loadSeconds() int {
	if testing.Short() {
		return 10
	}
	return 60
}

// limited starts three nodes of loadBot in front of a Discord that limits, and
// returns the channels that messages go to.
func limited(t *testing.T) (*cluster, []sim.ID) {
	o := testcluster.Options(3)
	o.GlobalLimit, o.NoRouteLimits, o.Guilds, o.Channels = 50, false, 4, loadChannels/4
	c := newCluster(t, o)
	c.Program.Bot, c.Env = loadBot, []string{"LOADBOT_LOAD=" + filepath.Join(c.Dir, "load")}
	c.keepGlobalLimit()
	for _, id := range []string{"joe", "mike", "robert"} {
		c.New(id).Env = []string{"LOADBOT_ID=" + id}
		c.Restart(id)
	}
	c.Join("mike", "joe")
	c.Join("robert", "joe")
	c.WaitReady()
	var channels []sim.ID
	for _, g := range c.Sim.GuildIDs() {
		channels = append(channels, c.Sim.TextChannels(g)...)
	}
	if len(channels) != loadChannels {
		t.Fatalf("%d channels", len(channels))
	}
	return c, channels
}

// offer has every node send, and calls midway when half of the time is over. It
// returns what the living wrote down.
func (c *cluster) offer(channels []sim.ID, midway func()) map[string]outcome {
	c.T.Helper()
	path := filepath.Join(c.Dir, "load")
	c.Must(writeJSON(path,
		load{Channels: channels, Rate: loadOffered / 3, Seconds: loadSeconds(), Patience: loadPatience}))
	time.Sleep(time.Duration(loadSeconds()) * time.Second / 2)
	midway()
	out := map[string]outcome{}
	wait.Within(c.T, "the nodes' outcomes", time.Duration(loadSeconds()+3*loadPatience)*time.Second, func() error {
		for _, id := range c.Alive() {
			var o outcome
			if err := readJSON(path+"."+id, &o); err != nil {
				return err
			}
			out[id] = o
		}
		return nil
	})
	return out
}

// judged is what the simulated Discord saw of a load.
type judged struct {
	requests, limited, global int
	posted                    map[string]bool // by content
	byChannel                 map[sim.ID]int  // within the time of the load
	allowed                   int
}

// judge reads the ledger.
func (c *cluster) judge(channels []sim.ID) judged {
	j := judged{posted: map[string]bool{}, byChannel: map[sim.ID]int{}}
	first := time.Time{}
	for _, r := range c.Sim.Ledger().Requests() {
		if r.Bucket != "messages.create" {
			continue
		}
		j.requests++
		if r.Status == 429 {
			j.limited++
			c.T.Logf("429 (%s) at %s, %v into the load", r.Scope, r.Path, r.At.Sub(first).Round(time.Millisecond))
			if r.Scope == "global" {
				j.global++
			}
		}
		if first.IsZero() {
			first = r.At
		}
	}
	end := first.Add(time.Duration(loadSeconds()) * time.Second)
	for _, p := range c.Sim.Ledger().Posted() {
		j.posted[p.Content] = true
		if p.At.Before(end) {
			j.byChannel[p.Channel]++
		}
	}
	j.allowed = len(channels) * loadLimit * loadSeconds() / loadWindow
	return j
}

// spread returns the least and the most that a channel got, and the sum.
func (j judged) spread(channels []sim.ID) (least, most, sum int) {
	least = j.byChannel[channels[0]]
	for _, ch := range channels {
		n := j.byChannel[ch]
		least, most, sum = min(least, n), max(most, n), sum+n
	}
	return least, most, sum
}

// kept counts the messages that a node said were sent and Discord doesn't have,
// and fails for each that ended in an error that is no limit's.
func (c *cluster) kept(out map[string]outcome, j judged) (sent, quiet, lost int) {
	perNode := map[string]int{}
	for content := range j.posted {
		if f := strings.Fields(content); len(f) == 3 && f[0] == "load" {
			perNode[f[1]]++
		}
	}
	for id, o := range out {
		if len(o.Errors) > 0 {
			c.T.Errorf("%s: %d messages failed: %v", id, len(o.Errors),
				slices.Compact(slices.Sorted(slices.Values(o.Errors))))
		}
		if o.Sent+o.Refused+o.Quiet+len(o.Errors) != o.Offered {
			c.T.Errorf("%s: %+v doesn't add up", id, o)
		}
		sent, quiet = sent+o.Sent, quiet+o.Quiet
		lost += max(o.Sent-perNode[id], 0)
	}
	return sent, quiet, lost
}

// TestClusterKeepsDiscordsLimits offers twice what Discord takes, from three
// nodes at once.
func TestClusterKeepsDiscordsLimits(t *testing.T) {
	run(t, func(t *testing.T) {
		c, channels := limited(t)
		out := c.offer(channels, func() {})
		j := c.judge(channels)
		sent, quiet, lost := c.kept(out, j)
		least, most, sum := j.spread(channels)
		t.Logf("FIGURE limiter of three nodes, %d channels of %d per %d s, 50 a second in all, %d a second offered "+
			"for %d s: %d requests, %d 429s (%.2f %%); "+
			"%d messages in that time, %.1f %% of the %d allowed; %d to %d a channel; %d sent in all, %d lost",
			loadChannels, loadLimit, loadWindow, loadOffered, loadSeconds(), j.requests, j.limited,
			100*float64(j.limited)/float64(j.requests),
			sum, 100*float64(sum)/float64(j.allowed), j.allowed, least, most, sent, lost)
		if 1000*j.limited > j.requests || lost+quiet > 0 {
			t.Errorf("%d 429s in %d requests, %d lost, %d not sent", j.limited, j.requests, lost, quiet)
		}
		if share := float64(sum) / float64(j.allowed); share < 0.95 {
			t.Errorf("%.1f %% of the allowed messages were sent", 100*share)
		}
		if most > least+2*loadLimit {
			t.Errorf("a channel got %d messages, another %d", least, most)
		}
	})
}

// TestLimiterOutlivesANode kills a node in the middle of such a load.
func TestLimiterOutlivesANode(t *testing.T) {
	run(t, func(t *testing.T) {
		c, channels := limited(t)
		out := c.offer(channels, func() { c.Kill9(c.Status().Leader.ID) })
		j := c.judge(channels)
		sent, quiet, lost := c.kept(out, j)
		least, most, sum := j.spread(channels)
		t.Logf("FIGURE limiter, kill -9 of the leader amid %d s of that load: %d requests, %d 429s (%d global); "+
			"%d messages in that time, %.1f %% of the %d allowed; %d to %d a channel; the living sent %d, %d not "+
			"sent without a leader, %d lost",
			loadSeconds(), j.requests, j.limited, j.global, sum, 100*float64(sum)/float64(j.allowed), j.allowed, least,
			most, sent, quiet, lost)
		if j.limited > loadChannels || lost > 0 {
			t.Errorf("%d 429s, more than one a channel, or %d lost", j.limited, lost)
		}
		if share := float64(sum) / float64(j.allowed); share < 0.7 {
			t.Errorf("%.1f %% of the allowed messages were sent", 100*share)
		}
	})
}
