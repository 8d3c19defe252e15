package protocol

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

const (
	// blockedAfter is how long a program may leave a ping unanswered before the node logs that it is blocked.
	blockedAfter = 10 * time.Second
	// hungAfter is how long a program may stay blocked if its end would help (endOfBlockedCopyHelps), unless the event
	// timeout is longer.
	hungAfter = 5 * time.Minute
)

// probe finds out whether a program's event loop is blocked, as by a long synchronous call. It sends WebSocket pings,
// which a library answers only while its event loop runs.
type probe struct {
	// ping is the number of the last ping, and sentAt when it was sent.
	ping   uint64
	sentAt Time
	// foundBlocked means that this ping has stayed unanswered for blockedAfter.
	foundBlocked bool
}

// probeStep is what a probe has to do next.
type probeStep uint8

const (
	probeWait          probeStep = iota
	probeMaySendPing             // the last ping is answered, and old enough for another one
	probeReportBlocked           // the ping has just become overdue
	probeGiveUp                  // the program has been blocked for too long
)

// next decides what to do. answered says whether the last ping has its pong, and limit is how long the program may be
// blocked.
func (p *probe) next(now Time, answered bool, limit time.Duration) probeStep {
	waited := now - p.sentAt
	if answered {
		if waited >= beatEvery {
			return probeMaySendPing
		}
		return probeWait
	}
	if waited >= blockedAfter && !p.foundBlocked {
		return probeReportBlocked
	}
	if waited >= limit {
		return probeGiveUp
	}
	return probeWait
}

// checkBlocked pings a program that lingers or has a slow event, and acts if the program doesn't answer.
func (l *lifecycle) checkBlocked(v *view) {
	if !l.cursor.isFollowing() {
		return
	}
	now := l.now()
	// While the node isn't fresh, that is, not in contact with its cluster and up to date, the supervisor pauses the
	// program. The program can't answer then, so that time doesn't count.
	if !l.supervisor.isFresh(l.host.at) {
		l.probe.sentAt = now
		return
	}
	waited := now - l.probe.sentAt
	limit := max(millis(l.settings.EventTimeoutMS), hungAfter)
	switch l.probe.next(now, l.connections.allHaveAnswered(l.probe.ping), limit) {
	case probeMaySendPing:
		isSlow := func(e *Event) bool { return now-e.begunAt >= youngFor }
		if l.copy.lingering.isLingering() || l.events.anyRunning(isSlow) {
			l.probe = probe{ping: l.connections.sendPing(), sentAt: now}
		}
	case probeReportBlocked:
		l.probe.foundBlocked = true
		l.host.emit(Blocked{Copy: l.ID, For: waited})
	case probeGiveUp:
		if l.settings.RestartBlocked || l.endOfBlockedCopyHelps(v) {
			l.giveUp(fmt.Sprintf("the program was blocked for %v, and read no event; "+
				"if it needs that long, raise the limit with `botnode config set worker_event_timeout=DURATION`",
				waited.Round(time.Second)))
		}
	}
}

// endOfBlockedCopyHelps reports whether a standby or an earlier release could serve instead, or whether the blocked
// process holds up others, which share the copy's cursor. Any other program is left to finish its work, as under a
// plain supervisor.
func (l *lifecycle) endOfBlockedCopyHelps(v *view) bool {
	hasStandby := slices.ContainsFunc(v.consumer.Copies, func(cp fsm.Copy) bool {
		return cp.Standby && cp.State == fsm.CopyReady
	})
	return hasStandby || l.hasFallback(v) || len(l.addons.links) > 1
}

// hasFallback reports whether the copy's release is on trial, and an earlier one could take its place.
func (l *lifecycle) hasFallback(v *view) bool {
	return v.bot.Releases.OnTrial(l.copy.Release) && v.bot.NoFallback(v.state.Rules) == ""
}

// IsBlocked reports whether the program was found blocked, and has not answered since.
func (c *WorkerCopy) IsBlocked() bool {
	return c.life.probe.foundBlocked && !c.connections.allHaveAnswered(c.life.probe.ping)
}

// hasStoppedReading reports whether the program has left a ping unanswered for a second.
func (l *lifecycle) hasStoppedReading() bool {
	return l.now()-l.probe.sentAt >= youngFor && !l.connections.allHaveAnswered(l.probe.ping)
}
