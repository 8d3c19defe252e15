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

// voiceJoins decides about a copy's requests to join voice channels.
type voiceJoins struct {
	component
	voice
}

// keepsVoice reports whether the settings let a replaced copy linger for its voice connections.
func (j *voiceJoins) keepsVoice() bool {
	return j.settings.LingerMS > 0 && j.settings.VoiceLingerMS > 0
}

// keepsGuildForVoice reports whether a guild's events stay with this copy, because it is in a voice channel there.
func (j *voiceJoins) keepsGuildForVoice(guild discord.Snowflake) bool {
	hasProcesses := j.shutdown.phase < removing
	return j.keepsVoice() && hasProcesses && j.isIn(guild, j.now())
}

// UpdateVoice implements Copy. A request to join that can't be sent now is kept, and sent when the copy may join.
func (c *WorkerCopy) UpdateVoice(state *fsm.State, guild discord.Snowflake, d []byte) (send bool) {
	b := state.Bot(c.Ref.Bot)
	mayJoin := b != nil && c.voice.mayJoin(guild)
	c.voice.noteRequest(guild, d, mayJoin, c.now())
	if !mayJoin {
		return false
	}
	if c.isServing() {
		return c.voice.claim(b, guild, d)
	}
	// A program that is stopped leaves its channels, and ends at once. Its connection would end before it has passed
	// the request on.
	if !c.voice.voiceMayHaveMoved(state) {
		c.supervisor.updateVoice(guild, d)
	}
	return false
}

// voiceMayHaveMoved reports whether a copy at another node may have joined this copy's channels. This node wouldn't
// know.
func (j *voiceJoins) voiceMayHaveMoved(state *fsm.State) bool {
	servesElsewhere := func(other fsm.Copy) bool { return other.Node != j.host.Self && other.Serves() }
	return j.shutdown.cause == causeRemoved || slices.ContainsFunc(consumerOf(state, j.Ref).Copies, servesElsewhere)
}

func (j *voiceJoins) startsAlone() bool { return !j.settings.Overlap && !j.copy.Standby }

// mayJoin reports whether the copy's request to join a voice channel may go to Discord now. It may not while another
// copy would get Discord's answers to that request. Nor may a replaced copy leave the channel of its successor.
func (j *voiceJoins) mayJoin(guild discord.Snowflake) bool {
	// A copy that starts beside another one may join only after it has taken over the events.
	if serves, _ := j.copy.Serves(); !serves && !j.startsAlone() {
		return false
	}
	isReplaced := j.status.isDraining() || !j.isServing()
	return !j.copy.anyOther(func(other *WorkerCopy) bool {
		hasTakenGuildOver := isReplaced && other.status.state == fsm.CopyActive && other.voice.isIn(guild, j.now())
		return hasTakenGuildOver || other.voice.keepsGuildForVoice(guild)
	})
}

// sendWaitingJoin sends the request to join that was put off for a guild, and reports whether it has sent one.
func (j *voiceJoins) sendWaitingJoin(b *fsm.Bot, guild discord.Snowflake) bool {
	join := j.guilds[guild].unsentJoin
	if join == nil || !j.isServing() || !j.mayJoin(guild) {
		return false
	}
	j.noteJoinSent(guild, j.now())
	delete(j.claims.joinedAfter, guild) // another copy has had the guild since any earlier claim
	if j.claim(b, guild, join) {
		j.supervisor.updateVoice(guild, join)
	}
	return true
}

// sendWaitingJoins is called when the copy takes over.
func (j *voiceJoins) sendWaitingJoins(b *fsm.Bot) {
	for _, guild := range j.sortedGuilds() {
		j.sendWaitingJoin(b, guild)
	}
}

func (j *voiceJoins) noteVoiceEvent(e *fsm.Entry) {
	if !j.isAboutGhost(e) {
		j.noteEvent(e, j.supervisor.botUser, j.now())
	}
}

// sendAnswersAhead gives the copy Discord's answers to its requests to join while it is behind. Those answers are at
// the journal's end, and the library would give up before their turn came. Earlier events of the bot's
// own voice connection in those guilds are sent with them, so that they keep their order.
func (j *voiceJoins) sendAnswersAhead(v *view) {
	if len(j.guilds) == 0 || j.cursor.takesNoMore || !j.copy.delivery.isBehind() || !j.addons.reportEvents() {
		return
	}
	for e := range v.bot.RetainedFrom(max(j.cursor.read, j.searchedTo) + 1) {
		isAwaited := isOwnVoiceEvent(e, j.supervisor.botUser) && j.isIn(e.Guild, j.now())
		if !isAwaited || j.wasSentAhead(e.Pos) || v.isPastDrainLimit(e.Pos) {
			continue
		}
		stream := j.connections.forEvent(e)
		isMuted := v.isFinished(e) || j.isAboutGhost(e) // no listener may run for it
		if stream == nil || isMuted && !updatesCache(e) {
			continue
		}
		item := Item{Entry: stream.ahead.Refresh(e), Ahead: true}
		if isMuted {
			item.Tag = mutedTag
		}
		stream.push(item)
		j.noteVoiceEvent(e)
		j.noteSentAhead(e.Pos, j.connections.sendPing())
	}
	j.searchedTo = v.bot.LastPos
}

// release is called when the copy's processes have ended, which doesn't take the bot out of its voice channels.
// Each guild goes to a newer copy that waits to join there. If none does, a copy that has lingered leaves the channel.
func (j *voiceJoins) release(state *fsm.State) {
	b := state.Bot(j.Ref.Bot)
	if b == nil {
		return
	}
	for _, guild := range j.sortedGuilds() {
		crashedWhileWaitingToJoin := j.guilds[guild].unsentJoin != nil &&
			j.status.hasServed && j.shutdown.isUnplanned()
		if crashedWhileWaitingToJoin && !j.copy.lingering.hasBegun() { // no copy takes the place of a lingering one
			j.drainLingeringCopyIn(guild)
		}
		if !j.keepsVoice() || !j.isIn(guild, j.now()) {
			continue
		}
		passedOn := j.passGuildOn(b, guild)
		if !passedOn && j.copy.lingering.hasBegun() && !j.voiceMayHaveMoved(state) {
			j.supervisor.leaveVoice(guild)
		}
	}
}

// drainLingeringCopyIn ends the lingering copy that has a guild's voice connection. This copy may have crashed because
// its request to join had to wait for the lingering copy, and timed out. The next copy would crash in the same way.
func (j *voiceJoins) drainLingeringCopyIn(guild discord.Snowflake) {
	for _, other := range j.host.workers {
		if other.Ref == j.Ref && other.lingering.isLingering() && other.voice.keepsGuildForVoice(guild) {
			other.life.askedToDrain = true
		}
	}
}

// passGuildOn sends the request to join of the newest copy that has one waiting, and reports whether there was one.
func (j *voiceJoins) passGuildOn(b *fsm.Bot, guild discord.Snowflake) bool {
	for _, other := range slices.Backward(j.host.workers) {
		if other.Ref == j.Ref && other.voice.sendWaitingJoin(b, guild) {
			return true
		}
	}
	return false
}
