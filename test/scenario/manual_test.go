//go:build unix

package scenario

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// manualMost is the longest silence of a shard that is moved by two commands.
const manualMost = 250 * time.Millisecond

// members starts three nodes with shards of their own and joins them.
func (c *cluster) members(ids [3]string, args ...string) {
	c.T.Helper()
	c.StartAll(ids[:], args...)
	c.Join(ids[1], ids[0])
	c.Join(ids[2], ids[0])
	c.WaitMembers()
}

// WaitMembers waits until every live node votes and is fresh, whatever shards
// there are.
func (c *cluster) WaitMembers() {
	c.T.Helper()
	wait.For(c.T, "the nodes are members", func() error {
		for _, id := range c.Alive() {
			st, err := c.StatusAt(id)
			if err != nil {
				return err
			}
			good := 0
			for _, n := range st.Nodes {
				if n.Alive && n.Voter && n.Fresh {
					good++
				}
			}
			if good != len(c.Alive()) || len(st.Bots) != 1 {
				return wait.That(false, "%s sees %d of %d", id, good, len(c.Alive()))
			}
		}
		return nil
	})
}

// TestShardMovesToAnotherCluster carries both shards of a bot, with their guilds,
// from one cluster to another under load, by the commands of docs/cluster.md.
func TestShardMovesToAnotherCluster(t *testing.T) {
	run(t, func(t *testing.T) {
		a := newCluster(t, testcluster.Options(2))
		a.members([3]string{"joe", "mike", "robert"}, "--shards", "manual", "--intents", "all")
		if out := a.OK("joe", "wait", "--for", "ready"); !strings.HasPrefix(out, "ready after") {
			t.Errorf("a cluster without shards that waits for an operator is not ready: %s", out)
		}
		if s := a.Summary(); s.Identifies > 0 || len(a.Sim.LiveSessions()) > 0 {
			t.Fatalf("--shards manual identifies by itself: %+v", s)
		}
		a.Refused("joe", 2, []string{"--of"}, "shard", "connect", "0")
		a.Refused("joe", 1, []string{"nobody"}, "shard", "connect", "0", "--of", "2", "--to", "nobody")
		a.OK("joe", "shard", "connect", "0", "--of", "2", "--to", "mike")
		a.OK("mike", "shard", "connect", "1", "--of", "2")
		if owner := a.OwnerOf(0); owner != "mike" {
			t.Errorf("shard 0 was to go to mike and is at %s", owner)
		}
		a.Refused("joe", 1, []string{"is connected"}, "shard", "connect", "1")
		b := a.Beside()
		b.members([3]string{"anna", "berta", "carla"}, "--shards", "manual", "--intents", "all")

		files := map[int]string{}
		r := a.Load(6*time.Second, func() {
			for shard := range 2 {
				n := strconv.Itoa(shard)
				files[shard] = filepath.Join(a.Dir, "shard"+n+".json")
				a.OK("robert", "shard", "disconnect", n, "--with-state", "--out", files[shard])
				b.OK("berta", "shard", "connect", n, "--resume", files[shard])
			}
		})
		for shard := range 2 {
			if s := a.Shard(shard); s.State != "manual" || s.Owner != "" {
				t.Errorf("shard %d is %s at %q in the cluster that gave it away", shard, s.State, s.Owner)
			}
			b.WaitShard(shard, "ready")
		}
		if st := a.Status(); st.Health != "ok" {
			t.Errorf("the cluster that gave its shards away is %s: %+v", st.Health, st.Problems)
		}
		a.Unharmed()
		a.HandledOnce()
		a.Emptied()
		b.Emptied()
		b.WaitRead()
		a.SameDigests()
		b.SameDigests()
		for _, id := range b.Alive() {
			for _, guild := range a.Sim.GuildIDs() {
				b.SameAsTruth(id, guild)
			}
		}
		a.report("both shards go to another cluster", manualMost, r)
		a.noSessionInLogs(files[0])
		b.noSessionInLogs(files[0])

		// What the first cluster still has is older than what the second one has.
		a.Refused("joe", 1, []string{"is for shard 0, not 1"}, "shard", "connect", "1", "--resume", files[0])
		back := filepath.Join(a.Dir, "back.json")
		r = a.Load(3*time.Second, func() {
			b.OK("anna", "shard", "disconnect", "0", "--with-state", "--out", back)
			a.OK("joe", "shard", "connect", "0", "--resume", back)
		})
		a.WaitShard(0, "ready")
		a.Unharmed()
		a.HandledOnce()
		b.Emptied()
		a.report("one comes back", manualMost, r)
		b.Refused("anna", 1, []string{"is connected"}, "shard", "connect", "1", "--resume", files[1])
		b.OK("anna", "shard", "disconnect", "1")
		b.Refused("anna", 1, []string{"all shards are disconnected", "shard connect"}, "takeover", "--to", "berta")
		b.Refused("anna", 1, []string{"ends at event"}, "shard", "connect", "1", "--resume", files[1])
		b.OK("anna", "shard", "connect", "1")
		a.Unharmed()
		a.HandledOnce()
	})
}

