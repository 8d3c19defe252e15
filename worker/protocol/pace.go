package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
)

// Most bots read a value, await something, and save it. That is safe at the pace of people, but not when a backlog
// begins at once. So an event waits while a late one before it has work left, for at most half of the time that lay
// between the two. The backlog then shrinks at least as fast as it has grown.

const (
	// lateAfter is the delay from which an event is part of a backlog. The usual way through the cluster is shorter.
	lateAfter = 500 * time.Millisecond
	// longestPaceWait bounds the wait, counted from the earlier event's beginning: that one may wait for a later one.
	longestPaceWait = time.Second
	// shortestPaceWait lets events that came close together begin together, since each wait also costs a step.
	shortestPaceWait = 10 * time.Millisecond
	// The waits are halved each time that catching up has taken as long as the outage, though within these
	// bounds. That happens after a long absence, or when Discord replays one shard after the other.
	shortestHalvingPeriod = 5 * time.Second
	longestHalvingPeriod  = 2 * time.Minute
	// maxHalvings ends the pace for a program that can't catch up with it.
	maxHalvings = 6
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

// catchUp is the time from a late event until the copy has reached the journal's end.
type catchUp struct {
	began         Time
	halvingPeriod time.Duration
}

type pacedEvent struct {
	pos    uint64
	sentAt int64 // Unix milliseconds
	began  Time
}

// beginPaced reports whether an event may begin now. If so, it records that it does.
func (c *Copy) beginPaced(e *Event) bool {
	if !c.settings.Pace {
		return true
	}
	p, at := &c.pace, c.host.at
	sentAt := p.sentAt(e.Entry)
	delay := millis(at.Wall - sentAt)
	earliest := p.earliestBeginning(sentAt, at.Now)
	mustWait := earliest > at.Now
	late := delay >= lateAfter || e.Pos <= c.takeover
	if p.catchUp == nil && (late || mustWait) {
		p.catchUp = &catchUp{began: at.Now, halvingPeriod: shortestHalvingPeriod}
	}
	if p.catchUp != nil {
		// The first event of a replay may have no time of its own, so a later one tells how long the outage was.
		delayAtFirst := delay - (at.Now - p.catchUp.began)
		p.catchUp.halvingPeriod = min(max(p.catchUp.halvingPeriod, delayAtFirst), longestHalvingPeriod)
	}
	if mustWait {
		c.host.due(earliest) // asks for a step then
		return false
	}
	if p.catchUp != nil && p.halvings(at.Now) < maxHalvings {
		p.working = append(p.working, pacedEvent{pos: e.Pos, sentAt: sentAt, began: at.Now})
		e.stream.order(orders{Pace: []uint64{e.Pos}})
	}
	return true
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

// earliestBeginning returns when an event may begin at the latest, or sooner if the events before it get idle.
func (p *pace) earliestBeginning(sentAt int64, now Time) (earliest Time) {
	for len(p.working) > 0 && now-p.working[0].began >= longestPaceWait {
		p.working = p.working[1:]
	}
	halvings := 1 + p.halvings(now)
	for _, earlier := range p.working {
		apart := millis(sentAt - earlier.sentAt).Abs() // the replays of two shards each begin at the outage
		if wait := min(apart>>halvings, longestPaceWait); wait >= shortestPaceWait {
			earliest = max(earliest, earlier.began+wait)
		}
	}
	return earliest
}

// halvings returns how often the waits have been halved because catching up takes long.
func (p *pace) halvings(now Time) int64 {
	if p.catchUp == nil {
		return 0
	}
	return int64((now - p.catchUp.began) / p.catchUp.halvingPeriod)
}

// remove forgets the events that have no work left.
func (p *pace) remove(idle []uint64) {
	p.working = slices.DeleteFunc(p.working, func(e pacedEvent) bool { return slices.Contains(idle, e.pos) })
}
