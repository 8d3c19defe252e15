//go:build unix

package scenario

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// flip flips a bit of each of so many bytes of a file, of the part that isn't zero: in the middle of
// it, or so far before its end.
func flip(t *testing.T, path string, fromEnd, n int) {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	used := len(bytes.TrimRight(b, "\x00"))
	at := used / 2
	if fromEnd > 0 {
		at = used - fromEnd
	}
	for i := range n {
		b[at+i] ^= 1
	}
	must(t, os.WriteFile(path, b, 0o600))
}

// newestLog is the newest file of a node's log.
func newestLog(t *testing.T, dir string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
	must(t, err)
	return slices.Max(files)
}

// TestDamagedDirectory damages the directory of a node that was killed under load,
// in one way after the other: it says so and refuses to start, the cluster goes on,
// and the node is back with an empty directory under its id.
func TestDamagedDirectory(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		c.OK("joe", "kv", "put", "a", "1")
		damages := []struct {
			what string
			do   func(dir string)
			says string
		}{
			{"a byte of the last append", func(dir string) { flip(t, newestLog(t, dir), 20, 1) }, "missing at the end"},
			// Between two entries there may be up to 38 bytes that nothing depends on, such as the time of an entry.
			{"bytes in the middle of the log", func(dir string) { flip(t, newestLog(t, dir), 0, 48) }, "log"},
			{"the log is cut off", func(dir string) { must(t, os.Truncate(newestLog(t, dir), 4<<10)) }, "log"},
			{"the vote", func(dir string) { flip(t, filepath.Join(dir, "vote.json"), 40, 1) }, "vote"},
			{"no vote", func(dir string) { must(t, os.Remove(filepath.Join(dir, "vote.json"))) }, "vote"},
			{"the identity", func(dir string) { flip(t, filepath.Join(dir, "node.json"), 60, 1) }, "node.json"},
			{"no log at all", func(dir string) {
				for _, name := range []string{"wal", "snapshots", "vote.json", "extent"} {
					must(t, os.RemoveAll(filepath.Join(dir, name)))
				}
			}, "its Raft log is missing"},
		}
		for i, d := range damages {
			victim := c.Alive()[i%3]
			if i == 0 {
				c.Load(time.Second, func() {})
				c.Emptied() // an append in flight would count as torn, and its damage be ignored
				c.Kill9(victim)
			} else {
				c.Load(time.Second, func() { c.Kill9(victim) })
			}
			c.WaitExit(victim)
			n := c.Nodes[victim]
			d.do(n.Dir)
			code, log := c.Exits(n)
			c.Wants(d.what, code, 2, log, `"data_damaged"`, d.says, "move the data directory aside")
			c.Answers(c.PingRate / 4)
			must(t, os.Rename(n.Dir, fmt.Sprintf("%s.damaged%d", n.Dir, i)))
			c.Restart(victim)
			c.Join(victim, c.Other(victim))
			c.WaitReady()
		}
		c.KeyIs("a", "1")
		c.Intact()
	})
}

// TestDiskIsLostInAPowerFailure: all machines stop at once, so no node has seen the end of the one that comes back
// without its disk. With TLS it needs a new certificate, which the id of a running node doesn't get.
func TestDiskIsLostInAPowerFailure(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Secure()
		c.OK("joe", "kv", "put", "a", "1")
		for _, id := range c.IDs() {
			c.Kill9(id)
		}
		for _, id := range c.IDs() {
			c.WaitExit(id)
		}
		must(t, os.RemoveAll(c.Nodes["robert"].Dir))
		for _, id := range c.IDs() {
			c.Launch(c.Nodes[id])
		}
		c.WaitPlaced(map[string]int{"joe": 1, "mike": 1, "robert": 1})
		c.KeyIs("a", "1")
		c.Answers(c.PingRate)
		c.Intact()
	})
}

// TestReplacementAtAnotherAddress: its --join names the dead node too, and last. Its status still says what to do.
func TestReplacementAtAnotherAddress(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Secure()
		c.Kill9("robert")
		c.WaitExit("robert")
		n := c.Nodes["robert"]
		must(t, os.RemoveAll(n.Dir))
		n.Args, n.Addr = append(n.Args, "--join", n.Addr), c.Addr(n, true)
		c.Restart("robert")
		time.Sleep(10 * time.Second) // on the virtual clock: several attempts at each address
		if p := c.Problem("robert", "not_in_cluster"); !strings.Contains(p.Hint, "botnode node remove robert") {
			t.Errorf("%+v", p)
		}
		c.OK("joe", "node", "remove", "robert")
		c.WaitPlaced(map[string]int{"joe": 1, "mike": 1, "robert": 1})
		log := n.Proc.Log()
		if after := log[strings.LastIndex(log, "joined the cluster"):]; strings.Contains(after, "retrying") {
			t.Errorf("after the join: %s", after)
		}
	})
}

