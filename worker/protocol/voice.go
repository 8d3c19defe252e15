package protocol

import (
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

const (
	// joinWait is how long a request to join a voice channel counts as pending. Discord doesn't answer a request that
	// it refuses.
	joinWait = 10 * time.Second
	// unsentJoinWait is how long a request to join may be put off while its copy is still loading beside the active
	// copy. After that time the copy takes over although it has not loaded: its program may be waiting for the voice
	// connection, and libraries give up on that after some seconds.
	unsentJoinWait = 2 * time.Second
)

// voice follows which voice channels a copy has joined. It learns that from the gateway alone, from the copy's requests
// (op 4) and Discord's answers. So it works with every voice library, and with Lavalink.
type voice struct {
	guilds map[discord.Snowflake]voiceState
	claims claims

	// searchedTo is the position up to which the journal was searched for voice events to send ahead.
	searchedTo uint64
	// sentAhead has the positions of the voice events that sendAnswersAhead has given the copy. Each
	// maps to the number of the ping that was sent after the event.
	sentAhead map[uint64]uint64
}

// voiceState is a copy's voice connection in one guild.
type voiceState struct {
	// joined means that Discord has confirmed that the bot is in a channel.
	joined bool
	// pendingUntil is when a request to join that has gone to Discord counts as refused.
	pendingUntil Time
	// unsentJoin is the payload of a request to join that is put off until this copy serves, and no other copy keeps a
	// voice connection in the guild. askedAt is when the program made that request.
	unsentJoin []byte
	askedAt    Time
}

func (v *voice) set(guild discord.Snowflake, state voiceState) {
	if v.guilds == nil {
		v.guilds = map[discord.Snowflake]voiceState{}
	}
	v.guilds[guild] = state
}

// sortedGuilds returns the guilds for which the copy has made a request, in a fixed order.
func (v *voice) sortedGuilds() []discord.Snowflake { return slices.Sorted(maps.Keys(v.guilds)) }

// isIn reports whether the copy is in a voice channel of a guild, or is waiting for Discord's answer to join one.
func (v *voice) isIn(guild discord.Snowflake, now Time) bool {
	state := v.guilds[guild]
	return state.joined || now < state.pendingUntil
}

// countGuilds counts the guilds for which isIn is true.
func (v *voice) countGuilds(now Time) (n int) {
	for guild := range v.guilds {
		if v.isIn(guild, now) {
			n++
		}
	}
	return n
}

// noteRequest records the program's request to join or leave a channel. sent says whether it goes to Discord now.
func (v *voice) noteRequest(guild discord.Snowflake, payload []byte, sent bool, now Time) {
	state := voiceState{joined: v.guilds[guild].joined, askedAt: now}
	if namesChannel(payload) {
		if sent {
			state.pendingUntil = now + joinWait
		} else {
			state.unsentJoin = payload
		}
	}
	v.set(guild, state)
	v.searchedTo = 0 // search again, since earlier searches have skipped this guild's events
}

// noteJoinSent records that the request which was put off has gone to Discord.
func (v *voice) noteJoinSent(guild discord.Snowflake, now Time) {
	v.set(guild, voiceState{pendingUntil: now + joinWait})
	v.searchedTo = 0
}

// joinIsOverdue reports whether a request to join has been put off for unsentJoinWait.
func (v *voice) joinIsOverdue(now Time) bool {
	for _, state := range v.guilds {
		if state.unsentJoin != nil && now-state.askedAt >= unsentJoinWait {
			return true
		}
	}
	return false
}

// noteEvent follows Discord's events in the guilds for which isIn is true. botUser is the bot's user id.
func (v *voice) noteEvent(e *fsm.Entry, botUser discord.Snowflake, now Time) {
	if !v.isIn(e.Guild, now) {
		return
	}
	botHasLeftGuild := e.Type == discord.EventGuildDelete && string(jsonscan.Get(e.Raw, "unavailable")) != "true"
	if botHasLeftGuild {
		v.set(e.Guild, voiceState{})
		return
	}
	if !isOwnVoiceEvent(e, botUser) {
		return
	}
	if e.Type == discord.EventVoiceServerUpdate || namesChannel(e.Raw) {
		v.set(e.Guild, voiceState{joined: true})
		return
	}
	// The bot has left its channel. The rest of the state stays, since the program may have asked to join again.
	state := v.guilds[e.Guild]
	state.joined = false
	v.set(e.Guild, state)
}

func (v *voice) noteSentAhead(pos, followingPing uint64) {
	if v.sentAhead == nil {
		v.sentAhead = map[uint64]uint64{}
	}
	v.sentAhead[pos] = followingPing
}

func (v *voice) wasSentAhead(pos uint64) bool { return v.sentAhead[pos] != 0 }

// passSentAhead reports whether the cursor may pass an event that was sent ahead on a connection. It may once the
// program has read the event, which then counts as finished.
func (v *voice) passSentAhead(pos uint64, stream *Stream) bool {
	if stream == nil || stream.lastPong < v.sentAhead[pos] {
		return false
	}
	delete(v.sentAhead, pos)
	return true
}

// namesChannel reports whether a voice state, or a request to change one, names a channel. If not, the bot leaves.
func namesChannel(payload []byte) bool { return jsonscan.ID(jsonscan.Get(payload, "channel_id")) != 0 }

// isOwnVoiceEvent reports whether an event is about the bot's own voice connection.
func isOwnVoiceEvent(e *fsm.Entry, botUser discord.Snowflake) bool {
	if e.Type == discord.EventVoiceStateUpdate {
		return discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "user_id"))) == botUser
	}
	return e.Type == discord.EventVoiceServerUpdate
}
