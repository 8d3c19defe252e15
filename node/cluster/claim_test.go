package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// lostDisk has a node start, once lost is set, with an empty disk and --bootstrap.
func lostDisk(first string, lost *atomic.Bool, pause time.Duration) func(string, *node.Options) {
	return func(id string, o *node.Options) {
		if id == first && lost.Load() {
			o.Memory, o.Bootstrap, o.FoundingPause = node.NewMemory(), true, pause
		}
	}
}

// TestALostDiskMakesNoSecondCluster: the first node of a cluster is started with the line
// that has made the cluster, on an empty disk.
func TestALostDiskMakesNoSecondCluster(t *testing.T) {
	for _, secure := range []bool{false, true} {
		simtest.Sub(t, fmt.Sprintf("tls=%v", secure), func(t *testing.T) {
			var lost atomic.Bool
			var l *lab.Lab
			var ctx context.Context
			if secure {
				l, ctx = withTLS(t, 3, lostDisk("node1", &lost, 5*time.Second))
			} else {
				l, ctx = tuned(t, "", lostDisk("node1", &lost, 5*time.Second), "node1", "node2", "node3")
			}
			must(t, l.WaitServing(ctx))
			l.Kill("node1")
			must(t, l.WaitServing(ctx))
			cluster := l.Node("node2").ClusterID()
			lost.Store(true)
			joe := startAlone(ctx, l, "node1")
			select {
			case <-joe.StoodDown():
			case <-time.After(20 * time.Second):
				t.Fatal("joe has a cluster of his own")
			}
			to := joe.Elsewhere()
			if known := []string{l.Node("node2").Addr(), l.Node("node3").Addr()}; to.Cluster != cluster || !slices.Contains(known, to.Addr) {
				t.Errorf("joe belongs to %+v, should be to %s at one of %v", to, cluster, known)
			}
			if joe.Registered() {
				t.Error("joe's cluster runs the bot")
			}
		})
	}
}

// TestAClaimNeedsTheBotsToken: nobody ends a cluster who doesn't run its bot.
func TestAClaimNeedsTheBotsToken(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, _ := tuned(t, "", nil, "joe")
		joe := l.Node("joe")
		down := func() bool {
			select {
			case <-joe.StoodDown():
				return true
			default:
				return false
			}
		}
		memberOf(joe).Claimed("another", "a token that isn't the bot's")
		memberOf(joe).Claimed(joe.ClusterID(), l.Discord().Token())
		if down() {
			t.Error("joe has stood down for a cluster that doesn't run his bot, or for his own")
		}
		memberOf(joe).Claimed("another", l.Discord().Token())
		if !down() {
			t.Error("joe goes on beside another cluster")
		}
	})
}

// TestAnOlderClusterThatComesBack: the other nodes were down while the first one made a
// new cluster, which runs the bot by then.
func TestAnOlderClusterThatComesBack(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var lost atomic.Bool
		l, ctx := tuned(t, "", lostDisk("joe", &lost, time.Millisecond), "joe", "mike", "robert")
		for _, id := range l.Nodes() {
			l.Kill(id)
		}
		lost.Store(true)
		joe := startAlone(ctx, l, "joe")
		wait.Until(t, "joe's cluster runs the bot", joe.Registered)
		startAlone(ctx, l, "mike")
		select {
		case <-joe.StoodDown():
			t.Error("joe has stood down for a cluster without a majority")
		case <-time.After(1500 * time.Millisecond): // longer than between two claims
		}
		startAlone(ctx, l, "robert")
		select {
		case <-joe.StoodDown():
		case <-ctx.Done():
			t.Fatal("two clusters run the bot")
		}
		l.Kill("joe")
		must(t, l.WaitServing(ctx))
	})
}

// TestANodeAtAPeersAddressIsNotThatPeer: a node comes back at the address that another one
// had, while that one is down. It reaches itself there, and must not take its own vote for
// that of the other: as a leader of nobody it would undo what the others have committed.
func TestANodeAtAPeersAddressIsNotThatPeer(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		ids := []string{"joe", "mike", "robert"}
		var moved atomic.Bool
		addr := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", 7200+i) }
		l, ctx := tuned(t, "", func(id string, o *node.Options) {
			o.ClusterAddr = addr(slices.Index(ids, id))
			if id == "joe" && moved.Load() {
				o.ClusterAddr = addr(1)
			}
		}, ids...)
		for _, id := range ids {
			l.Kill(id)
		}
		moved.Store(true)
		joe := startAlone(ctx, l, "joe")
		for end := time.Now().Add(3 * time.Second); time.Now().Before(end); <-time.After(20 * time.Millisecond) {
			if leader := joe.Freshness().Leader; leader != "" {
				t.Fatalf("%s leads, and is alone", leader)
			}
		}
		l.Kill("joe")
		moved.Store(false)
		startAlone(ctx, l, "mike")
		must(t, l.Restart(ctx, "robert"))
		must(t, l.PutKV(ctx, "paid", []byte("1")))
		must(t, l.Restart(ctx, "joe"))
		wait.Until(t, "joe has what was paid", func() (paid bool) {
			l.Node("joe").View(func(s *fsm.State) { _, paid = s.Bot("default").KVGet("paid") })
			return paid
		})
	})
}
