package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/network/authlimit"
	"github.com/botnode/botnode/proxy/clients"
)

const (
	// leavingWait is how long an IDENTIFY or RESUME waits at a node that is drained or stopping.
	leavingWait = time.Second
	// refusedWait is how long a client waits to learn that the cluster has refused its session, since it is likely to
	// try again at once.
	refusedWait = 2 * time.Second
)

// identifyData is the d of an op 2 (events/gateway-events.mdx, "Identify"). A server may ignore the
// request for payload compression, so compress isn't read.
type identifyData struct {
	Token          string          `json:"token"`
	Intents        *int64          `json:"intents"`
	Shard          []int64         `json:"shard"`
	LargeThreshold int64           `json:"large_threshold"`
	Presence       json.RawMessage `json:"presence"`
}

// identify answers IDENTIFY (op 2). The steps that may wait run outside the connection's loop.
func (c *conn) identify(d []byte) {
	var p identifyData
	if json.Unmarshal(d, &p) != nil {
		c.end(closing(discord.CloseDecodeError, "malformed IDENTIFY payload"))
		return
	}
	shard, shards, refusal := checkShard(p.Shard)
	if refusal != nil {
		c.end(refusal)
		return
	}
	c.phase = opening
	c.s.admission.busy(c.slot, true)
	c.runAsync(func(ctx context.Context) func() {
		client, refusal := c.authenticate(ctx, p.Token)
		if refusal != nil {
			return c.refused(refusal)
		}
		if client.Copy != 0 { // a worker
			if refusal := c.followIntents(client, p.Intents); refusal != nil {
				return c.refused(refusal)
			}
			c.awaitAllGuilds(client.Bot)
			// That may have taken longer than actTimeout, so the next steps get a new timeout.
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(c.ctx, actTimeout)
			defer cancel()
		}
		sess := &session{client: client, filter: filter{shard: int(shard), shards: int(shards)}}
		if refusal := c.awaitBot(ctx, sess); refusal != nil {
			return c.refused(refusal)
		}
		if refusal := c.grantIntents(ctx, sess, p.Intents); refusal != nil {
			return c.refused(refusal)
		}
		c.awaitGuilds(ctx, sess)
		return c.open(ctx, sess, &p)
	})
}

// refused returns what the loop runs when an IDENTIFY or RESUME has failed.
func (c *conn) refused(e *ending) func() {
	return func() {
		c.phase = waiting
		c.heldCommands = nil
		c.s.admission.busy(c.slot, false)
		c.identifyTimer.Reset(c.s.o.times.identify)
		c.end(e)
	}
}

// authenticate looks up the client key that a client has sent as its token. A key counts as wrong only after the
// cluster has confirmed that it is unknown. The more wrong keys an address has sent, the longer the refusal is delayed.
func (c *conn) authenticate(ctx context.Context, token string) (clients.Client, *ending) {
	if e := c.awaitServing(ctx); e != nil {
		return clients.Client{}, e
	}
	var client clients.Client
	known := false
	may, err := c.s.keys.CheckSynced(ctx, func() bool {
		client, known = c.s.keys.Lookup(token)
		return known && client.Rights.Has(fsm.RightEvents)
	})
	switch {
	case may:
		c.allowKeyless(client)
		return client, nil
	case err != nil:
		return clients.Client{}, reconnectElsewhere(
			"this node doesn't know the client key and can't reach a quorum to check it; reconnect")
	}
	_ = pause.For(ctx, c.s.attempts.wrong(c.addr, time.Now()))
	if known {
		return clients.Client{}, closing(discord.CloseAuthenticationFailed,
			`the client key lacks the "events" right`)
	}
	return clients.Client{}, closing(discord.CloseAuthenticationFailed, "the token is not a client key of this cluster")
}

// allowKeyless lets the client's address send the REST requests that libraries send without a key, such as answers to
// interactions. A bot that has just moved to this node may send no other request that would show its key.
func (c *conn) allowKeyless(client clients.Client) {
	c.s.api.AllowKeyless(authlimit.NetOf(c.ws.RemoteAddr().String()), client, time.Now())
}

// grantIntents gives a session the intents that its client asks for, if the bot has them.
func (c *conn) grantIntents(ctx context.Context, sess *session, want *int64) (refusal *ending) {
	_, err := c.s.keys.CheckSynced(ctx, func() bool {
		var has discord.Intents
		c.viewBot(sess, func(b *fsm.Bot) { has = discord.Intents(b.Config.Intents) })
		if sess.client.IsExec {
			// A script asks for its library's default intents. It gets no events, so it misses nothing without them.
			// But its library would wait for the members, so a privileged intent that the bot lacks is refused.
			has |= ^discord.IntentsPrivileged
		}
		sess.intents, refusal = checkIntents(want, has)
		return refusal == nil
	})
	if err != nil {
		return reconnectElsewhere(
			"can't check that the bot has the requested intents: this node can't reach a quorum; reconnect")
	}
	return refusal
}

// awaitServing waits until this node may serve clients.
func (c *conn) awaitServing(ctx context.Context) *ending {
	// Wait even if the node is leaving: a client that knows no other node would reconnect at once.
	err := poll(ctx, leavingWait, c.s.o.Backend.Serving)
	if err != nil && !errors.Is(err, ErrLeaving) {
		err = poll(ctx, c.s.o.times.serve, c.s.o.Backend.Serving)
	}
	if err != nil {
		return reconnectElsewhere("this node is unavailable: " + err.Error())
	}
	return nil
}

