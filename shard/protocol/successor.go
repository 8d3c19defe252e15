package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/shard/succession"
)

// A change of intents, or of the number of shards, needs a new session at Discord. To lose no event, the shard's owner
// opens the new session beside the old one, and gets most events twice for a while. It matches the two streams by the
// events' contents (succession.Overlap). Once they agree, it knows the point in the new stream up to which the old
// stream has brought everything. It then proposes Succeed with that point, and when that is applied, it ends the old
// session.
//
// In this file o.conn is the old session's connection, and o.next, often called n, the new one. o.view is what the
// applied state says of the shard. A shard's epoch rises with each new owner, and the generation with each restore of
// the cluster. A node is fresh while a leader has answered it recently. A permit is the leader's permission to send one
// IDENTIFY.

// successor is a new session that will replace the shard's current one, after a change of intents or when the bot gets
// more shards. Both sessions run side by side and their events are compared, until the command Succeed makes the new
// session the shard's. Until then nothing depends on the successor, so it can be dropped at any moment.
type successor struct {
	conn
	to              fsm.ShardKey // the shard of the new session
	prepareSentAt   Time         // when that shard's owner was last told to connect
	url             string
	overlap         *succession.Overlap        // nil before IDENTIFY and once Succeed is proposed
	awaitedGuilds   map[discord.Snowflake]bool // guilds that READY has named and that haven't come yet
	oldIntents      uint64                     // the old session's intents
	oldSeqAtStart   int64                      // the old session's last read sequence when the new one began
	oldDisconnected bool                       // the old session has no connection
	gapless         bool                       // Discord has ended the old session; the new one continues without a gap
	compareAt       Time                       // when the two sessions are compared next
	wakeAt          Time                       // when a Tick is wanted
	lastEventAt     int64                      // when its newest event was read, Unix milliseconds
	probe           catchUpProbe               // the catch-up of both connections
	buf             []bufEvent                 // the new session's events, from the first that may be needed
	bytes           int
	repair          *repair // has the new session's guilds; nil if they are discarded
	proposed        bool    // Succeed was proposed: the session may be the shard's by now
	failures        int
	retryAt         Time
}

const (
	// compareEvery is how often a shard's two sessions are compared.
	compareEvery = 50 * time.Millisecond
	// refusedWait is the wait after Discord has refused a successor. A new configuration or
	// announcement ends it early.
	refusedWait = time.Hour
	// maxSuccessor bounds a successor's buffered bytes.
	maxSuccessor = 64 << 20
)

// successorWanted reports whether a successor is announced, and this node may start it. A repair that is
// under way comes first.
func (o *Owner) successorWanted() bool {
	v := &o.view
	return v.Successor != fsm.ShardKey{} && o.repair == nil && v.SID != "" && o.Mine() && !o.backlogFull
}

// successorIsGapless reports whether the successor can replace a session that Discord has ended, without a gap.
func (o *Owner) successorIsGapless() bool { return o.next.gapless }

// planSuccessor brings the successor in line with the applied state.
func (o *Owner) planSuccessor(now Time) {
	n := &o.next
	if n.phase != Idle && o.successorObsolete() {
		o.keepPermitIfUnanswered(&n.conn)
		o.dropSuccessor(now, false)
	}
	switch n.phase {
	case Idle:
		// A successor starts only beside an old session that is running, and whose READY is applied.
		isDue := o.successorWanted() && o.conn.phase == Live && !o.conn.readyPending && o.fresh(now) && now >= n.retryAt
		if isDue && (!o.repairsCache(o.view.Successor) || o.TakeRepairTurn()) {
			o.connSeq++
			n.conn = conn{
				id: o.connSeq, phase: Dialing, epoch: o.view.Epoch, gen: o.view.Generation,
				general: true, api: o.view.API,
			}
			n.to = o.view.Successor
			o.emit(Dial{Conn: n.id, Next: true})
		}
	case Hello:
		if o.fresh(now) && o.takePermit(now) {
			n.phase = Identifying
			n.bound = true
			n.since = now
			n.intents = o.successorIntents()
			n.oldIntents = o.view.Begun
			n.overlap = succession.New(now, o.Timing.Apart, 0)
			o.emit(Identify{Conn: n.id, Intents: n.intents, Shard: n.to})
		}
	case Identifying:
		if now >= n.since+o.Timing.Answer {
			o.dropSuccessor(now, true)
			return
		}
		o.restartIfDisconnected(now)
	case Live:
		o.compareSessions(now)
	}
}

