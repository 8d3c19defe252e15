package protocol

import (
	"errors"

	"github.com/botnode/botnode/fsm"
)

// This file decides whether a worker's REST request may go to Discord.

// The reasons for which a copy's request or connection is refused.
var (
	ErrStopped = errors.New("this worker process is being stopped")
	ErrStandby = errors.New("this worker process is a standby, and may send only read requests until it takes over")
	// ErrNotFresh means that the node isn't fresh: it is out of contact with its cluster, or not up to date, and so
	// doesn't know whether the copy has been replaced. The request has to wait, and its caller asks again.
	ErrNotFresh = errors.New("the node isn't fresh")
)

// requests tells whether a program is making requests.
type requests struct {
	// These two are about the requests that belong to no running event.
	underWay    int
	lastEndedAt Time
	// discordFailedAt is when Discord last failed one of them; 0 if it never has.
	discordFailedAt Time
}

// EndRequest is called once for each call of Admit, when the request has its response or has failed. e is what Admit
// has returned.
func (c *WorkerCopy) EndRequest(e *Event, now Time) {
	if e == nil {
		c.requests.underWay--
		c.requests.lastEndedAt = now
	}
}

// NoteDiscordFailure records that Discord has answered a request with a server error, or hasn't answered it.
func (c *WorkerCopy) NoteDiscordFailure() {
	if c.isServing() { // a later failure hasn't caused the copy's end
		c.requests.discordFailedAt = c.now()
	}
}

// Admit is called when a request arrives. pos is the position of the event that the request names. Admit returns that
// event, or nil if the copy doesn't run it. It refuses the request of an event if the copy has begun to stop.
func (c *WorkerCopy) Admit(pos uint64) (*Event, error) {
	c.life.processes.noteContact()
	c.lingering.busyAt = c.now()
	e := c.events.runningAt(pos)
	if e != nil && c.isServing() {
		return e, nil
	}
	c.requests.underWay++
	if e != nil {
		return nil, e.Refuse()
	}
	return nil, nil
}

// Gate is called just before a request that writes is sent. It returns why the request must not be sent now, or nil.
// e is what Admit has returned. standbyMaySend is true for the requests that bots make before they log in, such as the
// registration of their commands.
//
// A copy that stops as planned may still send requests that belong to no event, such as a goodbye message.
func (c *WorkerCopy) Gate(at Moment, state *fsm.State, e *Event, standbyMaySend bool) error {
	if !c.supervisor.isFresh(at) && !c.EndsWithoutCluster() {
		return ErrNotFresh
	}
	me, listed := consumerOf(state, c.Ref).Copy(c.ID)
	eventIsLeftToNextCopy := e != nil && !c.isServing()
	if !listed || me.Crashed || eventIsLeftToNextCopy {
		return ErrStopped
	}
	waitsAsStandby := me.Standby && !me.Serves() && !c.status.hasServed
	if waitsAsStandby && !standbyMaySend {
		return ErrStandby
	}
	return nil
}

// EndsWithoutCluster reports whether the copy is stopped after the majority of the nodes was. Its last requests can't
// wait for the cluster, and needn't.
func (c *WorkerCopy) EndsWithoutCluster() bool { return c.supervisor.leave.lacksCluster }

// Refuse records that a request of the event has failed because its copy stops, and returns the error for that request.
// The event then stays unfinished, whatever the add-on reports.
func (e *Event) Refuse() error {
	e.refused = true
	return ErrStopped
}
