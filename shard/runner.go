package shard

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// bufferBytes is how much a shard may have read and not committed before it
// stops reading from its socket.
const bufferBytes = 4 * fsm.MaxBatch

// runner carries out one Owner's actions. Its goroutine is the only one that
// touches the Owner.
type runner struct {
	m   *Manager
	bot *BotOptions
	ref fsm.ShardRef
	log *zap.Logger
	ctx context.Context

	owner  *protocol.Owner
	events chan protocol.Input      // from the connection; bounded, for back-pressure
	mail   *mailbox[protocol.Input] // from all other sources
	wg     sync.WaitGroup           // the goroutines that the runner started
	link   *link                    // the shard's connection, or nil
	next   *link                    // the successor session's connection, or nil
	takes  takeoverRecorder         // measures how long the shard was without events
	told   ownerSilent              // what the owner said before the newest announced move

	latency atomic.Int64  // round trip of the last heartbeat, in nanoseconds
	read    atomic.Uint64 // events read from the socket
	moved   atomic.Bool   // the applied state of the shard may have changed
	status  atomic.Pointer[Status]
	beat    atomic.Pointer[heartbeat]
	failure atomic.Pointer[string] // why Discord rejected the bot permanently
	refused atomic.Pointer[string] // why Discord rejected the successor session
	conn    atomic.Pointer[gateway.Conn]

	permitAt atomic.Int64 // Time until which the leader gives no permit

	flushes []flush
	showing showing
	here    bool          // OnLive was called for the shard, and OnGone not yet
	stepped protocol.Time // of the owner's last step
	looked  protocol.Time // when a full backlog was last checked
	ended   uint64        // id of the last Lost or Succeed proposal that was logged
}

// heartbeat is the sequence that a connection's heartbeats carry now.
type heartbeat struct {
	conn uint64
	seq  int64
	ok   bool
}

// Status is what a node knows of a shard that it runs.
type Status struct {
	Phase    protocol.Phase
	Next     protocol.Phase // phase of the successor session
	Mine     bool
	Full     bool // the bot's backlog keeps the shard from being read
	Buffered int
	Latency  time.Duration
	Read     uint64
	Fatal    string
	Refused  string // why Discord rejected the successor session
	Takeover *Takeover
	// Withheld are the configured intents that the shard does without, because Discord refuses them.
	Withheld discord.Intents
	// Contested: the session is lost right after each RESUME, probably to another cluster.
	Contested bool
	NextTry   time.Time // a disconnected shard's next attempt; zero if that is now or unknown

	silent protocol.Time // since when the shard has had no events; 0 while they flow
}

func newRunner(m *Manager, bot *BotOptions, ref fsm.ShardRef) *runner {
	r := &runner{
		m: m, bot: bot, ref: ref, ctx: m.ctx,
		log: m.log.With(zap.String("bot", ref.Bot), zap.Uint32("shard", ref.Shard.Index)),
		owner: &protocol.Owner{
			Bot: ref.Bot, Shard: ref.Shard, Self: m.o.Self, Timing: m.o.Timing, Rand: rand.Float64,
		},
		events: make(chan protocol.Input, 1024),
		mail:   newMailbox[protocol.Input](),
	}
	r.status.Store(&Status{})
	r.beat.Store(&heartbeat{})
	r.moved.Store(true)
	return r
}

// touch tells the runner that the applied state of its shard has changed.
func (r *runner) touch() {
	r.moved.Store(true)
	r.mail.poke()
}

// fatal records why Discord rejects the bot permanently. Package node reports it, with advice.
func (r *runner) fatal(c gateway.Closure) {
	r.failure.Store(new(reasonOf(c)))
}

// reasonOf names why a connection was closed.
func reasonOf(c gateway.Closure) string {
	if c.Code != 0 {
		return c.Code.String()
	}
	return c.Cause
}

func (r *runner) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		r.look()
		timer.Reset(r.wait())
		events := r.events
		if !r.reading() {
			events = nil
		}
		select {
		case <-r.ctx.Done():
			r.unlink(false)
			r.unlinkNext(false)
			r.left()
			r.wg.Wait()
			return
		case <-r.mail.wake:
			r.refresh()
			for _, in := range r.mail.take() {
				r.step(in)
			}
		case in := <-events:
			r.refresh()
			r.step(in)
			r.drain()
		case <-timer.C:
			r.refresh()
			r.step(protocol.Tick{})
			if r.showing.behind {
				r.showPresence()
			}
		}
		r.endFlushes()
		r.publish()
	}
}