// TestWipedVoterHasNoVote: a voter whose disk was lost starts under its id with
// nothing. While another voter is down, it must not make a majority with the third
// before it has joined anew: it may have voted, and have stored what was committed.
func TestWipedVoterHasNoVote(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		c.OK("joe", "kv", "put", "a", "1")
		leader := c.Leader()
		wiped := c.Other(leader)
		other := c.Other(leader, wiped)
		c.Kill9(wiped)
		c.WaitExit(wiped)
		must(t, os.RemoveAll(c.Nodes[wiped].Dir))
		c.Kill9(leader) // now other alone is no majority
		c.Restart(wiped)
		if res := c.CLI(other, "kv", "put", "b", "1"); res.Code != 3 {
			t.Errorf("a write without a majority: exit code %d, %s%s", res.Code, res.Stdout, res.Stderr)
		}
		if st, err := c.StatusAt(other); err != nil || st.Leader != nil {
			t.Errorf("%+v leads with the vote of a disk that is gone: %+v, %v", st.Leader, st.Quorum, err)
		}
		c.Refused(wiped, 3, []string{"no leader"}, "join", "--wait", "0", c.Nodes[other].Addr)
		c.Restart(leader)
		wait.For(t, "it joins", func() error {
			res := c.CLI(wiped, "join", c.Nodes[leader].Addr)
			return wait.That(res.Code == 0, "%s%s", res.Stdout, res.Stderr)
		})
		c.WaitReady()
		c.KeyIs("a", "1")
		c.KeyIs("b", "")
		c.Answers(c.PingRate)
		c.SameDigests()
	})
}

// TestDamagedSnapshotOfTheLeader: a node that joins needs that snapshot, since the log below it is deleted.
func TestDamagedSnapshotOfTheLeader(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		joe := c.Start("joe", "--bootstrap")
		c.WaitReady()
		c.OK("joe", "kv", "put", "a", "1")
		for _, tt := range []struct{ joiner, file string }{{"mike", "state.bin"}, {"robert", "meta.json"}} {
			c.purge()
			c.Lead("joe")
			files, err := filepath.Glob(filepath.Join(joe.Dir, "snapshots", "*", tt.file))
			must(t, err)
			flip(t, files[0], 0, 1)
			before := c.Logged("snapshot_damaged")
			c.Start(tt.joiner)
			c.Join(tt.joiner, "joe")
			if n := c.Logged("snapshot_damaged") - before; n < 1 || n > 2 {
				t.Errorf("the damage to %s is logged %d times", tt.file, n)
			}
		}
		c.WaitReady()
		c.KeyIs("a", "1")
		c.SameDigests()
	})
}

// TestLeaderWithoutASnapshotToSend: it can't write a new one for a while, either.
func TestLeaderWithoutASnapshotToSend(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		joe := c.Start("joe", "--bootstrap")
		c.WaitReady()
		c.purge()
		snapshots := filepath.Join(joe.Dir, "snapshots")
		must(t, os.RemoveAll(snapshots))
		must(t, os.WriteFile(snapshots, nil, 0o600))
		c.Start("mike", "--join", joe.Addr)
		time.Sleep(15 * time.Second) // on the virtual clock: the links settle
		res := c.CLI("joe", "doctor")
		c.Wants("doctor", res.Code, 1, res.Stdout, "node mike has not received the cluster's state", "snapshot_failed")
		if strings.Contains(res.Stdout, "cluster port") || strings.Contains(res.Stdout, "firewall") {
			t.Errorf("doctor blames the network:\n%s", res.Stdout)
		}
		must(t, os.Remove(snapshots))
		wait.Until(t, "mike has joined", func() bool { return c.Nodes["mike"].Proc.Logged("joined the cluster") })
	})
}

// TestEachFileIsLost: the node refuses to start, and works again when the file is back.
func TestEachFileIsLost(t *testing.T) {
	harms := map[string]func(path string, size int64) error{
		"missing": func(string, int64) error { return nil },
		"empty":   func(path string, _ int64) error { return os.WriteFile(path, nil, 0o600) },
		"zeroed": func(path string, size int64) error {
			return errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, size))
		},
	}
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		c.Secure()
		c.OK("joe", "kv", "put", "a", "1")
		c.purge()
		c.OK("joe", "kv", "put", "b", "1")
		c.powerOff("robert")
		n := c.Nodes["robert"]
		for _, pattern := range []string{
			"node.json", "extent", "vote.json", "trust.json", "data-key.json", "wal/files.json", "wal/*.wal",
			"snapshots/*/state.bin", "snapshots/*/meta.json",
		} {
			files, err := filepath.Glob(filepath.Join(n.Dir, pattern))
			must(t, err)
			path, intact := slices.Max(files), filepath.Join(c.Dir, "intact")
			info, err := os.Stat(path)
			must(t, err)
			want := `"data_damaged"`
			if pattern == "data-key.json" {
				want = `"data_key_refused"`
			}
			must(t, os.Rename(path, intact))
			for how, harm := range harms {
				must(t, os.RemoveAll(path))
				must(t, harm(path, info.Size()))
				code, log := c.Exits(n)
				c.Wants(pattern+" is "+how, code, 2, log, want)
			}
			must(t, os.Rename(intact, path))
		}
		c.Restart("robert")
		c.WaitReady()
		c.SameDigests()
		for _, id := range []string{"joe", "mike"} {
			c.lacks(c.Nodes[id].Proc.Log(), `"other_cluster"`)
			c.lacks(c.Nodes[id].Proc.Log(), `"data_damaged"`)
		}
	})
}

// TestMemberFoundsAnotherCluster: it has lost its whole disk, and still has --bootstrap.
func TestMemberFoundsAnotherCluster(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		c.Three()
		c.powerOff("robert")
		n := c.Nodes["robert"]
		must(t, os.RemoveAll(n.Dir))
		n.Args = []string{"--bootstrap"}
		c.Exits(n)
		c.Restart("robert")
		c.WaitReady()
		for _, id := range []string{"joe", "mike"} {
			c.lacks(c.Nodes[id].Proc.Log(), `"code":"other_cluster"`)
		}
	})
}