// successorObsolete reports whether the successor's connection has become useless.
func (o *Owner) successorObsolete() bool {
	n := &o.next
	if n.epoch != o.view.Epoch || n.gen != o.view.Generation {
		return true
	}
	if n.proposed {
		// Succeed is no longer in flight, and promoteSuccessor hasn't made the connection the shard's.
		return o.inflight == nil
	}
	if !o.successorWanted() || n.to != o.view.Successor || n.api != o.view.API {
		return true
	}
	// The old session has ended before the new one could continue it without a gap.
	return o.sessionEnded() && !n.gapless
}

// dropSuccessor drops the new session's connection. It ends the session too, unless Succeed was proposed.
func (o *Owner) dropSuccessor(now Time, failed bool) {
	n := &o.next
	o.emit(Drop{Conn: n.id, End: !n.proposed && n.sid != ""})
	if n.proposed && n.to != o.Shard {
		o.emit(PassOn{Shard: n.to}) // if Succeed commits, that shard resumes the session
	}
	o.resetSuccessor(now, failed)
}

// resetSuccessor resets the successor. It backs off after failures, since each costs a session start.
func (o *Owner) resetSuccessor(now Time, failed bool) {
	var failures int
	var wait Time
	if failed {
		failures = o.next.failures + 1
		wait = min(o.Timing.Identify<<min(failures, 10), o.Timing.Pause)
	}
	o.next = successor{failures: failures, retryAt: now + wait}
}

// stepSuccessor handles an input if it is about the successor's connection, and reports whether it was.
func (o *Owner) stepSuccessor(now Time, in Input) bool {
	n := &o.next
	if n.phase == Idle {
		return false
	}
	switch in := in.(type) {
	case Connected:
		if in.Conn != n.id {
			return false
		}
		n.phase = Hello
	case ReadyRead:
		if in.Conn != n.id {
			return false
		}
		o.successorReady(now, &in)
	case EventRead:
		if in.Conn != n.id {
			return false
		}
		o.successorRead(now, &in)
	case Invalidated:
		if in.Conn != n.id {
			return false
		}
		o.dropSuccessor(now, true)
	case ReconnectAsked:
		if in.Conn != n.id {
			return false
		}
		o.keepPermitIfUnanswered(&n.conn)
		o.dropSuccessor(now, true)
	case Closed:
		if in.Conn != n.id {
			return false
		}
		// If Discord has refused an intent, the next try may do without it, and needn't wait for refusedWait.
		again := n.to != o.Shard && o.withholdIntents(in, &n.conn)
		o.resetSuccessor(now, true)
		n.retryAt = max(n.retryAt, now+o.askedWait(in))
		if in.Verdict == discord.VerdictFatal && !again {
			n.retryAt = now + refusedWait
		}
	case CaughtUp:
		if in.Conn != n.id {
			return false
		}
		n.catchUpAnswered()
	default:
		return false
	}
	return true
}

// successorReady handles the new session's READY, and notes the guilds that READY names.
func (o *Owner) successorReady(now Time, in *ReadyRead) {
	n := &o.next
	if n.phase != Identifying || in.SID == "" {
		o.dropSuccessor(now, true)
		return
	}
	n.phase = Live
	n.sid = in.SID
	n.url = in.URL
	n.lastSeq = in.S
	n.since = now
	n.lastEventAt = in.At
	n.oldSeqAtStart = o.conn.lastSeq
	n.overlap.Begun(now, in.S)
	n.repair = o.beginRepair(in)
	n.awaitedGuilds = make(map[discord.Snowflake]bool)
	_ = jsonscan.Elements(jsonscan.Get(in.Raw, "guilds"), func(g []byte) bool {
		n.awaitedGuilds[discord.Snowflake(jsonscan.ID(jsonscan.Get(g, "id")))] = true
		return true
	}) // anything but a list names no guilds
	n.overlap.Loading(now, n.loading())
}

// loading reports whether the new session still awaits guilds. Without the intent GUILDS none is sent.
func (n *successor) loading() bool {
	return len(n.awaitedGuilds) > 0 && discord.Intents(n.intents).Has(discord.IntentGuilds)
}

// successorRead buffers an event of the new session.
func (o *Owner) successorRead(now Time, in *EventRead) {
	n := &o.next
	if n.phase != Live || in.Event.S <= n.lastSeq {
		return
	}
	ev := bufEvent{Event: in.Event, prev: n.lastSeq, at: in.At}
	n.lastSeq = in.Event.S
	n.lastEventAt = in.At
	if n.overlap != nil {
		n.recordNew(now, &ev)
	}
	n.buf = append(n.buf, ev)
	n.bytes += ev.size()
	if n.bytes > maxSuccessor {
		o.dropSuccessor(now, true)
	}
}

