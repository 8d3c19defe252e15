package protocol

import (
	"fmt"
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
func (c *WorkerCopy) UpdateVoice(guild discord.Snowflake, d []byte) (send bool) {
	if !c.addons.reportEvents() {
		return true
	}
	send = c.mayJoin(guild)
	c.voice.noteRequest(guild, d, send, c.now())
	return send
}

// mayJoin reports whether the copy's request to join a voice channel may go to Discord now. It may not while another
// copy would get Discord's answers to that request.
func (c *WorkerCopy) mayJoin(guild discord.Snowflake) bool {
	// A copy that starts beside another one may join only after it has taken over the events.
	startsAlone := !c.settings.Overlap && !c.Standby
	if !c.status.hasServed && !startsAlone {
		return false
	}
	return !c.anyOther(func(other *WorkerCopy) bool { return other.keepsGuildForVoice(guild) })
}

// sendWaitingJoin sends the request to join that was put off for a guild, and reports whether it has sent one.
func (c *WorkerCopy) sendWaitingJoin(guild discord.Snowflake) bool {
	join := c.voice.guilds[guild].unsentJoin
	if join == nil || !c.isServing() || !c.mayJoin(guild) {
		return false
	}
	c.voice.noteJoinSent(guild, c.now())
	c.host.emit(UpdateVoice{Call: &Call{}, Bot: c.Ref.Bot, Guild: guild, D: join})
	return true
}

// sendWaitingJoins is called when the copy takes over.
func (c *WorkerCopy) sendWaitingJoins() {
	for _, guild := range c.voice.sortedGuilds() {
		c.sendWaitingJoin(guild)
	}
}

func (c *WorkerCopy) noteVoiceEvent(e *fsm.Entry) {
	c.voice.noteEvent(e, c.supervisor.botUser, c.now())
}

// sendVoiceAhead gives the copy Discord's answers to its requests to join while it loads or works on a backlog. Those
// answers are at the journal's end, and the library would give up before their turn came. Earlier events of the bot's
// own voice connection in those guilds are sent with them, so that they keep their order.
func (c *WorkerCopy) sendVoiceAhead(v *view) {
	isBehind := c.isLoading() || c.pace.isCatchingUp()
	if len(c.voice.guilds) == 0 || c.cursor.takesNoMore || !isBehind {
		return
	}
	for e := range v.bot.RetainedFrom(max(c.cursor.read, c.voice.searchedTo) + 1) {
		isAwaited := isOwnVoiceEvent(e, c.supervisor.botUser) && c.voice.isIn(e.Guild, c.now())
		if !isAwaited || c.voice.wasSentAhead(e.Pos) || v.isPastDrainLimit(e.Pos) {
			continue
		}
		stream := c.connections.forEvent(e)
		if stream == nil {
			continue
		}
		item := Item{Entry: e, Ahead: true}
		if v.isFinished(e) { // no listener may run for it again, so it only updates the library's cache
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
	// A copy at another node may have joined meanwhile, and this node wouldn't know.
	servesElsewhere := func(other fsm.Copy) bool { return other.Node != c.host.Self && other.Serves() }
	mayHaveMoved := c.shutdown.cause == causeRemoved ||
		slices.ContainsFunc(consumerOf(state, c.Ref).Copies, servesElsewhere)
	for _, guild := range c.voice.sortedGuilds() {
		crashedWhileWaitingToJoin := c.voice.guilds[guild].unsentJoin != nil &&
			c.status.hasServed && c.shutdown.isUnplanned()
		if crashedWhileWaitingToJoin && !c.lingering.hasBegun() { // no copy takes the place of a lingering one
			c.drainLingeringCopyIn(guild)
		}
		if !c.keepsVoice() || !c.voice.isIn(guild, c.now()) {
			continue
		}
		passedOn := c.passGuildOn(guild)
		if !passedOn && c.lingering.hasBegun() && !mayHaveMoved {
			leave := fmt.Appendf(nil, `{"guild_id":"%d","channel_id":null,"self_mute":false,"self_deaf":false}`, guild)
			c.host.emit(UpdateVoice{Call: &Call{}, Bot: c.Ref.Bot, Guild: guild, D: leave})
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
func (c *WorkerCopy) passGuildOn(guild discord.Snowflake) bool {
	for _, other := range slices.Backward(c.host.workers) {
		if other.Ref == c.Ref && other.sendWaitingJoin(guild) {
			return true
		}
	}
	return false
}
