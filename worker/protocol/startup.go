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
func (c *WorkerCopy) checkStartup(v *view) {
	c.noteArrivingGuilds(v)
	if steps := c.startSteps(); steps > c.startup.mostSteps {
		c.startup.mostSteps = steps
		c.startup.beganAt = c.now()
	}
	if c.family.isManager {
		c.checkChildren(v)
	}
	loggedIn := c.cursor.isFollowing() || c.family.isManager
	if loggedIn && c.status.state > fsm.CopyStarting {
		return
	}
	loaded := c.cursor.isFollowing() && !c.isLoading()
	// A copy that replaces an active one first has to catch up with the events, so that the takeover causes no pause.
	mayTakeOver := !v.hasActiveCopy() || c.hasCaughtUp()
	if c.status.state == fsm.CopyStarting && loaded && mayTakeOver {
		c.proposeState(fsm.CopyReady)
		return
	}
	if c.startup.isOverdue(c.now(), &c.settings, loggedIn) {
		c.handleOverdueStart(v)
	}
}

// NoteCPU takes a measurement of the share of a core that the copy's processes use.
func (c *WorkerCopy) NoteCPU(percent float64) {
	if percent >= busyCPUPercent {
		c.startup.usedCPUAt = c.now()
	}
}

// handleOverdueStart gives a start up only if there is something better to do. Otherwise it tells the owner, once.
func (c *WorkerCopy) handleOverdueStart(v *view) {
	limit := millis(c.settings.StartTimeoutMS)
	if c.login.isLoggedOut() {
		c.Fail(fmt.Sprintf("the program logged out, and neither exited nor logged in again within %v", limit))
		return
	}
	oldProcessServes := v.hasActiveCopy() && !c.Standby
	canGoBack := oldProcessServes || v.bot.CanRollBack(c.Release, v.state.Rules)
	// No other copy starts while a standby does. So one that hangs would keep the bot down when the active copy ends.
	standbyHelpsLater := c.isComputing() && v.hasActiveCopy()
	isInTheWay := c.Standby && !standbyHelpsLater
	switch {
	case canGoBack || isInTheWay || c.leaveStartToAnotherNode(v):
		c.halt(causeStartTimeout, c.explainOverdueStart())
	case !c.startup.isReportedSlow:
		c.startup.isReportedSlow = true
		c.host.emit(SlowStart{Copy: c.ID, Why: c.explainOverdueStart()})
	}
}

// isComputing reports whether a starting program has used the processor lately, as for a build.
func (c *WorkerCopy) isComputing() bool {
	idleTime := max(millis(c.settings.StartTimeoutMS), shortestIdleTime)
	return c.startup.usedCPUAt > c.startup.beganAt && c.now()-c.startup.usedCPUAt < idleTime
}

// leaveStartToAnotherNode reports whether another supervisor offers to start the program, and this one hasn't had its
// turn. So a program that idles everywhere is given up once by each supervisor, and then starts. One that is computing
// would take as long on another node.
func (c *WorkerCopy) leaveStartToAnotherNode(v *view) bool {
	o := c.supervisor.offererOf(c.Ref)
	isOfferedElsewhere := slices.ContainsFunc(v.consumer.Copies, func(other fsm.Copy) bool {
		return other.State == fsm.CopyOffered && !c.supervisor.runs(&other)
	})
	if o == nil || o.hasGivenUpStart || !isOfferedElsewhere || c.isComputing() {
		return false
	}
	o.hasGivenUpStart = true
	return true
}

// noteArrivingGuilds restarts the start timeout, also that of the copy's manager, when a guild has arrived for which
// the worker's first login waits.
func (c *WorkerCopy) noteArrivingGuilds(v *view) {
	if !c.startup.hasSentLogin || v.bot.WorkerHasBegun() {
		return
	}
	before := c.startup.availableGuilds
	c.startup.availableGuilds = v.bot.Cache().GuildsAvailable()
	if c.startup.availableGuilds > before {
		c.startup.beganAt = c.now()
		if c.isChild() {
			c.family.parent.startup.beganAt = c.now()
		}
	}
}

// startSteps is a number that rises as a start advances: with each shard that logs in, each batch of guilds that it
// takes, and each child that gets ready.
func (c *WorkerCopy) startSteps() int {
	steps := len(c.connections.streams)
	for _, s := range c.connections.streams {
		steps += s.guildBatches
	}
	for _, child := range c.family.children {
		steps += child.startSteps()
		if child.status.state >= fsm.CopyReady {
			steps++
		}
	}
	return steps
}

// hasCaughtUp reports whether the program has loaded, and its library has read the events before the catch-up ping.
func (c *WorkerCopy) hasCaughtUp() bool {
	ping := c.startup.catchUpPing
	return ping != 0 && c.connections.allHaveAnswered(ping) && !c.connections.anyIsLoading()
}

func (c *WorkerCopy) explainOverdueStart() string {
	const cure = "run `botnode config set worker_start_timeout=DURATION`"
	limit := millis(c.settings.StartTimeoutMS)
	switch {
	case !c.processes.haveMadeContact():
		return fmt.Sprintf("the worker didn't connect to the node within %v. If it needs longer, as for a build, "+
			"%s. If it has logged in without botnode: it needs discord.js 14, or discord.py 2 or a fork, "+
			"and has to keep NODE_OPTIONS and PYTHONPATH; other libraries use %s", limit, cure, link.EnvURL)
	case c.family.isManager:
		return fmt.Sprintf("none of the worker's processes has got further for %v, and "+
			"not all shards are ready; check its output, or %s", limit, cure)
	}
	return fmt.Sprintf("the worker wasn't ready within %v (%d of %d shards have identified); check its output, or %s",
		limit, len(c.connections.streams), c.connections.expected(), cure)
}

// announceTakeover tells the add-ons, once, that the copy serves. A standby then runs its ready listeners, so events
// wait for its loading.
func (c *WorkerCopy) announceTakeover() {
	if c.startup.announcedTakeover {
		return
	}
	c.startup.announcedTakeover = true
	for _, s := range c.connections.streams {
		s.order(orders{Active: true})
		if s.loading.beginsAtTakeover {
			s.loading.set(true, c.now())
		}
	}
}
