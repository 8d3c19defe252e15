package protocol

import (
	"errors"

	"github.com/botnode/botnode/fsm"
)

// Why a copy's request or connection is refused. After ErrNotFresh a request waits, and asks again.
var (
	ErrStopped  = errors.New("this worker process is being stopped")
	ErrStandby  = errors.New("this worker process is a standby, and may send only read requests until it takes over")
	ErrNotFresh = errors.New("the node isn't fresh")
)

// Admit returns the running event that a request names, or nil.
func (c *Copy) Admit(pos uint64) (*Event, error) {
	c.contacted = true
	c.busyAt = c.host.at.Now
	i, ok := c.find(pos)
	switch {
	case !ok:
		return nil, nil
	case c.phase != serving:
		return nil, c.open[i].Refuse()
	}
	return c.open[i], nil
}

// Gate returns why a request must not write now, or nil. e is what Admit has returned. A standby may only make the
// requests that are early: those that bots make before they log in.
func (c *Copy) Gate(at Moment, state *fsm.State, e *Event, early bool) error {
	if !c.supervisor.fresh(at) {
		return ErrNotFresh
	}
	me, there := consumerOf(state, c.Ref).Copy(c.ID)
	switch {
	case !there, me.Crashed, e != nil && c.phase != serving:
		return ErrStopped
	case me.Standby && !me.Serves() && !c.served && !early:
		return ErrStandby
	}
	return nil
}

// Refuse records that a request has failed since its copy stops, and returns the error for it.
func (e *Event) Refuse() error {
	e.refused = true
	return ErrStopped
}