// noSessionInLogs asserts that no node has logged a session id.
func (c *cluster) noSessionInLogs(file string) {
	c.T.Helper()
	var info api.Resume
	f, err := os.Open(file)
	c.Must(err)
	defer func() { _ = f.Close() }()
	c.Must(json.NewDecoder(f).Decode(&info))
	if st, err := f.Stat(); err != nil || st.Mode().Perm() != 0o600 {
		c.T.Errorf("the file with the session has mode %v, %v", st.Mode(), err)
	}
	for id, n := range c.Nodes {
		if strings.Contains(n.Proc.Log(), info.SessionID) {
			c.T.Errorf("%s has logged a session id", id)
		}
	}
}

// TestDisconnectOutlivesTheLeader disconnects a shard, kills the leader, and
// connects the shard again: nobody takes it in between.
func TestDisconnectOutlivesTheLeader(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		c.Three()
		var all []testcluster.Round
		for range min(rounds(), 10) {
			leader := c.Leader()
			r := c.Load(3*time.Second, func() {
				c.OK(leader, "shard", "disconnect", "0")
				c.Kill9(leader)
				wait.For(t, "the others have a leader", func() error {
					st := c.Status()
					return wait.That(st.Leader != nil && st.Leader.ID != leader, "%v", st.Leader)
				})
				if s := c.Shard(0); s.State != "manual" || s.Owner != "" {
					t.Errorf("after the leader's death the shard is %s at %q", s.State, s.Owner)
				}
				c.OK(c.Alive()[0], "shard", "connect", "0")
			})
			all = append(all, r)
			c.Restart(leader)
			c.WaitReady()
		}
		c.Unharmed()
		c.HandledOnce()
		c.Emptied()
		c.SameDigests()
		c.report("disconnect, kill -9 of the leader, connect", manualMost, all...)
	})
}

// TestDisconnectOutlivesARestart stops every node of a cluster while a shard is
// disconnected.
func TestDisconnectOutlivesARestart(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(2))
		c.Three()
		c.OK("joe", "shard", "disconnect", "1")
		c.RestartAll(0)
		c.WaitMembers()
		c.WaitShard(0, "ready")
		if s := c.Shard(1); s.State != "manual" || s.Owner != "" {
			t.Errorf("after the restart the shard is %s at %q", s.State, s.Owner)
		}
		c.Refused("mike", 1, []string{"disconnected"}, "shard", "move", "1", "--to", "joe")
		c.OK("mike", "shard", "connect", "1", "--to", "mike")
		c.WaitReady()
		c.Load(time.Second, func() {})
		c.Unharmed()
		c.HandledOnce()
	})
}

// TestClustersShareABot gives two clusters a range of shards each.
func TestClustersShareABot(t *testing.T) {
	run(t, func(t *testing.T) {
		o := testcluster.FewGuilds(4)
		a := newCluster(t, o)
		a.members([3]string{"joe", "mike", "robert"}, "--shards", "0-1/4", "--intents", "all")
		b := a.Beside()
		b.members([3]string{"anna", "berta", "carla"}, "--shards", "2-3/4", "--intents", "all")
		a.WaitShard(1, "ready")
		b.WaitShard(3, "ready")
		guilds := 0
		for c, want := range map[*cluster][]int{a: {0, 1}, b: {2, 3}} {
			c.WaitReady()
			st := c.Status()
			if len(st.Shards) != 2 || st.Shards[0].ID != want[0] || st.Shards[1].ID != want[1] ||
				st.Bots[0].Layout != 4 || st.Shards[0].Total != 4 {
				t.Errorf("shards %+v of %d", st.Shards, st.Bots[0].Layout)
			}
			if n := st.Bots[0].ShardsByState["ready"]; n != 2 || st.Health != "ok" {
				t.Errorf("%d shards ready, %s: %+v", n, st.Health, st.Problems)
			}
			guilds += st.Bots[0].Guilds
			for _, s := range st.Shards {
				if s.Guilds != 4 {
					t.Errorf("shard %d has %d guilds", s.ID, s.Guilds)
				}
			}
		}
		if all := len(a.Sim.GuildIDs()); guilds != all {
			t.Errorf("the two clusters have %d guilds of %d", guilds, all)
		}
		r := a.Load(3*time.Second, func() { a.Kill9(a.Leader()) })
		a.report("two clusters share a bot, and one loses its leader", manualMost, r)
		a.Unharmed()
		b.Emptied()
		b.WaitRead()
		for _, guild := range a.Sim.GuildIDs() {
			if owner := a.GuildShard(guild); owner >= 2 {
				b.SameAsTruth("anna", guild)
			}
		}
		// A boundary moves: a shard goes from one range to the other.
		file := filepath.Join(a.Dir, "shard1.json")
		at := a.Alive()[0]
		r = a.Load(3*time.Second, func() {
			a.OK(at, "shard", "disconnect", "1", "--with-state", "--out", file)
			b.OK("carla", "shard", "connect", "1", "--resume", file)
		})
		b.WaitShard(1, "ready")
		a.Unharmed()
		a.report("a shard goes from one range to the other", manualMost, r)
	})
}

