package protocol

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// This file feeds the comparison of a shard's old session with its successor: with the events of both, and with the
// times up to which both have delivered everything. successor.go explains the names.

// catchUpProbe tracks the question to both connections whether they have delivered all that Discord has sent. Each
// connection finds that out with a heartbeat.
type catchUpProbe struct {
	asked Time   // when both were asked, 0 for not yet
	old   uint64 // the old session's connection at that time; 0 once it has answered
	next  Time   // when they are asked again
	wait  Time   // the interval; it grows, since heartbeats count against the send limit
}

// recordNew enters an event of the new session into the comparison.
func (n *successor) recordNew(now Time, ev *bufEvent) {
	e := &ev.Event
	switch {
	case n.takeInitialGuild(e):
		n.overlap.Loading(now, n.loading())
		n.repair.apply(e)
		// The guild itself isn't committed. So keep only its id, in an event that fills this place in the sequence.
		ev.isInitialGuild = true
		e.Raw = []byte(`{"id":"` + e.Guild.String() + `"}`)
		e.Slices = nil
		n.overlap.Own(e.S, e.Fingerprint()) // the event belongs to the start of the new session
	case intentsCover(n.intents, e) && !intentsCover(n.oldIntents, e): // the old session can't get the event
		n.overlap.Extra(e.S)
	default:
		n.overlap.New(now, e.S, e.Fingerprint())
	}
}

// takeInitialGuild reports whether an event delivers a guild that READY named, or says that such a guild is
// unavailable. A guild that was delivered or deleted is no longer awaited.
func (n *successor) takeInitialGuild(e *fsm.Event) bool {
	createsOrDeletes := e.Type == discord.EventGuildCreate || e.Type == discord.EventGuildDelete
	if !n.awaitedGuilds[e.Guild] || !createsOrDeletes {
		return false
	}
	away, _ := jsonscan.Bool(jsonscan.Get(e.Raw, "unavailable"))
	if e.Type == discord.EventGuildDelete || !away {
		delete(n.awaitedGuilds, e.Guild)
	}
	return e.Type == discord.EventGuildCreate || away
}

// recordOld enters an event of the old session into the comparison, unless the new session can't get that event. from
// is the old session's shard.
func (n *successor) recordOld(now Time, from fsm.ShardKey, e *fsm.Event) {
	if n.overlap == nil || isReply(e.Type) || !n.hasGuild(e.RoutedBy(from)) {
		return
	}
	if intentsCover(n.oldIntents, e) && !intentsCover(n.intents, e) {
		return
	}
	if n.awaitedGuilds[e.Guild] && n.loading() {
		n.overlap.Restart(now) // the guild is available, and the new session doesn't get its events yet
	}
	n.overlap.Old(now, e.S, e.Fingerprint())
}

// intentsCover reports whether a session with these intents gets events like e.
func intentsCover(intents uint64, e *fsm.Event) bool {
	return discord.Intents(intents).Brings(e.Type, e.Guild != 0)
}

// hasGuild reports whether a guild is one of the new session's.
func (n *successor) hasGuild(guild discord.Snowflake) bool {
	return discord.ShardOf(guild, int(n.to.Layout)) == int(n.to.Index)
}

// isReply reports whether events of a type reply to a request, and so reach one session only.
func isReply(event string) bool {
	switch event {
	case discord.EventResumed, discord.EventGuildMembersChunk, discord.EventRateLimited, discord.EventSoundboardSounds:
		return true
	}
	return false
}

// compareSessions updates the comparison, and drops the new session's events that are known to be applied.
func (o *Owner) compareSessions(now Time) {
	n := &o.next
	if n.overlap == nil {
		return
	}
	n.wakeAt = now + compareEvery
	o.restartIfDisconnected(now)
	o.probeSessions(now)
	// When the bot grows, the new session belongs to another shard. Have that shard connect ahead of time, and repeat
	// the request before it expires.
	if n.to != o.Shard && now >= max(n.overlap.ComparableFrom(), n.prepareSentAt+o.Timing.Prepare/2) {
		n.prepareSentAt = now
		o.emit(Prepare{Shard: n.to})
	}
	n.overlap.Committed(o.committed())
	n.discardThrough(n.overlap.Settled())
	if o.sessionEnded() {
		o.proposeSucceed(now)
	}
}

// restartIfDisconnected restarts the comparison as long as the old session has no connection.
func (o *Owner) restartIfDisconnected(now Time) {
	n := &o.next
	n.oldDisconnected = o.conn.phase != Live && !o.sessionEnded()
	if n.oldDisconnected {
		n.overlap.Restart(now)
	}
}

// probeSessions asks both connections for a catch-up at intervals, and passes the answers to the comparison.
func (o *Owner) probeSessions(now Time) {
	n := &o.next
	e := &n.probe
	switch {
	case o.sessionEnded():
		e.old = 0 // nothing more comes
	case e.old != 0 && e.old != o.conn.id:
		// The connection that was asked is gone.
		e.asked = 0
		e.old = 0
	}
	if e.asked > 0 && o.bothCaughtUp(now) {
		n.overlap.CaughtUp(e.asked)
		e.asked = 0
	}
	// Don't ask while a question is open, while the old session has no connection, or before it is time.
	if e.asked > 0 || n.oldDisconnected || now < max(e.next, n.overlap.ComparableFrom()) {
		return
	}
	e.wait = max(o.Timing.Apart, e.wait*3/2)
	e.asked = now
	e.next = now + e.wait
	e.old = o.conn.id
	o.bothCaughtUp(now)
}

// bothCaughtUp reports whether both connections have caught up, and asks those that haven't.
func (o *Owner) bothCaughtUp(now Time) bool {
	e := &o.next.probe
	next := o.caughtUp(&o.next.conn, e.asked, now)
	if e.old != 0 && o.conn.phase == Live && o.caughtUp(&o.conn, e.asked, now) {
		e.old = 0
	}
	return next && e.old == 0
}
