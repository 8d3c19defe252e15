package node_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/trust"
)

// TestOneNodeGetsTLSAndGrows restarts the only node of a cluster without TLS at another address, and
// adds two nodes. With a crash, the process that has made the keys ends before it proposes anything,
// and the next one isn't asked for TLS.
func TestOneNodeGetsTLSAndGrows(t *testing.T) {
	for name, crash := range map[string]bool{"at once": false, "after a crash": true} {
		simtest.Sub(t, name, func(t *testing.T) {
			grow := false
			l, ctx := secureLab(t, 1, func(id string, o *node.Options) {
				o.ClusterTLS = grow
				if !grow || id != "node1" {
					return
				}
				o.ClusterAddr = "127.0.0.1:0"
				if crash {
					n, err := node.New(*o)
					must(t, err)
					n.View(func(s *fsm.State) { crash = n.Keys().Ready() && s.Trust().Epoch == 0 })
					if !crash {
						t.Error("the process doesn't end halfway")
					}
					must(t, n.Kill())
					o.ClusterTLS = false
				}
			})
			labtest.Put(ctx, t, l, "in a snapshot")
			must(t, l.Node("node1").TakeSnapshot(ctx))
			labtest.Put(ctx, t, l, "in the log")
			before, sessions := l.Node("node1").Addr(), len(l.Discord().Ledger().Sessions())
			l.Kill("node1")
			grow = true
			must(t, l.Restart(ctx, "node1"))
			one := l.Node("node1")
			wait.Until(t, "the charter", labtest.Rotated(one, 1))
			must(t, l.Add(ctx, "node2"))
			must(t, l.Add(ctx, "node3"))
			wait.Until(t, "the new address is known", func() bool {
				return slices.Contains(l.Node("node3").ConfiguredAddrs(), one.Addr()) && one.Addr() != before
			})
			must(t, one.Keys().RotateTLS(ctx))
			wait.Until(t, "a rotation", labtest.Rotated(one, 2))
			l.Kill("node1")
			must(t, l.WaitSettled(ctx))
			must(t, l.View(func(b *fsm.Bot) {
				if b.KeyCount() != 2 || b.GapCount != 0 {
					t.Errorf("%d keys, %d gaps", b.KeyCount(), b.GapCount)
				}
			}))
			if n := len(l.Discord().Ledger().Sessions()); n != sessions {
				t.Errorf("%d sessions after %d", n, sessions)
			}
		})
	}
}

// TestWhoGetsNoTLSLater: each refusal leaves the directory as it was, so the node starts as before.
func TestWhoGetsNoTLSLater(t *testing.T) {
	for _, c := range []struct {
		name  string
		nodes int
		ask   func(*node.Options)
		cure  string
	}{
		{"not asked for", 1, func(o *node.Options) { o.JoinToken = "of another cluster" }, "--cluster-tls"},
		{"one of two", 2, func(o *node.Options) { o.ClusterTLS = true }, "botnode leave"},
	} {
		simtest.Sub(t, c.name, func(t *testing.T) {
			asked := false
			l, ctx := secureLab(t, c.nodes, func(_ string, o *node.Options) {
				if o.ClusterTLS = false; asked {
					c.ask(o)
				}
			})
			l.Kill("node1")
			asked = true
			if err := l.Restart(ctx, "node1"); !errors.Is(err, keys.ErrPlain) ||
				!strings.Contains(err.Error(), c.cure) {
				t.Fatal(err)
			}
			asked = false
			must(t, l.Restart(ctx, "node1"))
			if l.Node("node1").Keys().Enabled() {
				t.Error("it has keys")
			}
		})
	}
}

// TestLostKeysAreNotMadeAnew: the only node of a cluster with TLS is started with --cluster-tls, and
// without its trust.json. New keys would open neither the bot's token nor the backups.
func TestLostKeysAreNotMadeAnew(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		for snapshot, want := range map[bool]error{false: keys.ErrGone, true: trust.ErrNoKey} {
			lost := false
			l, ctx := secureLab(t, 1, func(_ string, o *node.Options) {
				if lost {
					o.Memory.LoseKeys()
				}
			})
			if snapshot {
				must(t, l.Node("node1").TakeSnapshot(ctx))
			}
			l.Kill("node1")
			lost = true
			if err := l.Restart(ctx, "node1"); !errors.Is(err, want) {
				t.Errorf("snapshot=%v: %v", snapshot, err)
			}
		}
	})
}

func TestCertificateFollowsTheAddress(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		addr := "127.0.0.1:7201"
		l, ctx := secureLab(t, 1, func(_ string, o *node.Options) { o.HTTPAddr = addr })
		l.Kill("node1")
		addr = "joe.example:7201" // the lab serves no admin API
		must(t, l.Restart(ctx, "node1"))
		wait.Until(t, "the certificate names the host", func() bool {
			own, err := l.Node("node1").Keys().Certificate()
			return err == nil && own.Leaf.VerifyHostname("joe.example") == nil
		})
	})
}
