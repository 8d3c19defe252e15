package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// A copy is one run of a program that gets a bot's events from the journal, the cluster's numbered list of them. The
// replicated state keeps a record of each copy, under the consumer, or reader of the journal, that it works for. When a
// copy is replaced, it "drains": it runs the events up to a position, its drain limit, and leaves the later ones to its
// successor. A copy's cursor is its position in the journal, and a view is what it sees of the state in one step.

// Copy is a WorkerCopy or a ClientCopy, as its gateway connections use it.
//
// An IDENTIFY takes five steps: Identify, a wait until MayBegin is true, the commit of fsm.BeginCopy, Begin if it is
// the copy's first IDENTIFY, and AddStream. The caller takes a copy's IDENTIFYs through them one after the other.
type Copy interface {
	// Identify reports whether an IDENTIFY is the copy's first, and whether the copy has no add-on that reports on
	// events.
	Identify() (first, withoutAddon bool, err error)
	// MayBegin reports whether the IDENTIFY may be committed now.
	MayBegin(state *fsm.State) bool
	// Begin sets the position from which the copy reads the journal.
	Begin(Origin)
	// AddStream takes the gateway connection that has sent the IDENTIFY.
	AddStream(now Time, conn Conn, id Identify) (*Stream, error)
	// Serves reports whether the copy has taken over the events. If it hasn't, standby says whether it waits as a
	// standby.
	Serves() (serves, standby bool)
	// UpdateVoice takes the payload of an Update Voice State (op 4), and reports whether to send it to Discord now.
	UpdateVoice(state *fsm.State, guild discord.Snowflake, d []byte) (send bool)
	// Fail stops the copy because of an error.
	Fail(why string)
}

// copyBase has the components that both kinds of copy have, and the methods that need no others.
type copyBase struct {
	// Ref names the consumer whose events the copy runs, and ID the copy itself. Neither changes.
	Ref fsm.ConsumerRef
	ID  uint64

	host        *Host
	status      status
	connections connections
	cursor      cursor
	events      openEvents
	reports     reports
	shutdown    shutdown
}

func newCopyBase(h *Host, ref fsm.ConsumerRef, id uint64) copyBase {
	return copyBase{Ref: ref, ID: id, host: h, status: status{state: fsm.CopyStarting}}
}

// now is the time of the host's current or last step.
func (c *copyBase) now() Time { return c.host.at.Now }

// isServing reports whether the copy has not begun to stop.
func (c *copyBase) isServing() bool { return c.shutdown.phase == serving }

// Fail implements Copy.
func (c *copyBase) Fail(why string) { c.halt(causeFault, why) }

// halt begins to stop the copy. Only the first call has an effect, so the first cause is the one that is reported.
func (c *copyBase) halt(cause stopCause, why string) {
	if c.shutdown.begin(cause, why) {
		c.reports.cancel(c.host)
		c.host.emit(Halted{c.ID})
	}
}

// look returns what this step sees of the replicated state. If the state has dropped the copy or wants it stopped, look
// halts the copy and returns false.
func (c *copyBase) look(state *fsm.State) (v view, goesOn bool) {
	v = newView(state, c.Ref)
	me, listed := v.consumer.Copy(c.ID)
	if !listed {
		c.halt(causeRemoved, whyRemoved)
		return v, false
	}
	if me.State >= fsm.CopyStopping {
		c.halt(causePlanned, "")
		return v, false
	}
	v.me = me
	return v, true
}

// isOnlyServer reports whether the copy may run events, and no other copy still drains. A copy without an add-on gets
// its guilds only when this is true, because it can't follow the journal with its listeners muted until then.
func (c *copyBase) isOnlyServer(consumer *fsm.Consumer) bool {
	me, _ := consumer.Copy(c.ID)
	return me.Serves() && !slices.ContainsFunc(consumer.Copies, func(other fsm.Copy) bool {
		return other.ID != c.ID && other.State == fsm.CopyDraining
	})
}

// proposeState asks the cluster to move the copy on to a later state. A later step sees the outcome in its view.
func (c *copyBase) proposeState(state fsm.CopyState) {
	if c.isServing() {
		c.reports.raiseState(c.host, state, &fsm.UpdateCopy{ConsumerRef: c.Ref, ID: c.ID, State: state})
	}
}

// isFull reports whether the copy has to finish events, or to read its connections, before it gets more events.
func (c *copyBase) isFull() bool { return c.connections.anyIsFull() || c.events.isFull() }

