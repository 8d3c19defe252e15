package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// clientDrainTimeout is how long a replaced client has to confirm its events. It is short, since the client's machine
// may be dead.
const clientDrainTimeout = 2 * time.Second

// clientOutcomeWait is the age up to which an interaction waits for the outcome of its deferral. It is short, since a
// client's later events wait behind it.
const clientOutcomeWait = 2 * answerWindow

// ClientCopy is one gateway connection of a proxy client whose key has fsm.RightCatchUp. Such a client gets the events
// that it missed while it was away. Each of its shards is a consumer of its own, and each IDENTIFY makes a new copy,
// which replaces the previous one at once.
//
// botnode neither starts nor stops a client, and a client has no add-on. An event counts as finished when the client
// has answered a WebSocket ping that was sent after the event.
type ClientCopy struct {
	copyBase
}

var _ Copy = (*ClientCopy)(nil)

// StartClient starts the copy of a client. This node must have applied the copy's fsm.Offer.
func (h *Host) StartClient(ref fsm.ConsumerRef, id uint64) {
	if h.closed {
		h.Forget(id)
		return
	}
	c := &ClientCopy{copyBase: newCopyBase(h, ref, id)}
	h.clients = append(h.clients, c)
	h.emit(ClientStarted{Copy: c})
}

// Identify implements Copy. A client is ready as soon as it has identified.
func (c *ClientCopy) Identify() (first, withoutAddon bool, err error) {
	c.proposeState(fsm.CopyReady)
	return !c.cursor.isSet(), true, nil
}

// MayBegin implements Copy.
func (c *ClientCopy) MayBegin(state *fsm.State) bool {
	return c.cursor.isSet() || c.isOnlyServer(consumerOf(state, c.Ref))
}

// Begin implements Copy.
func (c *ClientCopy) Begin(o Origin) { c.cursor.set(o) }

// AddStream implements Copy. The copy has one connection, whose filter lets only the events of its shard pass. So the
// copy needn't know which shard that is.
func (c *ClientCopy) AddStream(now Time, conn Conn, id Identify) (*Stream, error) {
	if !c.isServing() {
		return nil, ErrStopped
	}
	s := &Stream{copy: &c.copyBase, owner: c, conn: conn, wants: id.Passes, identifiedAt: now}
	c.connections.add(s, 1)
	return s, nil
}

// Serves implements Copy. A client gets its connection only when it has taken over.
func (c *ClientCopy) Serves() (serves, standby bool) { return true, false }

// UpdateVoice implements Copy. A client's requests always go to Discord.
func (c *ClientCopy) UpdateVoice(*fsm.State, discord.Snowflake, []byte) (send bool) { return true }

func (c *ClientCopy) gotPong(s *Stream, ping uint64) {
	for _, pos := range c.events.readBefore(s, ping) {
		c.markFinished(pos, 0)
	}
	c.reports.progressChanged = true
}

func (c *ClientCopy) streamClosed(s *Stream) {
	c.connections.remove(s)
	c.halt(causePlanned, "")
}

func (c *ClientCopy) step(state *fsm.State) {
	if c.isServing() {
		c.serve(state)
	}
	if c.isServing() {
		c.reports.send(c.host, c.ack)
		return
	}
	for !c.staysInPhase(state) {
		c.nextPhase()
	}
}

// serve gives the client its events. It stops a client that has been replaced, once the client has confirmed its events
// or clientDrainTimeout has passed.
func (c *ClientCopy) serve(state *fsm.State) {
	v, goesOn := c.look(state)
	if !goesOn {
		return
	}
	c.status.update(&v.me, v.bot.LastPos, c.now())
	more := c.follow(&v)
	if more {
		c.host.stepAgain()
	}
	confirmedAll := c.events.running == 0 && !more
	timedOut := c.now()-c.status.since >= clientDrainTimeout
	if c.status.isDraining() && (confirmedAll || timedOut) {
		c.halt(causePlanned, "")
	}
}

