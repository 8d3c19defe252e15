package model

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// client is a bot in another language: a client of the proxy. Like a Discord library, it knows only the id of its
// session and the highest sequence number that it was sent. It starts a new session when it is told to.
type client struct {
	s       *Sim
	id      int
	i, n    int // its virtual shard
	intents discord.Intents

	sid  string
	seq  int64
	gen  uint64 // the generation in which its session began
	at   int    // the index in oracle.commits[gen] of the first commit not yet sent to it
	mark mark   // an earlier position, from which it may resume
	conn *clientConn
}

// mark is where a client was in a session.
type mark struct {
	sid string
	seq int64
	at  int
}

// clientLife is how long a client's session can be resumed after its last heartbeat.
const clientLife = 3 * time.Second

func newClient(s *Sim, id int) *client {
	c := &client{s: s, id: id, n: 1 + s.rng.IntN(2)}
	c.i = s.rng.IntN(c.n)
	c.intents = []discord.Intents{
		discord.IntentGuilds | discord.IntentGuildMessages,
		discord.IntentGuildMessages | discord.IntentGuildMessageTyping,
		discord.IntentGuildMessageTyping,
		discord.IntentGuilds,
	}[s.rng.IntN(4)]
	return c
}

func (c *client) String() string { return fmt.Sprintf("client %d of [%d,%d]", c.id, c.i, c.n) }

// live reports whether the client has a connection that serves its session.
func (c *client) live() bool { return c.conn != nil && c.conn.live }

func (c *client) connectSoon() {
	c.s.after(c.s.between(20*time.Millisecond, 400*time.Millisecond), c.connect)
}

// connect picks a random node, as a load balancer would, and identifies or resumes there.
func (c *client) connect() {
	s := c.s
	if c.conn != nil {
		return
	}
	n := s.nodes[s.rng.IntN(len(s.nodes))]
	if !n.alive || !n.serves() {
		c.connectSoon()
		return
	}
	x := &clientConn{c: c, n: n, life: n.life, number: s.rng.Uint64()}
	c.conn = x
	s.after(2*time.Second, func() {
		if c.conn == x && !x.live {
			c.drop()
		}
	})
	if c.sid == "" {
		s.on(n, s.delay(), x.identify)
		return
	}
	// A client that was restarted may resume from an older sequence number that it has saved.
	if c.mark.sid == c.sid && s.fault(0.2) {
		c.seq = c.mark.seq
		c.at = c.mark.at
	}
	sid := c.sid
	seq := c.seq
	s.tracef("%s resumes %s after %d at %s", c, sid, seq, n.ref)
	s.on(n, s.delay(), func() { x.resume(sid, seq, 0) })
}

// drop is the end of a connection, seen by the client.
func (c *client) drop() {
	c.conn = nil
	c.connectSoon()
}

// begun records that the client has received READY and the other first events of a new session. From now on, the client
// has to be sent every commit from the index at on.
func (c *client) begun(sid string, seq int64, gen uint64, at int) {
	c.sid = sid
	c.seq = seq
	c.gen = gen
	c.at = at
	c.mark = mark{sid, seq, at}
}

// invalidated handles op 9, which tells the client that its session is over.
func (c *client) invalidated() {
	c.s.stats.Anew++
	c.sid = ""
	c.mark = mark{}
	c.drop()
}

// beats sends the connection's heartbeats. Two heartbeats without an answer end the connection.
func (c *client) beats(x *clientConn) {
	s := c.s
	s.after(300*time.Millisecond, func() {
		if c.conn != x {
			return
		}
		x.missed++
		if x.missed > 2 {
			c.drop()
			return
		}
		if s.chance(0.2) {
			c.mark = mark{c.sid, c.seq, c.at}
		}
		if seq := c.seq; x.n.alive && x.n.life == x.life {
			s.on(x.n, s.delay(), func() { x.heartbeat(seq) })
		}
		c.beats(x)
	})
}

// cutClients picks a client, and either breaks its connection or has the client close its session.
func (s *Sim) cutClients() {
	if !s.faults || len(s.clients) == 0 {
		return
	}
	c := s.clients[s.rng.IntN(len(s.clients))]
	if x := c.conn; x != nil && x.live {
		if s.chance(0.1) {
			x.n.propose(&fsm.CloseClient{Bot: botName, SID: x.sid, Attach: x.attach},
				x.n.generation(), func(fsm.Result, bool) {})
			c.sid = ""
		}
		c.drop()
	}
	s.after(s.between(100*time.Millisecond, 1500*time.Millisecond), s.cutClients)
}

// rekey takes the right to events from the clients' key, and gives the right back after a while. From rules version 2
// on, losing the right ends the clients' sessions.
func (s *Sim) rekey() {
	if !s.faults || len(s.clients) == 0 {
		return
	}
	s.putKey(fsm.RightREST)
	s.after(s.between(0, time.Second), func() { s.putKey(fsm.RightEvents | fsm.RightREST) })
	s.after(s.between(time.Second, 4*time.Second), s.rekey)
}

// putKey has an operator set the rights of the clients' key. Once the faults have stopped, the operator keeps restoring
// the full rights, in case a proposal was lost.
func (s *Sim) putKey(rights fsm.Rights) {
	if n := s.someone(); n != nil && n.applied > 0 {
		n.propose(&fsm.PutClientKey{Bot: botName, Key: fsm.ClientKey{Name: clientKey, Rights: rights, At: 1}},
			n.generation(), func(fsm.Result, bool) {})
	}
	if !s.faults {
		s.after(time.Second, func() { s.putKey(fsm.RightEvents | fsm.RightREST) })
	}
}

// clientsOf ends the clients' connections to a node's process that has died.
func (s *Sim) clientsOf(n *node, life uint64) {
	for _, c := range s.clients {
		if x := c.conn; x != nil && x.n == n && x.life == life {
			s.after(s.between(time.Millisecond, 200*time.Millisecond), func() {
				if c.conn == x {
					c.drop()
				}
			})
		}
	}
}
