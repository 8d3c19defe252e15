package protocol

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// A bot has one voice connection in a guild, however many copies (runs of its program) there are. This file decides
// which copy may join a voice channel and when, sees that Discord's answers reach it in time, and passes the guild on
// when the copy ends.
//
// For example, a copy plays music when a deploy replaces it. It "lingers": it stays, and goes on getting that guild's
// events. If the new copy asks to join a channel in the same guild, its request is put off until the old copy has left
// the channel or has ended.

// keepsVoice reports whether the settings let a replaced copy linger for its voice connections.
func (c *WorkerCopy) keepsVoice() bool {
	return c.settings.LingerMS > 0 && c.settings.VoiceLingerMS > 0
}

// keepsGuildForVoice reports whether a guild's events stay with this copy, because it is in a voice channel there.
func (c *WorkerCopy) keepsGuildForVoice(guild discord.Snowflake) bool {
	hasProcesses := c.shutdown.phase < removing
	return c.keepsVoice() && hasProcesses && c.voice.isIn(guild, c.now())
}

// UpdateVoice implements Copy. A request to join that can't be sent now is kept, and sent when the copy may join.
func (c *WorkerCopy) UpdateVoice(state *fsm.State, guild discord.Snowflake, d []byte) (send bool) {
	b := state.Bot(c.Ref.Bot)
	mayJoin := b != nil && c.mayJoin(guild)
	c.voice.noteRequest(guild, d, mayJoin, c.now())
	if !mayJoin {
		return false
	}
	if c.isServing() {
		return c.claim(b, guild, d)
	}
	// A program that is stopped leaves its channels, and ends at once. Its connection would end before it has passed
	// the request on.
	if !c.voiceMayHaveMoved(state) {
		c.supervisor.updateVoice(guild, d)
	}
	return false
}

// voiceMayHaveMoved reports whether a copy at another node may have joined this copy's channels. This node wouldn't
// know.
func (c *WorkerCopy) voiceMayHaveMoved(state *fsm.State) bool {
	servesElsewhere := func(other fsm.Copy) bool { return other.Node != c.host.Self && other.Serves() }
	return c.shutdown.cause == causeRemoved || slices.ContainsFunc(consumerOf(state, c.Ref).Copies, servesElsewhere)
}

// mayJoin reports whether the copy's request to join a voice channel may go to Discord now. It may not while another
// copy would get Discord's answers to that request. Nor may a replaced copy leave the channel of its successor.
func (c *WorkerCopy) mayJoin(guild discord.Snowflake) bool {
	// A copy that starts beside another one may join only after it has taken over the events.
	startsAlone := !c.settings.Overlap && !c.Standby
	if serves, _ := c.Serves(); !serves && !startsAlone {
		return false
	}
	isReplaced := c.status.isDraining() || !c.isServing()
	return !c.anyOther(func(other *WorkerCopy) bool {
		hasTakenGuildOver := isReplaced && other.status.state == fsm.CopyActive && other.voice.isIn(guild, c.now())
		return hasTakenGuildOver || other.keepsGuildForVoice(guild)
	})
}

// sendWaitingJoin sends the request to join that was put off for a guild, and reports whether it has sent one.
func (c *WorkerCopy) sendWaitingJoin(b *fsm.Bot, guild discord.Snowflake) bool {
	join := c.voice.guilds[guild].unsentJoin
	if join == nil || !c.isServing() || !c.mayJoin(guild) {
		return false
	}
	c.voice.noteJoinSent(guild, c.now())
	delete(c.voice.claims.joinedAfter, guild) // another copy has had the guild since any earlier claim
	if c.claim(b, guild, join) {
		c.supervisor.updateVoice(guild, join)
	}
	return true
}

// sendWaitingJoins is called when the copy takes over.
func (c *WorkerCopy) sendWaitingJoins(b *fsm.Bot) {
	for _, guild := range c.voice.sortedGuilds() {
		c.sendWaitingJoin(b, guild)
	}
}

func (c *WorkerCopy) noteVoiceEvent(e *fsm.Entry) {
	if !c.isAboutGhost(e) {
		c.voice.noteEvent(e, c.supervisor.botUser, c.now())
	}
}

// sendVoiceAhead gives the copy Discord's answers to its requests to join while it loads or works on a backlog. Those
// answers are at the journal's end, and the library would give up before their turn came. Earlier events of the bot's
// own voice connection in those guilds are sent with them, so that they keep their order.
func (c *WorkerCopy) sendVoiceAhead(v *view) {
	isBehind := c.isLoading() || c.pace.isCatchingUp()
	if len(c.voice.guilds) == 0 || c.cursor.takesNoMore || !isBehind || !c.addons.reportEvents() {
		return
	}
	for e := range v.bot.RetainedFrom(max(c.cursor.read, c.voice.searchedTo) + 1) {
		isAwaited := isOwnVoiceEvent(e, c.supervisor.botUser) && c.voice.isIn(e.Guild, c.now())
		if !isAwaited || c.voice.wasSentAhead(e.Pos) || v.isPastDrainLimit(e.Pos) {
			continue
		}
		stream := c.connections.forEvent(e)
		isMuted := v.isFinished(e) || c.isAboutGhost(e) // no listener may run for it
		if stream == nil || isMuted && !updatesCache(e) {
			continue
		}
		item := Item{Entry: e, Ahead: true}
		if isMuted {
			item.Tag = mutedTag
		}
		stream.push(item)
		c.noteVoiceEvent(e)
		c.voice.noteSentAhead(e.Pos, c.connections.sendPing())
	}
	c.voice.searchedTo = v.bot.LastPos
}

// releaseVoice is called when the copy's processes have ended, which doesn't take the bot out of its voice channels.
// Each guild goes to a newer copy that waits to join there. If none does, a copy that has lingered leaves the channel.
func (c *WorkerCopy) releaseVoice(state *fsm.State) {
	b := state.Bot(c.Ref.Bot)
	if b == nil {
		return
	}
	for _, guild := range c.voice.sortedGuilds() {
		crashedWhileWaitingToJoin := c.voice.guilds[guild].unsentJoin != nil &&
			c.status.hasServed && c.shutdown.isUnplanned()
		if crashedWhileWaitingToJoin && !c.lingering.hasBegun() { // no copy takes the place of a lingering one
			c.drainLingeringCopyIn(guild)
		}
		if !c.keepsVoice() || !c.voice.isIn(guild, c.now()) {
			continue
		}
		passedOn := c.passGuildOn(b, guild)
		if !passedOn && c.lingering.hasBegun() && !c.voiceMayHaveMoved(state) {
			c.supervisor.leaveVoice(guild)
		}
	}
}

// drainLingeringCopyIn ends the lingering copy that has a guild's voice connection. This copy may have crashed because
// its request to join had to wait for the lingering copy, and timed out. The next copy would crash in the same way.
func (c *WorkerCopy) drainLingeringCopyIn(guild discord.Snowflake) {
	for _, other := range c.host.workers {
		if other.Ref == c.Ref && other.lingering.isLingering() && other.keepsGuildForVoice(guild) {
			other.askedToDrain = true
		}
	}
}

// passGuildOn sends the request to join of the newest copy that has one waiting, and reports whether there was one.
func (c *WorkerCopy) passGuildOn(b *fsm.Bot, guild discord.Snowflake) bool {
	for _, other := range slices.Backward(c.host.workers) {
		if other.Ref == c.Ref && other.sendWaitingJoin(b, guild) {
			return true
		}
	}
	return false
}
