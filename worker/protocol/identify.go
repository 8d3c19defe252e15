package protocol

import (
	"fmt"
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/lookahead"
)

// This file has the steps of a worker's IDENTIFY, which the interface Copy lists, and the end of its connections.
//
// A copy, which is one run of the worker's program, sends an IDENTIFY for each of its shards. All of them share one
// cursor, the copy's position in the journal of events. The first IDENTIFY sets the cursor. Once all shards are ready,
// the cursor is "following", and events flow. The add-on is botnode's code inside the program.

// Identify implements Copy. The first IDENTIFY settles whether the copy has an add-on that reports on events.
func (c *WorkerCopy) Identify() (first, withoutAddon bool, err error) {
	if c.family.isManager {
		c.family.keepOneCursor("one process has logged in for all shards, and others for some")
		return false, false, ErrStopped
	}
	if c.cursor.isSet() {
		return false, !c.addons.reportEvents(), nil
	}
	c.addons.chooseTracking()
	if c.addons.reportEvents() {
		return true, false, nil
	}
	if c.Standby {
		c.Fail("a standby needs botnode's add-on, which didn't load in this worker or doesn't support its library; " +
			"use discord.js 14, or discord.py 2 or a fork, or run `botnode config set standby=false`")
		return true, true, ErrStopped
	}
	// Nothing will say when this program is ready, and it gets its guilds only after it has taken over.
	c.proposeState(fsm.CopyReady)
	return true, true, nil
}

// LacksAddon reports whether the program has logged in without an add-on, or may yet do so.
func (c *WorkerCopy) LacksAddon() bool {
	if c.cursor.isSet() {
		return !c.addons.reportEvents()
	}
	return len(c.addons.links) == 0 && !c.Standby
}

// MaxMessages returns how many messages the copy's library caches, or 0 if that is unknown.
func (c *WorkerCopy) MaxMessages() int { return c.addons.maxMessages }

// MayBegin implements Copy.
func (c *WorkerCopy) MayBegin(state *fsm.State) bool {
	consumer := consumerOf(state, c.Ref)
	// A login after a logout replaces the cursor. So no other process may still use the old cursor, and the cluster
	// has to know all that was finished with it.
	if c.life.login.isLoggedOut() && (c.cursor.isFollowing() || !c.isAcknowledged(consumer)) {
		return false
	}
	// Without an add-on, a library runs each event that it gets. So such a copy begins only when no other copy serves.
	return c.addons.reportEvents() || c.cursor.isSet() || c.isOnlyServer(consumer)
}

// isAcknowledged reports whether the consumer counts each event as finished that the copy has finished.
func (c *WorkerCopy) isAcknowledged(consumer *fsm.Consumer) bool {
	if !c.status.hasServed {
		return true
	}
	// The consumer is the cluster's record of the worker's progress: the events up to Read are finished, except those
	// in Open. own is the same as this copy knows it.
	own := c.ack().Progress
	return consumer.Read >= own.Read &&
		!slices.ContainsFunc(consumer.Open, func(e fsm.OpenEvent) bool { return own.Finished(e.Pos) })
}

// Begin implements Copy.
func (c *WorkerCopy) Begin(o Origin) {
	if c.life.login.isLoggedOut() {
		c.forgetLastLogin()
	}
	c.cursor.set(o)
	c.absence.noteLogin(o)
}

// forgetLastLogin resets all that refers to the events and pings of the connections before a logout.
func (c *WorkerCopy) forgetLastLogin() {
	for _, e := range c.life.login.unfinished { // the program lives on, and its listeners with it
		c.host.emit(Finished{Copy: c.ID, Pos: e.Pos})
		c.interactions.end(e)
	}
	c.life.login = login{}
	c.cursor = cursor{}
	c.events = openEvents{}
	c.life.probe = probe{}
	c.connections.lastPing = 0
	c.ownChanges.waiting = lookahead.Changes{}
	c.life.startup.forgetConnections()
	c.voice.voice = voice{} // without botnode, the logout would have ended the voice connections
}

// AddStream implements Copy.
func (c *WorkerCopy) AddStream(now Time, conn Conn, id Identify) (*Stream, error) {
	if !c.connections.belongsToPart(id) {
		c.refuseOtherShard(id)
		return nil, ErrStopped
	}
	if c.cursor.isFollowing() || !c.connections.acceptsTotal(id.Shards) {
		c.Fail("the worker logged in (IDENTIFY) twice; it must run only one Discord client, or one set of shards")
	}
	if !c.isServing() {
		return nil, ErrStopped
	}
	s := &Stream{
		copy: &c.copyBase, owner: c, conn: conn, shard: id.Shard, wants: id.Passes,
		withAddon: c.addons.reportEvents(), identifiedAt: now,
	}
	c.connections.add(s, id.Shards)
	return s, nil
}

// refuseOtherShard acts on an IDENTIFY for a shard that isn't one of the copy's part.
func (c *WorkerCopy) refuseOtherShard(id Identify) {
	what := fmt.Sprintf("the process for shards %v of %d has logged in for shard %d of %d",
		c.Shards, c.Shards.Total, id.Shard, id.Shards)
	if c.isChild() {
		c.family.keepOneCursor(what)
		return
	}
	c.Fail(what + "; a program with a ShardingManager needs `botnode config set worker_parts=manager`, and any other " +
		"has to read SHARDS and SHARD_COUNT, or have {first}, {last}, {shards} and {total} in its command or variables")
}

// streamClosed stops a copy that is getting events, since a worker has no session that it could resume. A copy that
// doesn't get events yet goes on, and its library may simply connect again.
func (c *WorkerCopy) streamClosed(s *Stream) {
	if c.life.login.isLoggedOut() {
		return
	}
	if c.cursor.isFollowing() && c.addons.reportBeginsAndLogouts() {
		c.life.login.noteClose(c.now()) // the add-on may yet say that the program has logged out on purpose
		return
	}
	c.connections.remove(s)
	if c.cursor.isFollowing() {
		c.halt(causeDisconnected, whyDisconnected)
	}
}
