package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
)

// Most bots read a value, await something, and save it. That is safe at the pace of people, but not when a backlog
// begins at once. So an event waits while a late one before it has work left, for at most the time that lay
// between the two. If the backlog would then shrink more slowly than it has grown, it waits for half of that time.

const (
	// lateAfter is the delay from which an event is part of a backlog. The usual way through the cluster is shorter.
	lateAfter = 500 * time.Millisecond
	// longestPaceWait bounds the wait, counted from the earlier event's beginning: that one may wait for a later one.
	longestPaceWait = time.Second
	// paceSlack is how far a backlog may fall behind twice its original speed. So a short one gets the whole waits.
	paceSlack = time.Second
	// shortestPaceWait lets events that came close together begin together, since each wait also costs a step.
	shortestPaceWait = 10 * time.Millisecond
	// The waits are halved each time that catching up has taken as long as the outage, though within these
	// bounds. That happens after a long absence, or when Discord replays one shard after the other.
	shortestHalvingPeriod = 5 * time.Second
	longestHalvingPeriod  = 2 * time.Minute
	// maxHalvings ends the pace for a program that can't catch up with it.
	maxHalvings = 6
	// longestLimitWait bounds the wait for a rate limit. Longer limits aren't those of a bot's usual answers.
	longestLimitWait = 10 * time.Second
	// halvingsWithLimitWaits is the number of halvings from which rate limits aren't waited for.
	halvingsWithLimitWaits = 2
	// sameBurst is how close together the events of one replay are read.
	sameBurst = time.Second
)

// pace keeps the events of a copy's backlog apart.
type pace struct {
	catchUp *catchUp     // nil unless the copy works on a backlog
	working []pacedEvent // the late events that may have work left, the oldest first
	// readAt is when the last event with a time of its own was read, and readDelay how long that was after it was sent.
	readAt, readDelay int64
}

// catchUp is the time from a late event until the copy is in time again.
type catchUp struct {
	began Time
	// outage is how late the oldest event was then.
	outage time.Duration
	// lateAt is when the last late event has begun, and limitedUntil when the rate limits end that it has used up.
	lateAt, limitedUntil Time
}

type pacedEvent struct {
	pos    uint64
	sentAt int64 // Unix milliseconds
	began  Time
	// limitedUntil is how long its requests may have to wait for a rate limit.
	limitedUntil Time
}

// beginPaced reports whether an event may begin now. If so, it records that it does.
func (c *Copy) beginPaced(e *Event) bool {
	if !c.settings.Pace {
		return true
	}
	p, at := &c.pace, c.host.at
	sentAt := p.sentAt(e.Entry)
	delay := millis(at.Wall - sentAt)
	waitedForStart := e.Pos <= c.takeover && !c.Standby // a standby takes over while its events are still in time
	late := delay >= lateAfter || waitedForStart
	if late {
		p.noteLate(delay, at.Now)
	}
	if earliest := p.earliestBeginning(sentAt, delay, at.Now); !c.host.due(earliest) {
		p.beginCatchUp(at.Now) // the events behind it get late too
		return false
	}
	if p.catchUp != nil && p.halvings(at.Now) < maxHalvings {
		paced := pacedEvent{pos: e.Pos, sentAt: sentAt, began: at.Now, limitedUntil: p.catchUp.limitedUntil}
		p.working = append(p.working, paced)
		e.stream.order(orders{Pace: []uint64{e.Pos}})
	}
	return true
}

func (p *pace) beginCatchUp(now Time) {
	if p.catchUp == nil {
		p.catchUp = &catchUp{began: now}
	}
}

func (p *pace) noteLate(delay time.Duration, now Time) {
	p.beginCatchUp(now)
	p.catchUp.lateAt = now
	// The first event of a replay may have no time of its own, so a later one may tell how long the outage was.
	p.catchUp.outage = max(p.catchUp.outage, delay-(now-p.catchUp.began))
}

// reachedEnd is called when no event waits. New ones are still paced while the late ones may use up a rate limit.
func (p *pace) reachedEnd(now Time) {
	if p.catchUp != nil && now >= max(p.catchUp.lateAt+longestPaceWait, p.catchUp.limitedUntil) {
		p.catchUp = nil
	}
}

// NoteRateLimit records that a request has used up a rate limit for a time. Catching up does that where users didn't,
// and a quick command then waits for seconds between its read and its save. Libraries wait in queues of their own, so
// nothing tells which command does.
func (c *Copy) NoteRateLimit(resetAfter time.Duration) {
	p := &c.pace
	now := c.host.at.Now
	if p.catchUp == nil || p.halvings(now) >= halvingsWithLimitWaits || resetAfter > longestLimitWait {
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

// sentAt returns when Discord has first sent an event, in Unix milliseconds. The time of reading doesn't tell that
// after a node's absence, when Discord replays its events in one burst. Messages and interactions have the time in
// their ids. Any other event is taken to be as late as the last of those in its burst.
func (p *pace) sentAt(e *fsm.Entry) int64 {
	if e.Type == discord.EventMessageCreate || e.Type == discord.EventInteractionCreate {
		if id := discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "id"))); id != 0 {
			p.readAt = e.At
			p.readDelay = e.At - id.Time().UnixMilli()
		}
	}
	if millis(e.At-p.readAt).Abs() < sameBurst {
		return e.At - p.readDelay
	}
	return e.At
}

// earliestBeginning returns when an event that is late by delay may begin, unless those before it get idle sooner.
func (p *pace) earliestBeginning(sentAt int64, delay time.Duration, now Time) (earliest Time) {
	p.working = slices.DeleteFunc(p.working, func(e pacedEvent) bool {
		return now-max(e.began, e.limitedUntil) >= longestPaceWait
	})
	halvings := p.halvings(now)
	// A wait of more than half of the time may only use up time that has been gained. So it ends when the event would
	// be due at a steady speed.
	var atTwiceTheSpeed, atTheOriginalSpeed Time
	if c := p.catchUp; c != nil {
		sinceFirst := c.outage + (now - c.began) - delay // when it was sent, counted from the oldest event
		atTheOriginalSpeed = c.began + sinceFirst
		if halvings == 0 {
			atTwiceTheSpeed = c.began + paceSlack + sinceFirst/2
		}
	}
	for _, earlier := range p.working {
		apart := millis(sentAt - earlier.sentAt).Abs() // the replays of two shards each begin at the outage
		apart >>= halvings
		half := min(apart/2, longestPaceWait)
		if half < shortestPaceWait {
			continue
		}
		afterWhole := min(earlier.began+min(apart, longestPaceWait), atTwiceTheSpeed)
		afterLimit := min(earlier.limitedUntil+half, atTheOriginalSpeed)
		earliest = max(earliest, earlier.began+half, afterWhole, afterLimit)
	}
	return earliest
}

// halvings returns how often the waits have been halved because catching up takes long.
func (p *pace) halvings(now Time) int64 {
	if p.catchUp == nil {
		return 0
	}
	period := min(max(p.catchUp.outage, shortestHalvingPeriod), longestHalvingPeriod)
	return int64((now - p.catchUp.began) / period)
}

// remove forgets the events that have no work left.
func (p *pace) remove(idle []uint64) {
	p.working = slices.DeleteFunc(p.working, func(e pacedEvent) bool { return slices.Contains(idle, e.pos) })
}
