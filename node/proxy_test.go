package node_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/trust"
)

// proxied is a lab whose nodes have proxies, and the key of a client.
type proxied struct {
	*lab.Lab
	t       *testing.T
	ctx     context.Context
	key     string
	host    *memnet.Host // of the proxies and their clients
	servers map[string]*proxy.Server
}

func newProxied(t *testing.T, nodes int, o sim.Options) *proxied {
	t.Helper()
	o.GlobalLimit, o.NoRouteLimits = -1, true
	program := func(string) node.Program { return node.Program{Intents: discord.IntentsAll} }
	l, ctx := labtest.Settled(t, lab.Options{Discord: o, Program: program}, labtest.Names(nodes)...)
	p := &proxied{Lab: l, t: t, ctx: ctx, host: l.Net().Host(), servers: make(map[string]*proxy.Server)}
	t.Cleanup(func() {
		for _, s := range p.servers {
			must(t, s.Close())
		}
	})
	key, hash := trust.NewClientKey(discord.Snowflake(sim.BotID))
	p.key = key
	p.propose(&fsm.PutClientKey{Bot: "default", Key: fsm.ClientKey{Name: "web", Hash: hash, Rights: fsm.RightEvents, At: 1}})
	for _, id := range l.Nodes() {
		p.serve(id) // whether it has heard of the key or not
	}
	return p
}

func (p *proxied) propose(cmd fsm.Command) {
	p.t.Helper()
	n := p.Node(p.Living()[0])
	if res, err := n.Apply(p.ctx, func(*fsm.State) fsm.Command { return cmd }); err != nil || res.Code != fsm.OK {
		p.t.Fatalf("%T: %+v, %v", cmd, res, err)
	}
}

// serve starts a node's proxy.
func (p *proxied) serve(id string) {
	p.t.Helper()
	s, err := proxy.New(proxy.Options{Listener: simtest.Listen(p.t, p.host), Backend: p.Node(id)})
	must(p.t, err)
	p.servers[id] = s
}

// kill ends a node and its proxy, as the end of its process does.
func (p *proxied) kill(id string) {
	p.Kill(id)
	must(p.t, p.servers[id].Close())
	delete(p.servers, id)
}

// received returns the next value of a channel.
func received[T any](p *proxied, what string, c <-chan T) (v T) {
	p.t.Helper()
	select {
	case v = <-c:
	case <-p.ctx.Done():
		p.t.Fatalf("never: %s", what)
	}
	return v
}

// follower is the session of a client that uses this project's own gateway.
type follower struct {
	p       *proxied
	events  chan gateway.Dispatch
	gone    chan gateway.Closure
	hello   chan struct{}
	invalid chan bool
	sid     string
	seq     int64
	conn    *gateway.Conn
}

func (f *follower) Hello(time.Duration)         { f.hello <- struct{}{} }
func (f *follower) Dispatch(e gateway.Dispatch) { f.events <- e }
func (f *follower) InvalidSession(again bool)   { f.invalid <- again }
func (f *follower) Reconnect()                  {}
func (f *follower) Latency(time.Duration)       {}
func (f *follower) Closed(c gateway.Closure)    { f.gone <- c }

// dial connects to a node's proxy.
func (p *proxied) dial(id string) *follower {
	p.t.Helper()
	f := &follower{
		p: p, events: make(chan gateway.Dispatch, 10_000), gone: make(chan gateway.Closure, 1),
		hello: make(chan struct{}, 1), invalid: make(chan bool, 1),
	}
	conn, err := gateway.Dial(p.ctx, gateway.Options{
		URL: "ws://" + p.servers[id].Addr().String(), Token: p.key, Sink: f,
		NetDial: p.host.DialContext,
	})
	must(p.t, err)
	f.conn = conn
	go conn.Run()
	p.t.Cleanup(conn.Drop)
	received(p, "HELLO", f.hello)
	return f
}

func (f *follower) next() gateway.Dispatch {
	f.p.t.Helper()
	e := received(f.p, "an event", f.events)
	f.seq = e.Seq
	return e
}