// pollEvery is the interval at which a condition is checked.
const pollEvery = 50 * time.Millisecond

// poll waits until cond returns nil, or returns cond's last error after the timeout.
func poll(ctx context.Context, most time.Duration, cond func() error) error {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	return pause.Try(ctx, pollEvery, cond)
}

// open begins a new session. It returns the function that the loop has to run next.
func (c *conn) open(ctx context.Context, sess *session, p *identifyData) func() {
	sess.largeThreshold = checkThreshold(p.LargeThreshold)
	b := &burst{namesShard: len(p.Shard) > 0}
	open := c.openSession
	if catchesUp(sess.client) {
		open = c.openCopy
	} else if sess.client.IsExec {
		open = c.openExec
	}
	if refusal := open(ctx, sess, b); refusal != nil {
		return c.refused(refusal)
	}
	b.deadline = time.Now().Add(c.s.o.times.begin)
	return func() {
		c.start(sess, b, sending)
		// A bad presence isn't worth ending the session.
		if presence, err := readPresence(p.Presence); err == nil && !jsonscan.IsNull(p.Presence) {
			c.updatePresence(func(ctx context.Context) { c.setPresence(ctx, sess.client.Bot, p.Shard, presence) })
		}
	}
}

// openSession commits a new session, and then takes the snapshot for its burst. The order matters: the journal keeps
// the events that the session wants only from the commit on, so an earlier snapshot would miss some.
func (c *conn) openSession(ctx context.Context, sess *session, b *burst) *ending {
	cs := fsm.ClientSession{
		SID: newSID(), Key: sess.client.Name, Shard: uint32(sess.shard),
		Shards: uint32(sess.shards), Intents: uint64(sess.intents),
		Node: c.s.o.Backend.Self(), Conn: rand.Uint64(), Until: c.s.o.Backend.Wall().Add(sessionLife).UnixMilli(),
	}
	var res fsm.Result
	var err error
	for range openTries {
		res, err = c.s.o.Backend.Apply(ctx, func(st *fsm.State) fsm.Command {
			cmd := &fsm.OpenClient{Bot: sess.client.Bot, Session: cs}
			if b := st.Bot(sess.client.Bot); b != nil {
				cmd.Room = burstReserve(b.Cache(), &sess.filter)
				cmd.Gaps = b.OpenMark()
			}
			return cmd
		})
		if err != nil || res.Code != fsm.Conflict {
			break
		}
		// The bot has had a gap meanwhile, or a session has ended. So the next try proposes another session.
		cs.SID = newSID()
		cs.Conn = rand.Uint64()
	}
	if e := c.refusal(ctx, res, err); e != nil {
		return e
	}
	stored := c.takeSnapshot(sess, cs.SID, res.Version, b)
	if stored == nil {
		return notStarted()
	}
	b.findGuilds(sess)
	return stored.numbers.begin(ctx, c, b)
}

func notStarted() *ending { return dropped("failed to start the session; reconnect") }

// openTries bounds the proposals of a session. A proposal conflicts if, before it is applied, another session ends or
// the bot has a gap, which means that it may have lost events.
const openTries = 20

// refusal turns a command's failure into an ending. It returns nil for success.
func (c *conn) refusal(ctx context.Context, res fsm.Result, err error) *ending {
	if err == nil && res.Code == fsm.OK {
		return nil
	}
	_ = pause.For(ctx, refusedWait)
	if err != nil {
		c.log.Warn("failed to commit a gateway client's session to the cluster",
			zap.String("code", "proxy_no_answer"), zap.Error(err))
		return reconnectElsewhere("the cluster didn't respond; reconnect")
	}
	return reconnectElsewhere("the cluster rejected the session: " + res.Msg)
}

// burstReserve returns how many sequence numbers to reserve for a session's burst. It includes a margin, since
// guilds may arrive before the session is opened.
func burstReserve(c *cache.Cache, f *filter) uint32 {
	n := uint32(0)
	c.HomeGuilds(func(guild discord.Snowflake, _ bool) bool {
		if f.owns(guild) {
			n++
		}
		return true
	})
	return 2*n + spareRoom
}

// spareRoom is the least that burstReserve reserves.
const spareRoom = 64

// takeSnapshot takes the snapshot for a new session's burst. It returns nil if the session is gone already.
func (c *conn) takeSnapshot(sess *session, sid string, attach uint64, burst *burst) (stored *storedSession) {
	c.viewState(sess.client.Bot, func(st *fsm.State, b *fsm.Bot) {
		if cs, found := b.ClientSession(sid); found {
			stored = sess.store(&cs, attach, b, st.Generation)
			stored.next = b.LastPos + 1
			burst.sid = sid
			burst.frozen = b.Cache().Freeze()
			burst.application = b.Application
		}
	})
	return stored
}

// start installs a session on the connection, and handles the commands that came while it was opening.
func (c *conn) start(sess *session, b *burst, p phase) {
	sess.mode.start(c)
	c.sess = sess
	c.burst = b
	c.phase = p
	c.s.admission.markIdentified(c.slot)
	held := c.heldCommands
	c.heldCommands = nil
	for _, f := range held {
		c.handle(f)
	}
}
