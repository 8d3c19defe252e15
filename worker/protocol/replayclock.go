package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

const (
	// longestWork is how long an event counts as having work left. It may itself be waiting for a later event.
	longestWork = 5 * time.Second
	// The clock runs at real speed while one event has work left. A bot with two has commands that overlap anyway. But
	// chat may run beside a command that never meets another. So beside one event that has worked for briefWork, the
	// clock keeps real speed with up to fewWorking in all.
	briefWork  = 250 * time.Millisecond
	fewWorking = 3
	// speedUp is how many times as fast the clock runs for a busier bot, and again after each period of the replay.
	speedUp = 3
	// highestSpeed replays a day in two minutes. The bound keeps the clock's arithmetic from overflowing.
	highestSpeed = 729
	// A period lasts twice as long as the outage did and periodBase more, but longestPeriod at most.
	periodBase    = 30 * time.Second
	longestPeriod = 2 * time.Minute
	// clockTolerance lets events that came close together begin together, since each wait costs a step.
	clockTolerance = 10 * time.Millisecond
	// longestLimitWait is the longest rate limit for which the clock stands. The limits on a bot's usual answers reset
	// sooner.
	longestLimitWait = 10 * time.Second
)

// unixTime is a time at Discord, or on this node's wall clock, counted from the Unix epoch.
type unixTime = time.Duration

// replayClock shows the time at Discord up to which a backlog has been replayed.
type replayClock struct {
	// The clock was started at began, showing start. outage is how far that was behind the present.
	began  Time
	start  unixTime
	outage time.Duration

	// At the time readAt the clock has shown reading, and has run on at speed times the real speed.
	readAt  Time
	reading unixTime
	speed   int
	// hasTakenTooLong means that the first period is over.
	hasTakenTooLong bool
	// hasReachedPresent means that the clock holds nothing back any more. Events that still wait, wait for the program.
	hasReachedPresent bool

	// working are the events that have begun by this clock, and may have work left.
	working []workingEvent
	// overlong is the last event that has stopped counting, unless it is idle by now. Its until is put off by each jump
	// of the clock. If it still works then, it would have met the newer events without a replay too.
	overlong *workingEvent
	// limitedUntil is when the rate limits end that the replay has used up.
	limitedUntil Time
	// shifts has, for a shard whose events come later in the journal than newer ones of other shards, how much later
	// the clock takes them to be sent. greatestShift is the greatest of them.
	shifts        map[fsm.ShardKey]time.Duration
	greatestShift time.Duration
	// beforeShift is when the last event before the latest shift began. The shift may have made newer ones meet it.
	beforeShift Time
}

type workingEvent struct {
	pos uint64
	// began is when the event began, and until is when it stops counting.
	began, until Time
}

func newReplayClock(start unixTime, at Moment) *replayClock {
	return &replayClock{
		began: at.Now, start: start, outage: millis(at.Wall) - start, readAt: at.Now, reading: start, speed: 1,
	}
}

// newClockAtPresent returns a clock that holds no event back.
func newClockAtPresent() *replayClock { return &replayClock{speed: 1, hasReachedPresent: true} }

// firstLag is how far the clock was behind the node's own when it began. A clock that stands never falls further
// behind than that.
func (k *replayClock) firstLag() time.Duration { return k.began - k.start }

// advance moves the clock on to a moment, and sets its speed from then on. needsRealSpeed is asked when working
// is up to date.
func (k *replayClock) advance(at Moment, needsRealSpeed func() bool) {
	moved := k.reading + (at.Now-k.readAt)*time.Duration(k.speed)
	if k.speed == 1 {
		stood := max(min(k.limitedUntil, at.Now)-k.readAt, 0)
		moved = max(moved-stood, min(moved, at.Now-k.firstLag()))
	} else if moved >= millis(at.Wall)+k.greatestShift {
		k.hasReachedPresent = true
	}
	k.reading = moved
	k.readAt = at.Now
	for _, e := range k.working {
		if at.Now >= e.until {
			k.overlong = &e
		}
	}
	k.working = slices.DeleteFunc(k.working, func(e workingEvent) bool { return at.Now >= e.until })

	k.speed = 1
	period := min(2*max(k.outage, 0)+periodBase, longestPeriod)
	for elapsed := at.Now - k.began; elapsed >= period && k.speed < highestSpeed; elapsed -= period {
		k.speed *= speedUp
	}
	k.hasTakenTooLong = k.speed > 1
	if !needsRealSpeed() {
		k.speed = max(k.speed, speedUp)
	}
}