// follow sends the client the next page of the journal, and reports whether there is more to read.
func (c *ClientCopy) follow(v *view) (more bool) {
	v.page = c.cursor.emptyPage(v.bot)
	// takesNoMore means that the client has been replaced, and leaves further events to its successor.
	if c.cursor.isFollowing() && !c.cursor.takesNoMore && !c.isFull() {
		v.page.fill(v.bot)
	}
	c.connections.sendAhead(c.cursor.takeMemberAnswers(v.bot))
	if c.haltIfEventsAreLost(v) {
		return false
	}
	if !c.cursor.isFollowing() {
		return c.startFollowing(c.host.Warmup)
	}
	waits := c.takePage(v, c.take)
	if c.cursor.read > v.page.from {
		c.reports.progressChanged = true
	}
	c.noteCaughtUp(v)
	c.noteDrainLimit(v)
	if c.events.needsPing(c.connections.lastPing) {
		c.connections.sendPing()
	}
	return !waits && v.page.isFull()
}

// take sends the client an event, or passes over one that it needn't get. It reports false if the event has to wait.
func (c *ClientCopy) take(v *view, entry *fsm.Entry) bool {
	if !c.mayTake(v, entry.Pos) {
		return false
	}
	stream := c.connections.forEvent(entry)
	// Pass over an event that the client hasn't asked for, or that is finished already.
	if stream == nil || v.needsNoRun(entry) {
		return true
	}
	if !v.owns(entry.Pos) { // another copy has to run the event, and may yet leave it to this one
		return false
	}
	if c.isStale(v, entry, false) { // an interaction that is too old to be answered
		if c.awaitsOutcome(v, entry, clientOutcomeWait) {
			return false
		}
		c.skip(entry, false)
		return true
	}
	e := &Event{Entry: entry, stream: stream, Again: c.status.cameBeforeTakeover(entry.Pos)}
	// Only a few events that may have run before begin at once. false says that the event isn't suspected of crashes.
	if !c.events.mayBegin(c.now(), e.Again, false) {
		return false
	}
	c.markRunning(v, e)
	c.send(e, modeRun)
	return true
}

// ack returns the client's progress. Each event that the client has not confirmed is reported as open: unlike a worker,
// a client has no event that counts as finished while it still runs.
func (c *ClientCopy) ack() *fsm.Ack {
	return c.progress(c.cursor.read, func(*Event) bool { return false })
}

// staysInPhase reports whether a client that stops has to wait in its current phase.
func (c *ClientCopy) staysInPhase(state *fsm.State) bool {
	switch c.shutdown.phase {
	case acking:
		return c.awaitsLastAck(state)
	case stopping, removing:
		return !c.host.committed(c.shutdown.call)
	case idling:
		// A replaced client stays connected, without events, while its successor is active. If it were disconnected,
		// it would identify again and replace its successor.
		_, hasSuccessor := consumerOf(state, c.Ref).Active()
		isConnected := len(c.connections.streams) > 0
		return hasSuccessor && isConnected && c.shutdown.cause != causeRemoved
	}
	return c.shutdown.phase == over
}

// nextPhase begins the next phase of a client that stops. A client may come and go as it likes, so its end is never
// reported as a failure, and is never blamed on an event.
func (c *ClientCopy) nextPhase() {
	h := c.host
	s := &c.shutdown
	switch s.phase {
	case halted:
		s.enter(acking, c.now())
		if c.status.hasServed {
			s.call = h.propose(c.ack())
		}
	case acking:
		s.enter(stopping, c.now())
		s.call = h.propose(&fsm.UpdateCopy{ConsumerRef: c.Ref, ID: c.ID, State: fsm.CopyStopping})
	case stopping:
		s.enter(removing, c.now())
		h.emit(Exited{Copy: c.ID, Blameless: s.cause == causeOutside})
		s.call = h.propose(&fsm.UpdateCopy{ConsumerRef: c.Ref, ID: c.ID, State: fsm.CopyGone})
	case removing:
		s.enter(idling, c.now())
		h.emit(Gone{Copy: c.ID})
		h.Forget(c.ID)
	default:
		s.enter(over, c.now())
		c.connections.endAll()
	}
}

// abort ends the copy at once, and leaves out the phases that need the cluster.
func (c *ClientCopy) abort() {
	c.halt(causeOutside, "")
	if c.shutdown.phase < removing {
		c.host.emit(Exited{Copy: c.ID, Blameless: c.shutdown.cause == causeOutside})
	}
	if c.shutdown.phase < idling {
		c.host.emit(Gone{Copy: c.ID})
	}
	c.shutdown.phase = over
	c.connections.endAll()
}
