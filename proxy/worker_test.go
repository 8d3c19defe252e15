package proxy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

// fakeSupervisor does on a link what the test tells it.
type fakeSupervisor struct {
	n        *bedNode
	conn     *link.Conn
	heard    chan link.Message // all but beats
	busy     bool              // its programs don't finish their start
	confirms bool              // their add-on is of this version
	process  string            // and can linger
	lacks    discord.Intents   // what they don't ask for
	fresh    atomic.Bool       // as the last beat said
}

func (n *bedNode) openLink(path, key string) (*link.Conn, error) {
	return link.Open(n.open(""), "127.0.0.1", path, key)
}

// greet opens a link, and returns the welcome.
func (n *bedNode) greet(path, key string, hello link.Message) (*link.Conn, link.Message) {
	n.t.Helper()
	conn, err := n.openLink(path, key)
	if err != nil {
		n.t.Fatal(err)
	}
	hello.Op = link.OpHello
	_ = conn.Send(hello)
	welcome, err := conn.Receive(wait.Patience)
	if err != nil || welcome.Op != link.OpWelcome {
		n.t.Fatalf("instead of a welcome: %+v, %v", welcome, err)
	}
	return conn, welcome
}

// supervise connects a supervisor, and waits until the cluster has its offer.
func (n *bedNode) supervise(key string, settings link.Settings) *fakeSupervisor {
	n.t.Helper()
	settings.Name, settings.Supervisor = n.self.ID, uint64(n.self.ID[len(n.self.ID)-1])
	settings.DrainTimeoutMS = cmp.Or(settings.DrainTimeoutMS, time.Hour.Milliseconds())
	s := &fakeSupervisor{n: n, heard: make(chan link.Message, 100)}
	s.conn, _ = n.greet(link.PathSupervisor, key, link.Message{Settings: &settings})
	go func() { // it ends with the link
		defer close(s.heard)
		for m, err := s.conn.Receive(0); err == nil; m, err = s.conn.Receive(0) {
			if m.Op != link.OpBeat {
				s.heard <- m
				continue
			}
			_ = s.conn.Send(link.Message{Op: link.OpBeat})
			s.fresh.Store(m.Fresh)
		}
	}()
	s.awaitOffer()
	return s
}

func (s *fakeSupervisor) awaitOffer() {
	s.n.t.Helper()
	wait.Until(s.n.t, "an offer", func() bool {
		for _, cp := range s.n.worker().Copies {
			if cp.Node == s.n.self && cp.State == fsm.CopyOffered {
				return true
			}
		}
		return false
	})
}

func (s *fakeSupervisor) expect(op string) link.Message {
	s.n.t.Helper()
	select {
	case m := <-s.heard:
		if m.Op != op {
			s.n.t.Fatalf("the supervisor is told %+v, want %s", m, op)
		}
		return m
	case <-time.After(wait.Patience):
		s.n.t.Fatalf("the supervisor isn't told %s: %+v", op, s.n.worker())
		return link.Message{}
	}
}

func (n *bedNode) worker() (c fsm.Consumer) {
	n.View(func(s *fsm.State) { c, _ = s.Bot(bedBot).Consumer(fsm.WorkerConsumer) })
	return c
}

func (b *bed) restartWorker() {
	ref := fsm.ConsumerRef{Bot: bedBot, Consumer: fsm.WorkerConsumer}
	b.must(&fsm.RestartConsumer{ConsumerRef: ref, Version: b.nodes[0].worker().Version + 1})
}

// fakeCopy is a program with an add-on.
type fakeCopy struct {
	*client
	s      *fakeSupervisor
	id     uint64
	key    string
	addon  *link.Conn
	guilds []string    // the first GUILD_CREATEs
	events chan tagged // the later events
	late   bool        // its requests are for finished events
}

// tagged is an event as an add-on reads it.
type tagged struct {
	message
	Botnode struct {
		Pos       uint64
		Key, Mode string
	}
	Active             bool
	Run, Drop, Confirm []uint64
}

// String is what tests compare.
func (e tagged) String() string {
	switch {
	case e.Active:
		return "active"
	case e.Confirm != nil:
		return "confirm"
	case e.T == "BOTNODE":
		return fmt.Sprint("run ", len(e.Run), ", drop ", len(e.Drop))
	case e.content() != "":
		return e.Botnode.Mode + " " + e.content()
	}
	return e.Botnode.Mode + " " + e.T
}

// launch runs the copy that the supervisor is told to start, until its library is ready.
func (s *fakeSupervisor) launch() *fakeCopy {
	s.n.t.Helper()
	start := s.expect(link.OpStart)
	c := &fakeCopy{s: s, id: start.Copy, key: start.Key, events: make(chan tagged, 10_000)}
	c.addon, _ = s.n.greet(link.PathAddon, c.key, link.Message{Library: "none", Confirms: s.confirms, Process: s.process})
	c.client = s.n.dial("v=10")
	c.catchesUp = true
	c.send(discord.OpIdentify, fmt.Sprintf(`{"token":%q,"intents":%d}`, c.key, discord.IntentsAll&^s.lacks))
	for range c.isReady().Guilds {
		c.guilds = append(c.guilds, string(c.event(discord.EventGuildCreate).D))
	}
	go c.readEvents()
	_ = c.addon.Send(link.Message{Op: link.OpReady, Shards: []int{0}, Busy: s.busy})
	return c
}

// readEvents answers pings too, and ends with the connection.
func (c *fakeCopy) readEvents() {
	defer close(c.events)
	for m, err := c.read(); err == nil; m, err = c.read() {
		e := tagged{}
		_ = json.Unmarshal(m.D, &e)
		e.message = m
		c.events <- e
	}
}

// gets reads events, and returns the last one.
func (c *fakeCopy) gets(want ...string) (e tagged) {
	c.t.Helper()
	for _, w := range want {
		if e = <-c.events; e.String() != w {
			c.t.Fatalf("got %q, want %q of %q: %+v", e, w, want, c.s.n.worker())
		}
	}
	return e
}

func (c *fakeCopy) done(events ...tagged) {
	m := link.Message{Op: link.OpDone}
	for _, e := range events {
		m.Events = append(m.Events, e.Botnode.Pos)
	}
	_ = c.addon.Send(m)
}

// exit ends the process once the supervisor is told to stop it, and returns that order.
func (c *fakeCopy) exit() link.Message {
	c.t.Helper()
	stop := c.s.expect(link.OpStop)
	c.kill()
	return stop
}

func (c *fakeCopy) kill() {
	_ = c.addon.Close()
	c.drop()
	_ = c.s.conn.Send(link.Message{Op: link.OpEnded, Copy: c.id, Why: "signal: killed"})
}

// crash kills the process, and returns the next copy of its supervisor.
func (c *fakeCopy) crash() *fakeCopy {
	c.t.Helper()
	_ = c.addon.Close()
	wait.Until(c.t, "the crash", func() bool {
		w := c.s.n.worker()
		cp, _ := w.Copy(c.id)
		return cp.State == fsm.CopyStopping
	})
	c.kill()
	return c.s.launch()
}