// overlapAnyway reports whether some events that have work left would also have run together without a replay.
func (k *replayClock) overlapAnyway(working []workingEvent) bool {
	if len(working) <= 1 || len(working) > fewWorking {
		return len(working) > 1
	}
	lasting := 0
	isCausedByReplay := false
	for _, e := range working {
		if k.readAt-e.began >= briefWork {
			lasting++
		}
		hasMetRateLimit := e.until > e.began+longestWork
		hasMetShift := len(k.shifts) > 0 && e.began <= k.beforeShift
		if hasMetRateLimit || hasMetShift {
			isCausedByReplay = true
		}
	}
	return lasting != 1 && !isCausedByReplay
}

// meetsOverlong reports whether the overlong event would still be at work at the clock's reading. An add-on doesn't
// watch an event for ever, so one that is twice as old may have ended unreported.
func (k *replayClock) meetsOverlong() bool {
	return k.overlong != nil && k.readAt >= k.overlong.until && k.readAt < k.overlong.began+2*longestWork
}

// turnTo prepares the clock for the next event: it jumps to that event if no event has work left, and else shifts the
// event's shard if that is far behind. The clock has just been advanced.
func (k *replayClock) turnTo(shard fsm.ShardKey, sentAt unixTime) {
	if k.hasReachedPresent {
		return
	}
	if len(k.working) == 0 {
		if k.overlong != nil {
			k.overlong.until += (sentAt - k.reading).Abs()
		}
		k.reading = sentAt
		k.shifts = nil
		k.greatestShift = 0
		return
	}
	// Discord replays one shard after the other. Without a shift, all events of the second one would be overdue.
	if behind := k.reading - sentAt - k.shifts[shard]; k.speed == 1 && behind >= lateAfter {
		if k.shifts == nil {
			k.shifts = map[fsm.ShardKey]time.Duration{}
		}
		k.shifts[shard] += behind
		k.beforeShift = k.working[len(k.working)-1].began
		k.greatestShift = max(k.greatestShift, k.shifts[shard])
	}
}

// dueAt returns when the event of the last turnTo may begin, or when that has to be asked again.
func (k *replayClock) dueAt(shard fsm.ShardKey, sentAt unixTime) Time {
	now := k.readAt
	ahead := sentAt + k.shifts[shard] - k.reading
	if k.hasReachedPresent || ahead < clockTolerance {
		return now
	}
	due := now + ahead/time.Duration(k.speed) + 1 // the division rounds down
	if k.speed == 1 && k.limitedUntil > now {
		due = max(due, min(k.limitedUntil+ahead, k.reading+ahead+k.firstLag()))
	}
	if k.overlong != nil && k.overlong.until > now {
		due = min(due, k.overlong.until)
	}
	for _, e := range k.working {
		due = min(due, e.until)
		if now < e.began+briefWork && len(k.working) > 1 {
			due = min(due, e.began+briefWork)
		}
	}
	return due
}

// noteBegun records that an event has begun.
func (k *replayClock) noteBegun(pos uint64, now Time) {
	k.working = append(k.working, workingEvent{pos: pos, began: now, until: max(now, k.limitedUntil) + longestWork})
}

// noteIdle records that the events at some positions have no work left.
func (k *replayClock) noteIdle(positions []uint64) {
	if k.overlong != nil && slices.Contains(positions, k.overlong.pos) {
		k.overlong = nil
	}
	k.working = slices.DeleteFunc(k.working, func(e workingEvent) bool { return slices.Contains(positions, e.pos) })
}

// noteRateLimit has the clock stand until a rate limit resets. A replay can use up a limit that the same commands would
// not have reached at their original speed. A command that is usually quick then waits for seconds between reading a
// value and saving it. Libraries wait for limits in queues of their own, so the node can't tell which command waits,
// and assumes that each recent one does.
func (k *replayClock) noteRateLimit(resetAfter time.Duration, now Time) {
	if k.hasTakenTooLong || len(k.working) > fewWorking || resetAfter > longestLimitWait {
		return
	}
	k.limitedUntil = max(k.limitedUntil, now+resetAfter)
	for i := range k.working {
		if e := &k.working[i]; now-e.began < longestWork {
			e.until = k.limitedUntil + longestWork
		}
	}
}

// isNeedless reports whether a new event could begin at once, whenever it was sent.
func (k *replayClock) isNeedless() bool {
	return k.hasReachedPresent || (len(k.working) == 0 && k.readAt >= k.limitedUntil)
}