// drain handles the other queued inputs, so that status and timers are not recomputed for every event.
func (r *runner) drain() {
	for range cap(r.events) {
		if !r.reading() {
			return
		}
		select {
		case in := <-r.events:
			r.step(in)
		default:
			return
		}
	}
}

// wait returns the time until the owner's next Tick.
func (r *runner) wait() time.Duration {
	now := r.m.now()
	wait := time.Second
	// The owner knows nothing of the time since its last step, in which a deadline may have passed.
	if at, ok := r.owner.Deadline(r.stepped); ok {
		wait = min(wait, max(at-now, 0))
	}
	return wait
}

// refresh gives the owner the applied state, if it may have changed.
func (r *runner) refresh() {
	r.owner.SetFresh(r.m.freshUntil())
	if !r.moved.Swap(false) {
		return
	}
	v := r.m.view(r.ref)
	r.takes.applied(r.m.now(), v, r.m.o.Self)
	r.step(protocol.Applied{View: v, FreshUntil: r.m.freshUntil()})
	if v.Owner != r.m.o.Self {
		r.left()
	}
	r.showPresence()
}

func (r *runner) step(in protocol.Input) {
	switch in := in.(type) {
	case mark:
		close(in.reached)
		return
	case flush:
		r.beginFlush(in)
		return
	case ownerSilent:
		r.told = in
		return
	case protocol.Announced:
		r.askOwner(in.Epoch)
	}
	before, now := r.owner.Phase(), r.m.now()
	r.stepped = now
	r.takes.read(in, r.owner.Conn())
	for _, a := range r.owner.Step(now, in) {
		r.perform(a)
	}
	if after := r.owner.Phase(); after != before {
		r.log.Debug("shard connection changed", zap.Stringer("phase", after))
		if after == protocol.Live {
			r.live(now)
		} else if before == protocol.Live && r.takes.silent == 0 {
			r.takes.silent = now
		}
	}
	if t := r.takes.complete(now); t != nil {
		r.m.o.Metrics.TookOver(r.ref.Bot, t.Why.String(), t.Gap, t.Replayed)
		r.arrived(*t)
	}
}

// live is called when the shard's events begin to flow.
func (r *runner) live(now protocol.Time) {
	if r.takes.failover() {
		r.takes.silent = r.failedAt()
	}
	if t := r.takes.live(now, r.log); t != nil {
		r.m.o.Witness.Arrived(r.ref, *t)
	}
	r.failure.Store(nil)
	r.showPresence()
}

// arrived and left tell the program whether the shard is this node's.
func (r *runner) arrived(t Takeover) {
	r.left() // the shard may have left and returned between two refreshes
	if r.here = true; r.bot.OnLive != nil {
		r.bot.OnLive(r.ref.Shard, t)
	}
}

func (r *runner) left() {
	if r.here && r.bot.OnGone != nil {
		r.bot.OnGone(r.ref.Shard)
	}
	r.here = false
}

