package sim_test

import (
	"errors"
	"net"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// Any event can be sent, to the session that would get it.
func TestDispatch(t *testing.T) {
	onServer(t, sim.Options{Guilds: 2, Shards: 2, MaxConcurrency: 2}, func(t *testing.T, srv *server) {
		guilds := srv.GuildIDs()
		one := login(t, srv, 1<<0|1<<2, 1, 2).guilds(1) // guilds and moderation
		send := func(guild sim.ID, kind string, want int) {
			t.Helper()
			n, err := srv.Dispatch(guild, kind, m{"guild_id": guild, "user": m{"id": "5"}})
			if err != nil || n != want {
				t.Errorf("%s of %d went to %d sessions, want %d: %v", kind, guild, n, want, err)
			}
		}
		send(guilds[0], "GUILD_BAN_ADD", 0) // shard 0 isn't there
		send(guilds[1], "GUILD_MEMBER_ADD", 0)
		send(guilds[1], "GUILD_BAN_ADD", 1)
		mustHave(t, string(one.event("GUILD_BAN_ADD").D), `"user":{"id":"5"}`)
		if _, err := srv.Dispatch(7, "GUILD_BAN_ADD", m{}); !errors.Is(err, sim.ErrUnknown) {
			t.Errorf("a guild that isn't there: %v", err)
		}
		if _, err := srv.Dispatch(0, "X", func() {}); err == nil {
			t.Error("a function was sent")
		}
	})
}

// everywhere is a listener on loopback that says it listens on all addresses.
type everywhere struct{ net.Listener }

func (everywhere) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv6unspecified, Port: 80} }

// TestListensEverywhere: a client in another container is told the address that it has found. The server serves the
// listener that it is given, and closes it.
func TestListensEverywhere(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		host := memnet.New().Host()
		l := simtest.Listen(t, host)
		srv := startAt(t, sim.Options{Listener: everywhere{l}}, host.DialContext)
		gateway := "ws://" + l.Addr().String()
		c := srv.dial(gateway, "").hello()
		c.send(2, identify(srv.Token(), all))
		c.ready()
		want(t, "the URL of READY", c.url, gateway+"/resume")
		a := srv.do("GET", "http://"+l.Addr().String()+"/api/v10/gateway", nil)
		want(t, "the URL of GET /gateway", a.body["url"], any(gateway))
		srv.Close()
		if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("the listener is open: %v", err)
		}
	})
}
