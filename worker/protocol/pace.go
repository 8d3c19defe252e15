package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
)

// Most bots read a value, await something, and save the value. That is safe while commands come as far apart as people
// send them. It loses updates if all the events that have waited during a restart begin at once. So such a backlog is
// paced: an event waits while an earlier event of the backlog still has work left, but at most for the time that lay
// between the two events at Discord. The backlog should be worked off at least twice as fast as it built up. If the
// whole wait would make it slower than that, the event waits only half as long.
//
// For example, two commands were sent 400 ms apart during a restart. The second begins as soon as the first has no work
// left. If the first is still at work, the second begins 400 ms after it, or 200 ms after it if the catch-up is behind.

const (
	// lateAfter is the delay since Discord sent an event, from which the event counts as late, and so as part of a
	// backlog. An event's usual way through the cluster takes less time.
	lateAfter = 500 * time.Millisecond
	// longestPaceWait bounds the wait, counted from the earlier event's beginning. The earlier event may itself be
	// waiting for the later one, as a question waits for its answer.
	longestPaceWait = time.Second
	// paceSlack is how far the catch-up may lag behind a replay of the backlog at twice the original speed, before the
	// waits are cut to half. So the events of a short backlog get their whole waits.
	paceSlack = time.Second
	// shortestPaceWait lets events that came close together begin together, since each wait costs a step.
	shortestPaceWait = 10 * time.Millisecond
	// Catching up may take long after a long outage, or when Discord replays one shard after the other. So the waits
	// are halved after each period that is about as long as the outage was. These two constants bound that period.
	shortestHalvingPeriod = 5 * time.Second
	longestHalvingPeriod  = 2 * time.Minute
	// maxHalvings is the number of halvings after which events are no longer paced, so that a slow program catches up.
	maxHalvings = 6
	// longestLimitWait is the longest rate limit that events wait for. The limits on a bot's usual answers reset
	// sooner.
	longestLimitWait = 10 * time.Second
	// halvingsWithLimitWaits is the number of halvings after which events no longer wait for rate limits.
	halvingsWithLimitWaits = 2
	// sameBurst is how close together two events must have been read to count as part of one replay by Discord.
	sameBurst = time.Second
)

// pace keeps the events of a copy's backlog apart. It has two states: in time, and catching up.
type pace struct {
	catchUp *catchUp     // nil while the copy is in time
	working []pacedEvent // the paced events that may have work left, the oldest first
	// lastRead has the last message or interaction of each shard, whose id tells when Discord first sent it.
	lastRead map[fsm.ShardKey]readTime
	// newest is the latest time at which Discord has sent an event that has begun.
	newest int64
}

// readTime says when the cluster read an event, and how long after Discord had sent it. Both are in milliseconds.
type readTime struct{ at, delay int64 }

// sendTime says when Discord first sent an event of a shard. newest is the latest such time of all events up to this
// one. Both are in Unix milliseconds.
type sendTime struct {
	shard          fsm.ShardKey
	sentAt, newest int64
}

// countedSince returns how much of the time between an earlier event and this one always counts for a wait. The journal
// isn't in the order of sending: if one shard lags, its events alternate with newer ones of other shards. Waiting for
// that lag at each such switch would make the catch-up many times slower than the events came. So between shards, only
// time counts that no event has reached before.
func (t sendTime) countedSince(earlier sendTime) time.Duration {
	if t.shard == earlier.shard {
		return millis(t.sentAt - earlier.sentAt).Abs()
	}
	return millis(t.newest - earlier.newest)
}

// catchUp lasts from a late event until the copy is in time again.
type catchUp struct {
	began Time
	// outage is how late the oldest event was when the catch-up began.
	outage time.Duration
	// lastLateAt is when the copy last came to a late event.
	lastLateAt Time
	// limitedUntil is when the rate limits end that the catch-up has used up.
	limitedUntil Time
}

// pacedEvent is an event that later events may have to wait for.
type pacedEvent struct {
	pos   uint64
	came  sendTime
	began Time
	// limitedUntil is until when the event's requests may have to wait for a rate limit.
	limitedUntil Time
}

// isDueInPace reports whether the pace lets an event begin now. came is for beginPaced.
func (c *WorkerCopy) isDueInPace(e *Event) (came sendTime, isDue bool) {
	if !c.settings.Pace {
		return came, true
	}
	p := &c.pace
	at := c.host.at
	sentAt := p.sentAt(e.Entry)
	came = sendTime{shard: e.Shard, sentAt: sentAt, newest: max(p.newest, sentAt)}
	delay := millis(at.Wall - sentAt)
	// A standby takes over so quickly that the events which have waited for it are still in time.
	waitedForStart := c.status.cameBeforeTakeover(e.Pos) && !c.Standby
	if delay >= lateAfter || waitedForStart {
		p.noteLate(delay, at.Now)
	}
	if earliest := p.earliestBeginning(came, delay, at.Now); !c.host.due(earliest) {
		p.beginCatchUp(at.Now) // the events behind this one get late too
		return came, false
	}
	return came, true
}

// beginPaced records that an event begins.
func (c *WorkerCopy) beginPaced(e *Event, came sendTime) {
	p := &c.pace
	p.newest = came.newest
	if p.isCatchingUp() && p.halvings(c.now()) < maxHalvings {
		paced := pacedEvent{pos: e.Pos, came: came, began: c.now(), limitedUntil: p.catchUp.limitedUntil}
		p.working = append(p.working, paced)
		e.stream.order(orders{Pace: []uint64{e.Pos}}) // the add-on is to report when the event has no work left
	}
}