// TestManualShardMovesAndNodesLeave: shards that were connected by hand move as
// others do, and a node that leaves under load has handed everything over.
func TestManualShardMovesAndNodesLeave(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(2))
		c.members([3]string{"joe", "mike", "robert"}, "--shards", "manual")
		c.OK("joe", "shard", "connect", "0", "--of", "2", "--to", "joe")
		c.OK("joe", "shard", "connect", "1", "--to", "joe")
		r := c.Load(3*time.Second, func() { c.OK("robert", "shard", "move", "0", "--to", "mike") })
		c.WaitOwned(0, "mike")
		c.report("a manual shard is moved", manualMost, r)
		r = c.Load(3*time.Second, func() {
			c.OK("mike", "leave")
			if code := c.WaitExit("mike"); code != 0 {
				t.Errorf("leave: exit code %d", code)
			}
		})
		c.WaitShard(0, "ready")
		c.report("the node that has it leaves", manualMost, r)
		if n := len(c.Status().Nodes); n != 2 {
			t.Errorf("%d nodes after one has left", n)
		}
		if owner := c.OwnerOf(1); owner != "joe" {
			t.Errorf("shard 1 was put at joe and is at %s", owner)
		}
		c.Unharmed()
		c.HandledOnce()
		c.Emptied()
		c.SameDigests()
	})
}

// TestManualCommandsOfTheDocs runs the commands of docs/cluster.md about
// shards by hand exactly as they are printed there: only addresses and paths are those
// of the test.
func TestManualCommandsOfTheDocs(t *testing.T) {
	run(t, func(t *testing.T) {
		doc, err := os.ReadFile(filepath.Join("..", "..", "docs", "cluster.md"))
		must(t, err)
		_, section, found := strings.Cut(string(doc), "\n## Connect shards manually")
		section, _, ended := strings.Cut(section, "\n## ")
		var commands []string
		for line := range strings.Lines(section) {
			if command, ok := strings.CutPrefix(line, "    "); ok {
				commands = append(commands, strings.TrimSpace(command))
			}
		}
		if !found || !ended || len(commands) < 6 {
			t.Fatalf("the commands are not where they were: %q", commands)
		}
		a := newCluster(t, testcluster.Options(2))
		a.members([3]string{"joe", "mike", "robert"}, "--shards", "manual", "--intents", "all")
		b := a.Beside()
		b.members([3]string{"anna", "berta", "carla"}, "--shards", "manual", "--intents", "all")
		here := strings.NewReplacer("127.0.0.1:7204", b.Nodes["anna"].HTTP, "shard0.json",
			filepath.Join(a.Dir, "0.json"))
		run := func(line string) {
			t.Helper()
			var res testproc.Result
			for command := range strings.SplitSeq(here.Replace(line), " | ") {
				words := strings.Fields(command)
				if res = a.Pipe(res.Stdout, "joe", words[1:]...); words[0] != "botnode" || res.Code != 0 {
					t.Fatalf("%s: %+v", command, res)
				}
			}
		}
		for _, command := range commands[:2] { // there are shards from here on
			run(command)
		}
		a.While(func() {
			for _, command := range commands[2:] {
				run(command)
			}
		})
		for shard := range 2 {
			b.WaitShard(shard, "ready")
			if s := a.Shard(shard); s.State != "manual" {
				t.Errorf("shard %d is %s in the cluster that gave it away", shard, s.State)
			}
		}
		a.Unharmed()
		a.HandledOnce()
		b.Emptied()
		b.WaitRead()
		for _, guild := range a.Sim.GuildIDs() {
			b.SameAsTruth("carla", guild)
		}
	})
}
