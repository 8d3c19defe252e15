package protocol

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

const (
	// busyCPUPercent is the share of a core from which a starting program counts as computing, and not as waiting.
	busyCPUPercent = 5
	// shortestIdleTime covers two of the supervisor's measurements.
	shortestIdleTime = 10 * time.Second
)

// startup follows a worker's copy from the start of its program until it takes over the events.
type startup struct {
	// beganAt is when the program was started, last logged out, or last advanced. The start timeout counts from then.
	beganAt Time
	// usedCPUAt is when the program was last measured to be computing.
	usedCPUAt Time
	// isReportedSlow means that the owner has been told of an overdue start that goes on.
	isReportedSlow bool
	// mostSteps is the highest result of startSteps so far.
	mostSteps int
	// hasSentLogin means that the program has sent an IDENTIFY. The worker's first IDENTIFY waits for Discord to send
	// the bot's guilds. availableGuilds is how many of them had arrived at the last check.
	hasSentLogin    bool
	availableGuilds int
	// catchUpPing is the number of the ping whose pong shows that the copy has caught up. It is sent after the events
	// that the copy must have read before it replaces an active copy, and is 0 until then.
	catchUpPing uint64
	// loadedCall is the proposal of reportLoaded.
	loadedCall *Call
	// announcedTakeover means that the add-ons were told that the copy serves.
	announcedTakeover bool
	// sawPredecessorServe means that another copy served or was stopping while this one waited. What this copy's
	// program loaded at its start may be outdated then.
	sawPredecessorServe bool
}

// forgetConnections is called when the program logs in again, with new connections.
func (s *startup) forgetConnections() {
	s.mostSteps = 0
	s.catchUpPing = 0
	s.announcedTakeover = false
}

// isOverdue reports whether the start has taken longer than the settings allow. A program that has logged in gets the
// time for loading its data on top.
func (s *startup) isOverdue(now Time, settings *link.Settings, hasLoggedIn bool) bool {
	if settings.StartTimeoutMS == 0 {
		return false
	}
	deadline := s.beganAt + millis(settings.StartTimeoutMS)
	if hasLoggedIn {
		deadline += millis(settings.LoadTimeoutMS)
	}
	return now >= deadline
}

// checkStartup proposes fsm.CopyReady for a copy that can take over, and sees to a start that takes too long.
func (l *lifecycle) checkStartup(v *view) {
	l.noteArrivingGuilds(v)
	l.reportLoaded(v)
	if steps := l.startSteps(); steps > l.startup.mostSteps {
		l.startup.mostSteps = steps
		l.startup.beganAt = l.now()
	}
	if l.copy.family.isManager {
		l.copy.family.checkChildren(v)
	}
	loggedIn := l.cursor.isFollowing() || l.copy.family.isManager
	if loggedIn && l.status.state > fsm.CopyStarting {
		return
	}
	// A program that still loads gets new events, as under a plain supervisor, unless all events wait in order.
	takesEvents := l.cursor.isFollowing() && (!l.isLoading() || !l.copy.ReplaysAll())
	// A copy that replaces an active one first has to catch up with the events, so that the takeover causes no pause.
	mayTakeOver := !v.hasActiveCopy() || l.hasCaughtUp()
	if l.status.state == fsm.CopyStarting && takesEvents && mayTakeOver {
		l.proposeReady(v)
		return
	}
	if l.startup.isOverdue(l.now(), l.settings, loggedIn) {
		l.handleOverdueStart(v)
	}
}

// NoteCPU takes a measurement of the share of a core that the copy's processes use.
func (c *WorkerCopy) NoteCPU(percent float64) {
	if percent >= busyCPUPercent {
		c.life.startup.usedCPUAt = c.now()
	}
}

// handleOverdueStart gives a start up only if there is something better to do. Otherwise it tells the owner, once.
func (l *lifecycle) handleOverdueStart(v *view) {
	limit := millis(l.settings.StartTimeoutMS)
	if l.login.isLoggedOut() {
		l.Fail(fmt.Sprintf("the program logged out, and neither exited nor logged in again within %v", limit))
		return
	}
	oldProcessServes := v.hasActiveCopy() && !l.copy.Standby
	canGoBack := oldProcessServes || v.bot.CanRollBack(l.copy.Release, v.state.Rules)
	// No other copy starts while a standby does. So one that hangs would keep the bot down when the active copy ends.
	standbyHelpsLater := l.isComputing() && v.hasActiveCopy()
	isInTheWay := l.copy.Standby && !standbyHelpsLater
	switch {
	case canGoBack || isInTheWay || l.leaveStartToAnotherNode(v):
		l.halt(causeStartTimeout, l.explainOverdueStart())
	case !l.startup.isReportedSlow:
		l.startup.isReportedSlow = true
		l.host.emit(SlowStart{Copy: l.ID, Why: l.explainOverdueStart()})
	}
}

