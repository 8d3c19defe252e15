package node_test

import (
	"context"
	"errors"
	"net"
	"net/url"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/transport"
)

// plug is a node's network, which may lose Discord and keep the other nodes.
type plug struct {
	transport.Network
	discord string       // its address
	line    *memnet.Host // has the connections to it
}

func (p *plug) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if addr == p.discord {
		return p.line.DialContext(ctx, network, addr)
	}
	return p.Network.DialContext(ctx, network, addr)
}

// pluggable starts three nodes. Killing a node's host cuts it off Discord: connections end, and dials fail at once.
func pluggable(t *testing.T) (l *lab.Lab, ctx context.Context, lines map[string]*memnet.Host) {
	t.Helper()
	lines = make(map[string]*memnet.Host)
	l, ctx = labtest.New(t, keeperOptions(t, "", func(id string, o *node.Options) {
		api, err := url.Parse(o.Bots[0].Seed.API)
		must(t, err)
		lines[id] = l.Net().Host()
		o.Network = &plug{Network: o.Network, discord: api.Host, line: lines[id]}
	}))
	for _, id := range []string{"joe", "mike", "robert"} {
		must(t, l.Add(ctx, id))
	}
	must(t, l.WaitSettled(ctx))
	return l, ctx, lines
}

// TestUnpluggedOwnerLosesItsShards: a node that reaches its cluster and not Discord
// hands its shards on, with their sessions.
func TestUnpluggedOwnerLosesItsShards(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx, lines := pluggable(t)
		say(t, ctx, l, "before")
		sessions := len(l.Discord().Ledger().Identifies())
		id, err := l.Owner(0)
		must(t, err)
		lines[id].Kill()
		began := time.Now()
		wait.Until(t, "its shards are with others", func() bool {
			one, err1 := l.Owner(0)
			two, err2 := l.Owner(1)
			return errors.Join(err1, err2) == nil && one != id && two != id
		})
		took := time.Since(began)
		must(t, l.WaitSettled(ctx))
		say(t, ctx, l, "after")
		if n := len(l.Discord().Ledger().Identifies()); n != sessions {
			t.Errorf("%d sessions were begun for it", n-sessions)
		}
		if took < 5*time.Second || took > 8*time.Second {
			t.Errorf("moved after %v, a node says so after 5 s", took)
		}
		wait.Until(t, "the status shows the failover", func() bool {
			st := labtest.Status(ctx, t, l.Node(id))
			last := st.Shards[0].LastTakeover
			if last == nil || last.From != id {
				return false
			}
			if gap, had := time.Duration(last.GapMS*1e6), last.At.Sub(began); (gap - had).Abs() > 10*time.Millisecond {
				t.Errorf("the status says that the shard was silent for %v, and it was for %v", gap, had)
			}
			return true
		})
	})
}

// TestUnpluggedLeaderLetsOthersIdentify: a new leader that doesn't reach Discord
// reads the session start limit by way of another node.
func TestUnpluggedLeaderLetsOthersIdentify(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx, lines := pluggable(t)
		one, err1 := l.Owner(0)
		two, err2 := l.Owner(1)
		must(t, errors.Join(err1, err2))
		idle := labtest.Others(l, one, two)[0]
		lines[idle].Kill()
		if id, leader := labtest.Leader(ctx, t, l); id != idle {
			must(t, leader.Admin().Nodes.TransferLeadership(ctx, idle))
		}
		sessions := len(l.Discord().Ledger().Identifies())
		must(t, l.Discord().Inject(sim.Fault{Kind: "invalid"}))
		wait.Until(t, "they identify", func() bool { return len(l.Discord().Ledger().Identifies()) >= sessions+2 })
		must(t, l.WaitSettled(ctx))
		must(t, l.View(func(b *fsm.Bot) {
			if b.Budget.Limit == 0 {
				t.Error("the session start limit is not known")
			}
		}))
		say(t, ctx, l, "after")
		if id, err := l.WaitLeader(ctx); err != nil || id != idle {
			t.Errorf("%s leads, which was to be %s: %v", id, idle, err)
		}
	})
}