// Successor returns the phase of the successor's connection.
func (o *Owner) Successor() Phase { return o.next.phase }

// sessionEnded reports whether Discord has ended the session that the applied state still has.
func (o *Owner) sessionEnded() bool { return o.lostSID != "" && o.view.SID == o.lostSID }

// discardThrough removes the buffered events up to and including the sequence number s.
func (n *successor) discardThrough(s int64) {
	i := 0
	for ; i < len(n.buf) && n.buf[i].S <= s; i++ {
		n.bytes -= n.buf[i].size()
	}
	n.repair.follow(n.buf[:i])
	if i > 0 {
		left := copy(n.buf, n.buf[i:])
		clear(n.buf[left:])
		n.buf = n.buf[:left]
	}
}

// committed returns the old session's last committed sequence, not counting a batch in flight.
func (o *Owner) committed() int64 {
	switch {
	case len(o.buf) > 0:
		return o.buf[0].prev
	case o.conn.phase == Live:
		return o.conn.lastSeq
	}
	return o.lostSeq
}

// proposeSucceed proposes Succeed when nothing is in flight and the sessions agree, or Timing.Agree has passed.
func (o *Owner) proposeSucceed(now Time) {
	n := &o.next
	if n.overlap == nil || n.phase != Live || o.inflight != nil || now < n.compareAt {
		return
	}
	oldSessionIsLive := o.conn.phase == Live && o.conn.sid == o.view.SID
	if !oldSessionIsLive && !o.sessionEnded() {
		return
	}
	n.overlap.Committed(o.committed())
	if o.committed() < n.oldSeqAtStart {
		return // events from before the new session began, which only the old session has, aren't committed yet
	}
	sure := n.overlap.Ready(now)
	if !sure && now < n.since+o.Timing.Agree {
		n.compareAt = now + compareEvery
		return
	}
	cut := n.overlap.Cut(now)
	n.discardThrough(cut.From)
	n.overlap = nil
	n.awaitedGuilds = nil
	n.proposed = true
	// A new shard's session is another Owner's, which can't have the guilds. If they show more than the old session's
	// did, that shard gets a succession of its own.
	showsMore := n.intents&^n.oldIntents != 0
	o.inflight = o.propose(&fsm.Succeed{
		Bot: o.Bot, Shard: o.Shard, To: n.to, Epoch: o.view.Epoch, After: o.view.Sessions, C: o.committed(),
		SID: n.sid, URL: n.url, S: cut.From, Intents: n.intents, At: n.lastEventAt,
		Unsure: !sure, Owed: fsm.Owing(cut.Owed), // Owed: applied events that the new session has yet to repeat
		AwaitsRepair: n.repair != nil || showsMore,
	})
}

// handleSucceedResult takes the definite answer to Succeed.
func (o *Owner) handleSucceedResult(now Time, f *proposal, r fsm.Result) {
	switch r.Code {
	case fsm.OK, fsm.Old:
		f.scheduleRetry(now + o.Timing.Ask) // retry unless the applied state shows the Succeed first
		o.inflight = f
	case fsm.Gap, fsm.Refused:
		o.next.proposed = false // Succeed was refused, so the session may be ended
		if o.next.phase != Idle {
			o.dropSuccessor(now, true)
		}
	}
}

// promoteSuccessor makes the successor's connection the shard's, once Succeed is applied. The old session's
// uncommitted events are dropped, since the new session has them too.
func (o *Owner) promoteSuccessor(now Time) {
	n := &o.next
	if !n.proposed || n.phase != Live || o.view.SID != n.sid || !o.Mine() ||
		o.view.Epoch != n.epoch || o.view.Generation != n.gen {
		return
	}
	if o.conn.phase != Idle {
		o.emit(Drop{Conn: o.conn.id, End: true})
	}
	o.emit(Inherit{Conn: n.id})
	o.conn = n.conn
	o.buf = n.buf
	o.bufBytes = n.bytes
	o.repair = n.repair
	o.inflight = nil
	o.conn.since = now
	o.bufDueAt = 0
	o.failures = 0
	o.resumeFailures = resumeFailures{}
	o.withheld &^= o.conn.intents
	o.next = successor{}
	o.trim(o.view.C)
}

// successorAt returns when the successor wants a Tick.
func (o *Owner) successorAt() (at Time, waits bool) {
	n := &o.next
	switch {
	case n.phase == Idle:
		return n.retryAt, o.successorWanted()
	case n.phase == Hello && len(o.asks) > 0:
		return o.asks[len(o.asks)-1].at + o.Timing.Ask, true
	case n.phase == Identifying:
		return n.since + o.Timing.Answer, true
	}
	return n.wakeAt, n.overlap != nil
}