// NoteRateLimit records that one of the copy's requests has used up a rate limit, which resets after some time.
func (c *WorkerCopy) NoteRateLimit(resetAfter time.Duration) {
	c.pace.noteRateLimit(resetAfter, c.now())
}

func (p *pace) isCatchingUp() bool { return p.catchUp != nil }

func (p *pace) beginCatchUp(now Time) {
	if !p.isCatchingUp() {
		p.catchUp = &catchUp{began: now}
	}
}

func (p *pace) noteLate(delay time.Duration, now Time) {
	p.beginCatchUp(now)
	p.catchUp.lastLateAt = now
	// The first event of a replay may have no time in its id, so only a later one may tell how long the outage was.
	p.catchUp.outage = max(p.catchUp.outage, delay-(now-p.catchUp.began))
}

// reachedEnd is called when no event waits. The catch-up ends then, unless a late event may still be at work, or a rate
// limit is still used up.
func (p *pace) reachedEnd(now Time) {
	if p.isCatchingUp() && now >= max(p.catchUp.lastLateAt+longestPaceWait, p.catchUp.limitedUntil) {
		p.catchUp = nil
	}
}

// noteRateLimit makes later events wait for a rate limit. Catching up can use up a limit that the same commands would
// not have reached at their original speed. A command that is usually quick then waits for seconds between reading a
// value and saving it. Libraries wait for limits in queues of their own, so the node can't tell which command waits,
// and assumes that each recent one does.
func (p *pace) noteRateLimit(resetAfter time.Duration, now Time) {
	if !p.isCatchingUp() || p.halvings(now) >= halvingsWithLimitWaits || resetAfter > longestLimitWait {
		return
	}
	until := now + resetAfter
	p.catchUp.limitedUntil = max(p.catchUp.limitedUntil, until)
	for i := range p.working {
		if e := &p.working[i]; now-e.began < longestPaceWait {
			e.limitedUntil = max(e.limitedUntil, until)
		}
	}
}

// sentAt returns when Discord first sent an event, in Unix milliseconds. The time at which the cluster read the event
// doesn't tell that after an outage, when Discord replays the missed events in one burst. Messages and interactions
// have the time in their ids. Any other event is taken to be as late as the last message or interaction of its burst.
func (p *pace) sentAt(e *fsm.Entry) int64 {
	if e.Type == discord.EventMessageCreate || e.Type == discord.EventInteractionCreate {
		if id := discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "id"))); id != 0 {
			if p.lastRead == nil {
				p.lastRead = map[fsm.ShardKey]readTime{}
			}
			p.lastRead[e.Shard] = readTime{at: e.At, delay: e.At - id.Time().UnixMilli()}
		}
	}
	if last := p.lastRead[e.Shard]; millis(e.At-last.at).Abs() < sameBurst {
		return e.At - last.delay
	}
	return e.At
}

// earliestBeginning returns when an event may begin, unless the events before it run out of work sooner. Discord first
// sent the event delay ago.
func (p *pace) earliestBeginning(came sendTime, delay time.Duration, now Time) (earliest Time) {
	p.working = slices.DeleteFunc(p.working, func(e pacedEvent) bool {
		return now-max(e.began, e.limitedUntil) >= longestPaceWait
	})
	halvings := p.halvings(now)
	// An event may always wait for half of the time that counts since the earlier event (countedSince). Longer waits
	// have a deadline: the time at which the event would be due if the backlog were replayed at a steady speed. That
	// speed is twice the original one for the whole wait, and the original one for a wait for a rate limit.
	var atTwiceTheSpeed, atTheOriginalSpeed Time
	if c := p.catchUp; c != nil {
		sinceFirst := c.outage + (now - c.began) - delay // from the backlog's oldest event to this one, at Discord
		atTheOriginalSpeed = c.began + sinceFirst
		if halvings == 0 {
			atTwiceTheSpeed = c.began + paceSlack + sinceFirst/2
		}
	}
	for _, earlier := range p.working {
		// The later event may have been sent first, since the replay of each shard begins at the start of the outage.
		apart := millis(came.sentAt - earlier.came.sentAt).Abs()
		apart >>= halvings
		half := min(apart/2, longestPaceWait)
		if half < shortestPaceWait {
			continue
		}
		// The event waits for the latest of three times: the end of half the wait, the end of the whole wait, and half
		// a wait after the earlier event's rate limit has reset. The last two are cut off at their deadlines.
		afterWhole := min(earlier.began+min(apart, longestPaceWait), atTwiceTheSpeed)
		afterLimit := min(earlier.limitedUntil+half, atTheOriginalSpeed)
		afterHalf := earlier.began + min(half, (came.countedSince(earlier.came)>>halvings)/2)
		earliest = max(earliest, afterHalf, afterWhole, afterLimit)
	}
	return earliest
}

// halvings returns how often the waits have been halved because catching up takes long.
func (p *pace) halvings(now Time) int64 {
	if !p.isCatchingUp() {
		return 0
	}
	// This is how long a catch-up at twice the original speed lasts, if it has used its slack and users go on.
	plannedLength := p.catchUp.outage + 2*paceSlack
	period := min(max(plannedLength, shortestHalvingPeriod), longestHalvingPeriod)
	return int64((now - p.catchUp.began) / period)
}

// noteIdle records that the events at some positions have no work left, so that nothing waits for them any more.
func (p *pace) noteIdle(positions []uint64) {
	p.working = slices.DeleteFunc(p.working, func(e pacedEvent) bool { return slices.Contains(positions, e.pos) })
}
