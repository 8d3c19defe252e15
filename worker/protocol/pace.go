package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/origin"
)

// Most bots read a value, await something, and save the value. That is safe while commands come as far apart as people
// send them. It loses updates if all the events that have waited during a restart begin at once. So such a backlog is
// paced: its events begin when a replay clock reaches the time at which Discord sent them. The clock jumps to the next
// event whenever no event has work left.
//
// For example, two commands were sent 400 ms apart during a restart. The second begins as soon as the first has no work
// left, and 400 ms after the first at the latest.

const (
	// lateAfter is the delay since Discord sent an event, from which the event counts as late, and so as part of a
	// backlog. An event's usual way through the cluster takes less time.
	lateAfter = 500 * time.Millisecond
	// sameBurst is how close together two events must have been read to count as part of one replay by Discord.
	sameBurst = time.Second
	// mostUnbegun is how many events an overloaded program is sent before it has begun them.
	mostUnbegun = 16
)

// pace keeps the events of a copy's backlog apart. It has two states: in time, and catching up.
type pace struct {
	clock *replayClock // nil while the copy is in time
	// lastRead has the last message or interaction of each shard, whose id tells when Discord first sent it.
	lastRead map[fsm.ShardKey]readTime
	// searchedTo is the position up to which sendAutocompletionsAhead has looked.
	searchedTo uint64
}

// readTime says when the cluster read the event at a position, and how long after Discord had sent it, in milliseconds.
type readTime struct {
	pos       uint64
	at, delay int64
}

func (p *pace) isCatchingUp() bool { return p.clock != nil }

// isReplaying reports whether the clock decides when events begin.
func (p *pace) isReplaying() bool { return p.isCatchingUp() && !p.clock.hasReachedPresent }

// isOverloaded reports whether the events that wait, wait only for the program.
func (p *pace) isOverloaded() bool { return p.isCatchingUp() && p.clock.hasReachedPresent }

// isDueInPace reports whether the pace lets an event begin now.
func (d *delivery) isDueInPace(e *Event) bool {
	if !d.settings.Pace {
		return true
	}
	p := &d.pace
	sentAt := millis(p.sentAt(e.Entry))
	// A standby takes over so quickly that the events which have waited for it are still in time.
	waitedForStart := e.isQueued || (d.status.cameBeforeTakeover(e.Pos) && !d.copy.Standby)
	isLate := waitedForStart || millis(d.host.at.Wall)-sentAt >= lateAfter
	if !p.isCatchingUp() && !isLate {
		return true
	}
	// The first events of a replay may have no time in their ids, so only a later one may tell where the replay begins.
	if !p.isCatchingUp() || sentAt <= p.clock.start-lateAfter {
		p.startClock(sentAt, d.host.at)
	}
	d.advanceClock()
	p.clock.turnTo(e.Shard, sentAt)
	return d.host.due(p.clock.dueAt(e.Shard, sentAt))
}

func (p *pace) startClock(start unixTime, at Moment) {
	earlier := p.clock
	p.clock = newReplayClock(start, at)
	if earlier != nil {
		p.clock.working = earlier.working
	}
}

func (d *delivery) advanceClock() { d.pace.clock.advance(d.host.at, d.needsRealSpeed) }

// needsRealSpeed reports whether a faster replay would make commands overlap that otherwise don't. Without an add-on,
// the only work that the node knows of is that on an interaction whose user still waits.
func (d *delivery) needsRealSpeed() bool {
	clock := d.pace.clock
	if d.addons.reportEvents() {
		if len(clock.working) == 1 {
			return !clock.meetsOverlong()
		}
		return !clock.overlapAnyway(clock.working)
	}
	var working []workingEvent
	for _, in := range d.copy.interactions.awaited.all {
		if in.userWaits(d.host.at) && d.now()-in.run.beganAt < longestWork {
			working = append(working, workingEvent{began: in.run.beganAt})
		}
	}
	return len(working) > 0 && !clock.overlapAnyway(working)
}

// beginPaced records that an event begins.
func (d *delivery) beginPaced(e *Event) {
	if d.isPaced(e) && d.pace.isReplaying() {
		d.pace.clock.noteBegun(e.Pos, d.now())
		e.stream.order(orders{Pace: []uint64{e.Pos}}) // the add-on is to report when the event has no work left
	}
}

// noteOverload is called when the program takes no more events for now. If it was in time until then, the events that
// get late aren't paced: under a plain supervisor, the program would get them as fast as it can read them.
func (d *delivery) noteOverload() {
	hasPassedItsStart := d.status.hasServed && d.cursor.read >= d.status.takeoverPos && !d.copy.life.isLoading()
	if d.settings.Pace && hasPassedItsStart && !d.pace.isCatchingUp() {
		d.pace.clock = newClockAtPresent()
	}
}

// hasEnoughToRead reports whether an overloaded program has events left that it hasn't begun. The others wait at the
// node, so that the status can tell how far behind the bot is.
func (d *delivery) hasEnoughToRead() bool {
	all := d.events.all
	if !d.pace.isOverloaded() || len(all) < mostUnbegun {
		return false
	}
	e := all[len(all)-mostUnbegun]
	return e.isRunning() && !e.rerun.mayHaveBegun()
}

// endCatchUp is called when no event waits. The catch-up ends then, unless one of its events may still be at work.
func (d *delivery) endCatchUp() {
	if !d.pace.isCatchingUp() {
		return
	}
	d.advanceClock()
	if d.pace.clock.isNeedless() {
		d.pace.clock = nil
	}
}

// NoteRateLimit records that one of the copy's requests has used up a rate limit, which resets after some time.
func (c *WorkerCopy) NoteRateLimit(resetAfter time.Duration) {
	if c.delivery.pace.isCatchingUp() {
		c.delivery.pace.clock.noteRateLimit(resetAfter, c.now())
	}
}

// noteIdle records that the events at some positions have no work left, so that nothing waits for them any more.
func (p *pace) noteIdle(positions []uint64) {
	if p.isCatchingUp() {
		p.clock.noteIdle(positions)
	}
}

// sentAt returns when Discord first sent an event, in Unix milliseconds. The time at which the cluster read the event
// doesn't tell that after an outage, when Discord replays the missed events in one burst. Messages and interactions
// have the time in their ids. Any other event is taken to be as late as the last message or interaction of its burst.
func (p *pace) sentAt(e *fsm.Entry) int64 {
	if e.Type == discord.EventMessageCreate || e.Type == discord.EventInteractionCreate {
		if id := origin.FirstID(e.Raw); id != 0 {
			if p.lastRead == nil {
				p.lastRead = map[fsm.ShardKey]readTime{}
			}
			if e.Pos > p.lastRead[e.Shard].pos { // a queued command is asked about again after newer events
				p.lastRead[e.Shard] = readTime{e.Pos, e.At, e.At - id.Time().UnixMilli()}
			}
			return id.Time().UnixMilli()
		}
	}
	if last := p.lastRead[e.Shard]; millis(e.At-last.at).Abs() < sameBurst {
		return e.At - last.delay
	}
	return e.At
}