// haltIfEventsAreLost stops a copy whose next event the journal has dropped, and reports whether it has done so.
func (c *copyBase) haltIfEventsAreLost(v *view) bool {
	if !v.page.lost || c.cursor.takesNoMore {
		return false
	}
	c.halt(causeOutside, "the worker fell so far behind that the cluster no longer stores its next event")
	return true
}

// startFollowing starts the delivery of events once all of the copy's shards are ready, since libraries drop or reorder
// events that come earlier. It reports whether this call has started the delivery. warmup is as in Stream.isReady.
func (c *copyBase) startFollowing(warmup time.Duration) bool {
	if c.cursor.stage != awaitingShards || !c.connections.allAreReady(c.now(), warmup) {
		return false
	}
	// The recent messages come first. They are muted: they fill the library's cache, and no listener is called.
	for _, entry := range c.cursor.startFollowing() {
		if stream := c.connections.forEvent(entry); stream != nil {
			stream.push(Item{Entry: entry, Tag: replayTag})
		}
	}
	return true
}

// takePage offers the entries of the view's page to take, in order, and moves the cursor past each one that is taken.
// It reports whether an entry has to wait.
func (c *copyBase) takePage(v *view, take func(*view, *fsm.Entry) bool) (waits bool) {
	for _, entry := range v.page.entries {
		if !take(v, entry) {
			return true
		}
		c.cursor.read = entry.Pos
	}
	return false
}

// mayTake reports whether the copy may get the event at a position now, whether it then runs the event or not.
func (c *copyBase) mayTake(v *view, pos uint64) bool {
	return !c.events.isFull() && !v.isPastDrainLimit(pos) && !v.overtakesDrainingCopy(pos)
}

// noteCaughtUp tells the cluster when the copy reaches the journal's end for the first time.
func (c *copyBase) noteCaughtUp(v *view) {
	if c.cursor.read == v.bot.LastPos && !c.cursor.caughtUp {
		c.cursor.caughtUp = true
		c.reports.progressChanged = true
	}
}

// noteDrainLimit stops a draining copy from taking further events, once the copy has a drain limit: the position of the
// last event that it may run. The copy's progress is then reported at once, because the next copy waits to learn up to
// where this copy has read.
func (c *copyBase) noteDrainLimit(v *view) {
	hasLimit := v.me.State == fsm.CopyDraining && v.me.DrainLimit != fsm.NoDrainLimit
	if hasLimit && !c.cursor.takesNoMore {
		c.cursor.takesNoMore = true
		c.reports.progressIsAwaited = true
	}
}

// markRunning records that the copy begins an event.
func (c *copyBase) markRunning(v *view, e *Event) {
	earlier, _ := v.consumer.Opened(e.Pos) // what earlier copies have reported about this event
	e.answered = e.answered || earlier.Answered
	e.nextPing = c.connections.lastPing + 1
	c.events.markRunning(e, c.now())
	c.host.emit(Began{Copy: c.ID, Entry: e.Entry, Deaths: earlier.Deaths})
}

// send queues an event for its connection, in the mode run or hold, and adds it to the open events.
func (c *copyBase) send(e *Event, mode string) {
	e.stream.pushEvent(e.Entry, mode)
	c.events.add(e)
}

// markFinished finishes the running event at a position, and returns it; nil if there is none that may be finished.
func (c *copyBase) markFinished(pos uint64, timeout time.Duration) *Event {
	e := c.events.finish(pos, c.now())
	if e != nil {
		c.host.emit(Finished{Copy: c.ID, Pos: pos, Timeout: timeout})
	}
	return e
}

// progress returns the report of how far the copy has got. read is its position. An open event for which
// countsAsFinished is true is left out, so that no other copy runs it again.
func (c *copyBase) progress(read uint64, countsAsFinished func(*Event) bool) *fsm.Ack {
	ack := &fsm.Ack{
		ConsumerRef: c.Ref, ID: c.ID, Counters: c.reports.counters, CaughtUp: c.cursor.caughtUp,
		Last: c.cursor.takesNoMore,
	}
	ack.Read = read
	for _, e := range c.events.all {
		if e.Pos <= read && !countsAsFinished(e) {
			ack.Open = append(ack.Open, fsm.OpenEvent{Pos: e.Pos, Answered: e.answered})
		}
	}
	return ack
}

// awaitsLastAck reports whether a copy that stops still waits for the commit of its last progress. A copy that the
// replicated state has dropped doesn't wait. Its report would have no effect. And a report first waits for the commit
// of the worker's files, which are no longer this copy's to commit.
func (c *copyBase) awaitsLastAck(state *fsm.State) bool {
	_, listed := consumerOf(state, c.Ref).Copy(c.ID)
	return listed && !c.host.committed(c.shutdown.call)
}
