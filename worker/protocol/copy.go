package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// Copy is one run of a program at this node. Its exported fields never change.
type Copy struct {
	Ref fsm.ConsumerRef
	ID  uint64
	// Standby means that it was started as one.
	Standby bool
	// Release is that of fsm.Copy. HasFiles means that its files are replicated.
	Release  uint64
	HasFiles bool
	// MatchByOrder is that of link.Settings.
	MatchByOrder bool

	host       *Host
	settings   link.Settings
	supervisor *Supervisor // nil for a client with a key of its own
	started    Time

	links     []*addonLink
	streams   []*Stream // by shard
	shards    int
	contacted bool // the program has come to this node
	hooked    bool // its add-on has all hooks
	confirms  bool // and sends link.OpBegan when asked
	signaled  bool // a process has had a SIGTERM
	draining  bool // it is to drain without waiting for a successor
	state     fsm.CopyState
	since     Time // when the state was reached, or the phase if it stops
	served    bool // it has been active
	activeAt  Time
	beside    bool // another copy has served while this one waited
	counters  fsm.Counters
	cursor
	reports
	findings
	quiet
	logout
	handover
	lingering
	trial
	menus
	pace  pace
	voice map[discord.Snowflake]voiceState

	phase     phase
	end       end
	call      *Call  // what the phase waits for
	exit      string // how its processes have ended
	lastLines string // what they have printed last
}

// keyDrainTimeout is how long a replaced client has to confirm its events. Its machine may be dead.
const keyDrainTimeout = 2 * time.Second

// StartClient starts the copy of a client with a key of its own, whose fsm.Offer this node has applied.
func (h *Host) StartClient(ref fsm.ConsumerRef, id uint64) {
	h.start(&Copy{Ref: ref, ID: id, settings: link.Settings{DrainTimeoutMS: keyDrainTimeout.Milliseconds()}})
}

func (h *Host) start(c *Copy) {
	if h.closed {
		h.Forget(c.ID)
		return
	}
	c.host = h
	c.started = h.at.Now
	c.state = fsm.CopyStarting
	c.MatchByOrder = c.settings.MatchByOrder
	c.voice = map[discord.Snowflake]voiceState{}
	h.copies = append(h.copies, c)
	start := Start{Copy: c}
	if s := c.supervisor; s != nil {
		s.copies = append(s.copies, c)
		start.Supervisor = s.conn
		start.User = s.user
	}
	h.emit(start)
}

func (c *Copy) step(state *fsm.State) {
	c.noteOthers(state)
	if c.phase == serving {
		c.serve(state)
	}
	if c.phase == serving {
		c.reportFindings(state)
		c.reportUrgent()
		c.reportProgress()
		return
	}
	for !c.waits(state) {
		c.nextPhase(state)
	}
}

// serve follows the state and the journal.
func (c *Copy) serve(state *fsm.State) {
	v := c.readState(state)
	me, there := v.consumer.Copy(c.ID)
	switch {
	case !there:
		c.halt(end{why: whyRemoved, removed: true})
		return
	case me.State >= fsm.CopyStopping:
		c.halt(end{})
		return
	case me.State != c.state:
		c.state = me.State
		c.since = c.host.at.Now
	}
	if me.Serves() && !c.served {
		c.served = true
		c.activeAt = c.host.at.Now
		c.takeover = v.last
		c.sendJoins()
	}
	c.checkTrial(&v)
	c.checkHandover(&v)
	c.checkLoading()
	c.checkQuiet(&v, &me)
	more := c.brokenAt == 0 && c.follow(&v, &me)
	c.checkBroken()
	c.checkBlocked()
	c.checkLingering(&v, &me)
	c.reportDescription(state, &v, &me)
	c.checkStart(&v)
	c.checkStop(&v, more)
	if more {
		c.host.again()
	}
}

// anyOther reports whether another copy of the consumer at this node matches.
func (c *Copy) anyOther(match func(*Copy) bool) bool {
	return slices.ContainsFunc(c.host.copies, func(o *Copy) bool { return o != c && o.Ref == c.Ref && match(o) })
}

// Contacted records that the program has come to this node.
func (c *Copy) Contacted() { c.contacted = true }

// Serves reports whether the copy has taken over, and else whether it waits as a standby.
func (c *Copy) Serves() (serves, standby bool) {
	serves = c.plain || c.served
	return serves, c.Standby && !serves
}