func (r *runner) perform(a protocol.Action) {
	switch a := a.(type) {
	case protocol.Dial:
		r.dial(a)
	case protocol.Drop:
		if r.next != nil && r.next.id == a.Conn {
			r.unlinkNext(a.End)
		} else {
			r.unlink(a.End)
		}
	case protocol.Inherit:
		r.inherit()
	case protocol.Prepare:
		r.m.prepare(fsm.ShardRef{Bot: r.ref.Bot, Shard: a.Shard}, false)
	case protocol.PassOn:
		r.m.prepare(fsm.ShardRef{Bot: r.ref.Bot, Shard: a.Shard}, true)
	case protocol.CatchUp:
		r.speak(a.Conn, (*gateway.Conn).CatchUp)
	case protocol.Resume:
		r.log.Info("resuming session", zap.Int64("seq", a.Seq))
		r.met(GatewayResume)
		r.showing.raw = nil // the resumed session's presence is unknown
		r.speak(a.Conn, func(c *gateway.Conn) { c.Resume(a.SID, a.Seq) })
	case protocol.Identify:
		r.log.Info("identifying")
		r.m.stats.Identifies.Add(1)
		r.met(GatewayIdentify)
		id := r.m.identify(fsm.ShardRef{Bot: r.ref.Bot, Shard: a.Shard}, a.Intents)
		if l := r.next; l != nil && l.id == a.Conn {
			l.identified, l.presence = r.m.now(), id.Presence
		} else {
			r.showing.identified(r.m.now(), id.Presence)
		}
		r.speak(a.Conn, func(c *gateway.Conn) { c.Identify(id) })
	case protocol.Propose:
		id := a.ID
		if c, ok := a.Cmd.(*fsm.Succeed); ok && id != r.ended {
			r.ended = id // don't log retries
			r.tellCalls(c.To)
		}
		if _, lost := a.Cmd.(*fsm.Lost); lost && id != r.ended {
			r.ended = id // don't log retries
			r.log.Warn("discord has ended the session, or doesn't resume it; a new one begins, and events in between are lost",
				zap.String("code", "session_lost"))
		}
		r.submit(a, func(res fsm.Result, err error) {
			large := errors.Is(err, ErrTooLarge)
			if large {
				r.tooLarge(a.Cmd, err)
			}
			r.mail.push(protocol.Answered{ID: id, Unknown: err != nil && !large, TooLarge: large, Result: res})
		})
	case protocol.AskPermit:
		r.askPermit(message{Kind: msgAsk, Key: a.Key, Epoch: a.Epoch, Ask: a.Ask})
	case protocol.Prepared:
		r.tell("", message{Kind: msgPrepared, Epoch: a.Epoch})
	case protocol.Late:
		r.log.Warn("discord answers heartbeats, and hasn't begun the session that it was asked for; the connection waits",
			zap.String("code", "ready_late"), zap.Duration("after", r.m.o.Timing.Late), zap.Duration("until", r.m.o.Timing.Ready))
	case protocol.Contested:
		r.log.Warn("the session is taken away right after each RESUME, probably by another cluster; the waits grow",
			zap.String("code", "session_contested"))
	case protocol.Stranded:
		if !a.Again {
			r.log.Warn("this node doesn't reach Discord's gateway; if another one does the shard goes there",
				zap.String("code", "shard_stranded"), zap.Duration("after", r.m.o.Timing.Unreached))
		}
		r.tell("", message{Kind: msgStranded, Epoch: a.Epoch})
	case protocol.Released:
		r.tell(a.To.ID, message{Kind: msgReleased, Epoch: a.Epoch})
	}
}

// tell sends a message about the shard to a node, or to the leader if to is "". Delivery is best effort: the rules
// repeat what has to arrive.
func (r *runner) tell(to string, msg message) { r.call(to, msg, func([]byte) {}) }

// call is like tell, and passes the answer to answered.
func (r *runner) call(to string, msg message, answered func([]byte)) {
	r.wg.Go(func() {
		if answer, ok := r.m.sendAbout(r.ref, to, msg, r.log); ok {
			answered(answer)
		}
	})
}

// met counts a connection event, one of the Gateway constants, in the metrics.
func (r *runner) met(what string) { r.m.o.Metrics.Gateway(r.ref.Bot, what) }

func (r *runner) publish() {
	st := Status{
		Phase: r.owner.Phase(), Next: r.owner.Successor(), Mine: r.owner.Mine(), Full: r.owner.Full(), Buffered: r.owner.BufferedEvents(),
		Latency: time.Duration(r.latency.Load()), Read: r.read.Load(), Takeover: r.takes.last, NextTry: r.nextTry(),
		Withheld:  r.owner.Withheld(),
		Contested: r.owner.Contested(r.m.now()),
		silent:    r.takes.silent,
	}
	if n := st.Read - r.status.Load().Read; n > 0 {
		r.m.o.Metrics.EventsRead(r.ref.Bot, n)
	}
	if f := r.failure.Load(); f != nil && r.owner.Stopped() {
		st.Fatal = *f
	}
	if f := r.refused.Load(); f != nil {
		st.Refused = *f
	}
	hb := heartbeat{conn: r.owner.Conn()}
	hb.seq, hb.ok = r.owner.HeartbeatSeq(hb.conn)
	if *r.beat.Load() != hb {
		r.beat.Store(&hb)
	}
	old := r.status.Load()
	if *old != st {
		r.status.Store(&st)
	}
	if st.Full && !old.Full {
		signal(r.m.paused) // have watchBacklog log it at once
	}
}
