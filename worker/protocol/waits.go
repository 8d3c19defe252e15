package protocol

import (
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
)

// This file says what a worker's events wait for. The answers complete the status's sentence "events wait for ...".

const (
	waitForContact = "the process's node, which has lost contact with the cluster"
	waitForLoading = "the program to load"
	waitForReading = "the program, which is too busy to read them"
)

// findWait returns what an event has to wait for, or "" if it may begin. again and suspect are as in Event.
func (d *delivery) findWait(v *view, e *Event, again, suspect bool) string {
	switch {
	case !d.copy.supervisor.isFresh(d.host.at): // the paused program would begin it later, however old it is then
		return waitForContact
	case !d.events.mayBegin(d.now(), again, suspect): // a crash couldn't be traced to one event
		return "earlier events of a backlog, which begin a few at a time"
	case d.copy.interactions.isEarlyClick(e):
		return "the program to listen for clicks on its last answer"
	case d.copy.life.hasStoppedReading() || d.hasEnoughToRead():
		// If the program never read again, each event that it was sent would count as begun. And the status sees only
		// the events that wait at the node.
		d.noteOverload()
		return waitForReading
	case e.isQueued && d.takesNoMoreCommands(v):
		return "the next process"
	case (e.isQueued || d.copy.ReplaysAll()) && d.copy.life.isLoading():
		return waitForLoading
	case e.isQueued && d.cursor.read < d.copy.absence.end.pos && !d.events.isFull():
		return "the program to read what has changed during its absence"
	case d.isPaced(e) && !d.isDueInPace(e):
		return "the replay of a backlog, which `botnode config set worker_pace=false` turns off"
	case !d.isAllowed(v, e.Pos, d.isPaced(e) && (again || d.pace.isReplaying())):
		return "the cluster to commit; its disks or its network may be slow"
	}
	return ""
}

// EventsWaitFor says why the copy gets no further event now. It returns "" if nothing is unusual, or if no event would
// wait for this copy.
func (c *WorkerCopy) EventsWaitFor() string {
	switch {
	case c.isWaitingStandby() || c.lingering.hasBegun():
		return ""
	case !c.supervisor.isFresh(c.host.at):
		return waitForContact
	case !c.isServing():
		return c.life.describeShutdown()
	case c.status.isDraining():
		return "the old process to finish " + plural.Of(c.events.running, "event")
	case c.life.login.isLoggedOut():
		return "the program, which has logged out, to exit or to log in again"
	case c.life.isLoading():
		return waitForLoading
	case !c.status.hasServed && c.life.startup.isReportedSlow:
		return "a start that is left running: " + c.life.explainOverdueStart()
	case !c.status.hasServed:
		return "the new process to start"
	case c.IsBlocked():
		return "the program, whose event loop is blocked; `botnode restart --now` ends it after the drain timeout"
	case c.connections.anyIsFull():
		return waitForReading
	case c.events.isFull():
		return "the program to finish some of its " + plural.Of(maxOpen, "running event")
	}
	return c.delivery.nextEventWaitsFor
}

func (l *lifecycle) describeShutdown() string {
	switch l.shutdown.phase {
	case remembering:
		return "Discord to answer the old process's last requests"
	case exiting:
		return "the old process to exit"
	}
	return "the cluster to commit the old process's end"
}

// OldestWaitingRerun returns the oldest event that an earlier copy has left unfinished, and that waits for this copy to
// begin it, or nil. The replicated state has such an event as read, and so can't tell it from one that runs.
func (c *WorkerCopy) OldestWaitingRerun(state *fsm.State) *fsm.Entry {
	if !c.runsEvents() || c.family.isManager {
		return nil
	}
	v := newView(state, c.Ref)
	for _, open := range v.consumer.Open {
		waits := open.Pos > c.cursor.read
		if e := c.events.at(open.Pos); e != nil {
			waits = !e.isRunning() && !e.isDelegated()
		}
		if waits && v.consumer.Owner(open.Pos) == c.ID {
			for entry := range v.bot.RetainedFrom(open.Pos) {
				return entry
			}
		}
	}
	return nil
}