// isComputing reports whether a starting program has used the processor lately, as for a build.
func (l *lifecycle) isComputing() bool {
	idleTime := max(millis(l.settings.StartTimeoutMS), shortestIdleTime)
	return l.startup.usedCPUAt > l.startup.beganAt && l.now()-l.startup.usedCPUAt < idleTime
}

// leaveStartToAnotherNode reports whether another supervisor offers to start the program, and this one hasn't had its
// turn. So a program that idles everywhere is given up once by each supervisor, and then starts. One that is computing
// would take as long on another node.
func (l *lifecycle) leaveStartToAnotherNode(v *view) bool {
	o := l.supervisor.offererOf(l.Ref)
	isOfferedElsewhere := slices.ContainsFunc(v.consumer.Copies, func(other fsm.Copy) bool {
		return other.State == fsm.CopyOffered && !l.supervisor.runs(&other)
	})
	if o == nil || o.hasGivenUpStart || !isOfferedElsewhere || l.isComputing() {
		return false
	}
	o.hasGivenUpStart = true
	return true
}

// noteArrivingGuilds restarts the start timeout, also that of the copy's manager, when a guild has arrived for which
// the worker's first login waits.
func (l *lifecycle) noteArrivingGuilds(v *view) {
	if !l.startup.hasSentLogin || v.bot.WorkerHasBegun() {
		return
	}
	before := l.startup.availableGuilds
	l.startup.availableGuilds = v.bot.Cache().GuildsAvailable()
	if l.startup.availableGuilds > before {
		l.startup.beganAt = l.now()
		if l.copy.isChild() {
			l.copy.family.parent.life.startup.beganAt = l.now()
		}
	}
}

// startSteps is a number that rises as a start advances: with each shard that logs in, each batch of guilds that it
// takes, and each child that gets ready.
func (l *lifecycle) startSteps() int {
	steps := len(l.connections.streams)
	for _, s := range l.connections.streams {
		steps += s.guildBatches
	}
	for _, child := range l.copy.family.children {
		steps += child.life.startSteps()
		if child.status.state >= fsm.CopyReady {
			steps++
		}
	}
	return steps
}

// hasCaughtUp reports whether the program has loaded, and its library has read the events before the catch-up ping.
func (l *lifecycle) hasCaughtUp() bool {
	ping := l.startup.catchUpPing
	return ping != 0 && l.connections.allHaveAnswered(ping) && !l.connections.anyIsLoading()
}

func (l *lifecycle) explainOverdueStart() string {
	const cure = "run `botnode config set worker_start_timeout=DURATION`"
	limit := millis(l.settings.StartTimeoutMS)
	switch {
	case !l.processes.haveMadeContact() && l.processes.hasRefusedToken:
		return fmt.Sprintf("the worker didn't log in within %v (%s)", limit, refusedToken)
	case !l.processes.haveMadeContact():
		return fmt.Sprintf("the worker didn't connect to the node within %v. If it needs longer, as for a build, "+
			"%s. If it has logged in without botnode: it needs discord.js 14, or discord.py 2 or a fork, "+
			"and has to keep NODE_OPTIONS and PYTHONPATH; other libraries use %s", limit, cure, link.EnvURL)
	case l.copy.family.isManager:
		return fmt.Sprintf("none of the worker's processes has got further for %v, and "+
			"not all shards are ready; check its output, or %s", limit, cure)
	}
	return fmt.Sprintf("the worker wasn't ready within %v (%d of %d shards have identified); check its output, or %s",
		limit, len(l.connections.streams), l.connections.expected(), cure)
}

// announceTakeover tells the add-ons, once, that the copy serves. A standby then runs its ready listeners, so its
// queue waits for its loading.
func (l *lifecycle) announceTakeover() {
	if l.startup.announcedTakeover {
		return
	}
	l.startup.announcedTakeover = true
	for _, s := range l.connections.streams {
		s.order(orders{Active: true})
		if s.loading.beginsAtTakeover {
			s.loading.set(true, l.now())
		}
	}
}