// identify opens a session and reads what it begins with.
func (f *follower) identify(intents discord.Intents) (guilds int) {
	f.p.t.Helper()
	f.conn.Identify(gateway.Identify{Intents: intents})
	e := f.next()
	if e.Type != discord.EventReady {
		f.p.t.Fatalf("instead of READY: %s", e.Type)
	}
	f.sid = jsonscan.String(jsonscan.Get(e.Data, "session_id"))
	_ = jsonscan.Elements(jsonscan.Get(e.Data, "guilds"), func([]byte) bool { guilds++; return true })
	for range guilds {
		if e = f.next(); e.Type != discord.EventGuildCreate {
			f.p.t.Fatalf("instead of a guild: %s", e.Type)
		}
	}
	return guilds
}

// messages reads events until it has seen the texts of so many messages.
func (f *follower) messages(n int) (texts []string) {
	f.p.t.Helper()
	for len(texts) < n {
		if e := f.next(); e.Type == discord.EventMessageCreate {
			texts = append(texts, jsonscan.String(jsonscan.Get(e.Data, "content")))
		}
	}
	return texts
}

// numbered says messages of numbered texts, and returns the texts.
func (p *proxied) numbered(from, n int) (texts []string) {
	p.t.Helper()
	for i := range n {
		text := fmt.Sprint("message ", from+i)
		_, err := p.Discord().Say(sim.Say{Content: text})
		must(p.t, err)
		texts = append(texts, text)
	}
	return texts
}

const clientIntents = discord.IntentGuilds | discord.IntentGuildMembers | discord.IntentGuildMessages | discord.IntentMessageContent

// TestOwnGatewayTakesTheProxyForDiscord has this project's own client begin three
// sessions, one after the other.
func TestOwnGatewayTakesTheProxyForDiscord(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		p := newProxied(t, 1, sim.Options{Guilds: 3, Members: 60})
		for i := range 3 {
			f := p.dial("node1")
			if n := f.identify(clientIntents); n != 3 {
				t.Errorf("session %d: %d guilds", i, n)
			}
			want := p.numbered(100*i, 20)
			if got := f.messages(20); !slices.Equal(got, want) {
				t.Errorf("session %d: %q", i, got)
			}
			f.conn.CloseSession()
			if c := <-f.gone; c.Code != discord.CloseNormal {
				t.Errorf("%+v", c)
			}
		}
		if sum := p.Discord().Ledger().Summary(); sum.Identifies != 1 {
			t.Errorf("%d IDENTIFYs reached Discord", sum.Identifies)
		}
	})
}

// TestClientsSurviveTheirNode kills the node that a client is connected to, three
// times: the client goes on at another with everything in order.
func TestClientsSurviveTheirNode(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		p := newProxied(t, 3, sim.Options{Guilds: 2, Members: 5})
		f := p.dial("node1")
		f.identify(clientIntents)
		said := 0
		var want, got []string
		at := "node1"
		for range 3 {
			want = append(want, p.numbered(said, 30)...)
			said += 30
			got = append(got, f.messages(10)...)
			p.kill(at)
			want = append(want, p.numbered(said, 30)...)
			said += 30
			received(p, "the connection ends", f.gone)
			for len(f.events) > 0 { // what was on its way to the client counts as read
				if e := f.next(); e.Type == discord.EventMessageCreate {
					got = append(got, jsonscan.String(jsonscan.Get(e.Data, "content")))
				}
			}
			dead := at
			at = p.Living()[0]
			g := p.dial(at)
			g.conn.Resume(f.sid, f.seq)
			g.sid, g.seq = f.sid, f.seq
			f = g
			got = append(got, f.messages(said-len(got))...)
			must(t, p.Restart(p.ctx, dead))
			p.serve(dead)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d messages were said, %d came: %q", len(want), len(got), got)
		}
		if sum := p.Discord().Ledger().Summary(); sum.Identifies != 1 {
			t.Errorf("%d IDENTIFYs reached Discord", sum.Identifies)
		}
	})
}

// TestDrainSendsClientsAway drains the node of a client, which goes on elsewhere;
// a session that nobody comes back to ends with its time.
func TestDrainSendsClientsAway(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		p := newProxied(t, 3, sim.Options{Guilds: 2, Members: 5})
		f := p.dial("node2")
		f.identify(clientIntents)
		must(t, p.Node("node1").Admin().Nodes.Drain(p.ctx, "node2", true))
		if c := received(p, "it is sent away", f.gone); c.Verdict != discord.VerdictResume {
			t.Errorf("%+v", c)
		}
		want := p.numbered(0, 10)
		g := p.dial("node3")
		g.conn.Resume(f.sid, f.seq)
		if got := g.messages(10); !slices.Equal(got, want) {
			t.Errorf("%q", got)
		}
		if err := p.Node("node2").Serving(); err == nil {
			t.Error("a node that is drained serves")
		}

		// Of a session that ends in a moment the leader hears by itself.
		p.propose(&fsm.OpenClient{Bot: "default", Session: fsm.ClientSession{
			SID: "short", Key: "web", Shards: 1, Node: p.Node("node1").Self(), Until: time.Now().UnixMilli() + 300,
		}})
		wait.Until(t, "the session ends", func() bool {
			var there, other bool
			p.Node("node1").View(func(s *fsm.State) {
				_, there = s.Bot("default").ClientSession("short")
				_, other = s.Bot("default").ClientSession(f.sid)
			})
			if !other {
				t.Fatal("a session that has time left is gone")
			}
			return !there
		})
	})
}

// TestMembersAreAskedForThroughTheProxy has Discord asked for members whom the
// cache doesn't have.
func TestMembersAreAskedForThroughTheProxy(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		p := newProxied(t, 3, sim.Options{Guilds: 1, Members: 1200})
		f := p.dial("node3")
		f.identify(clientIntents)
		ask := fmt.Appendf(nil, `{"guild_id":"%d","query":"","limit":0,"nonce":"n"}`, p.Discord().Info().Guilds[0])
		must(t, f.conn.Send(p.ctx, discord.OpRequestGuildMembers, ask))
		seen := make(map[string]bool)
		for last := false; !last; {
			e := f.next()
			if e.Type != discord.EventGuildMembersChunk || jsonscan.String(jsonscan.Get(e.Data, "nonce")) != "n" {
				t.Fatalf("%s %.100s", e.Type, e.Data)
			}
			_ = jsonscan.Elements(jsonscan.Get(e.Data, "members"), func(m []byte) bool {
				seen[jsonscan.String(jsonscan.Get(jsonscan.Get(m, "user"), "id"))] = true
				return true
			})
			index, _ := jsonscan.Int(jsonscan.Get(e.Data, "chunk_index"))
			count, _ := jsonscan.Int(jsonscan.Get(e.Data, "chunk_count"))
			last = index+1 == count
		}
		if len(seen) != 1200 {
			t.Errorf("%d members", len(seen))
		}
	})
}

// TestClientsBeginAnewAfterARestore: a session of the proxy is of a generation, whose positions mean nothing in the
// next. A client that resumes one gets op 9, whichever node it asks, and goes on with a new one.
func TestClientsBeginAnewAfterARestore(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		p := newProxied(t, 3, sim.Options{Guilds: 2})
		f := p.dial("node2")
		f.identify(clientIntents)
		p.numbered(0, 3)
		f.messages(3)
		file := save(t, p.ctx, p.Node("node1"))
		_, err := restore(p.ctx, p.Node("node3"), file, api.RestoreOptions{KeepSessions: true})
		must(t, err)
		select {
		case <-f.invalid:
		case <-f.gone:
		case <-p.ctx.Done():
			t.Fatal("the connection of a session that is over goes on")
		}
		must(t, p.WaitSettled(p.ctx))
		wait.For(t, "the node is fresh", p.Node("node1").Serving)
		again := p.dial("node1")
		again.conn.Resume(f.sid, f.seq)
		if resumable := received(p, "op 9", again.invalid); resumable || len(again.events) > 0 {
			t.Errorf("op 9 says resumable: %v, after %d events", resumable, len(again.events))
		}
		again = p.dial("node1")
		again.identify(clientIntents)
		want := p.numbered(3, 3)
		if got := again.messages(3); !slices.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	})
}
