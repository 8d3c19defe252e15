package protocol

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
)

// A guild stays with the copy that has joined one of its voice channels. The gateway alone tells that, so it holds for
// every voice library, and for Lavalink.

// joinWait is how long a request to join counts. Discord doesn't answer one that it refuses.
const joinWait = 10 * time.Second

// unsentJoinWait is how long a copy that loads beside the active one has its request to join put off, before it takes
// over all the same. It may be waiting for the connection, and libraries give up after some seconds.
const unsentJoinWait = 2 * time.Second

// voiceState is a copy's in one guild.
type voiceState struct {
	joined     bool
	askedAt    Time // when the program has asked to join
	askedUntil Time
	waiting    []byte // a request to join, until this copy serves and no other one has the guild
}

func (c *Copy) keepsVoice() bool { return c.settings.LingerMS > 0 && c.settings.VoiceLingerMS > 0 }

// inVoice reports whether the copy is in a voice channel of a guild, or about to be.
func (c *Copy) inVoice(guild discord.Snowflake) bool {
	v := c.voice[guild]
	return c.phase < removing && (v.joined || c.host.at.Now < v.askedUntil)
}

// hasVoice reports whether a guild stays with the copy.
func (c *Copy) hasVoice(guild discord.Snowflake) bool { return c.keepsVoice() && c.inVoice(guild) }

// joinIsOverdue reports whether a request to join has waited too long for the copy to serve.
func (c *Copy) joinIsOverdue() bool {
	for _, v := range c.voice {
		if v.waiting != nil && !c.served && c.host.at.Now-v.askedAt >= unsentJoinWait {
			return true
		}
	}
	return false
}

// voiceGuilds counts those in which the copy is in a voice channel.
func (c *Copy) voiceGuilds() (n int) {
	for guild := range c.voice {
		if c.inVoice(guild) {
			n++
		}
	}
	return n
}

// UpdateVoice takes the payload of an op 4, and reports whether it goes to Discord.
func (c *Copy) UpdateVoice(guild discord.Snowflake, d []byte) (send bool) {
	if c.plain {
		return true
	}
	send = c.mayJoin(guild)
	v := voiceState{joined: c.voice[guild].joined, askedAt: c.host.at.Now}
	switch {
	case jsonscan.ID(jsonscan.Get(d, "channel_id")) == 0:
	case send:
		v.askedUntil = c.host.at.Now + joinWait
	default:
		v.waiting = d
	}
	c.voice[guild] = v
	c.voiceRead = 0 // earlier events of this guild were passed over
	return send
}

// mayJoin is false while Discord's answers would be another copy's events.
func (c *Copy) mayJoin(guild discord.Snowflake) bool {
	startsAlone := !c.settings.Overlap && !c.Standby
	return (c.served || startsAlone) && !c.anyOther(func(o *Copy) bool { return o.hasVoice(guild) })
}

// sendJoin sends the request that waits for a guild, and reports whether it has.
func (c *Copy) sendJoin(guild discord.Snowflake) bool {
	join := c.voice[guild].waiting
	if join == nil || c.phase != serving || !c.mayJoin(guild) {
		return false
	}
	c.voice[guild] = voiceState{askedUntil: c.host.at.Now + joinWait}
	c.voiceRead = 0
	c.host.emit(UpdateVoice{Call: &Call{}, Bot: c.Ref.Bot, Guild: guild, D: join})
	return true
}

// sendJoins is called when the copy begins to serve.
func (c *Copy) sendJoins() {
	for _, guild := range slices.Sorted(maps.Keys(c.voice)) {
		c.sendJoin(guild)
	}
}

// sendVoiceAhead gives the copy Discord's answers to its requests to join, while it loads or works on a backlog. They
// are at the journal's end, and its library would give up before their turn came. Earlier events of the bot's own
// voice connection in those guilds go with them, so that they keep their order.
func (c *Copy) sendVoiceAhead(v *view) {
	behind := c.isLoading() || c.pace.catchUp != nil
	if len(c.voice) == 0 || c.last || !behind {
		return
	}
	for e := range v.bot.RetainedFrom(max(c.read, c.voiceRead) + 1) {
		if !c.isOwnVoiceEvent(e) || !c.inVoice(e.Guild) || c.sentAhead[e.Pos] != 0 {
			continue
		}
		stream := c.streamOf(e)
		if stream == nil {
			continue
		}
		item := Item{Entry: e, Ahead: true}
		if v.consumer.Finished(e.Pos) {
			item.Tag = muted
		}
		stream.push(item)
		c.noteVoice(e)
		if c.sentAhead == nil {
			c.sentAhead = map[uint64]uint64{}
		}
		c.sentAhead[e.Pos] = c.sendPing()
	}
	c.voiceRead = v.last
}

// takeOrPass is take, except for an event that was sent ahead. That is finished once the program has read it.
func (c *Copy) takeOrPass(v *view, me *fsm.Copy, e *fsm.Entry) bool {
	ping := c.sentAhead[e.Pos]
	if ping == 0 || c.lingers { // a lingering copy's successor may have delegated the event to it
		taken := c.take(v, me, e)
		if taken {
			c.noteVoice(e)
		}
		return taken
	}
	if stream := c.streamOf(e); stream == nil || stream.pong < ping {
		return false
	}
	delete(c.sentAhead, e.Pos)
	return true
}

func (c *Copy) isOwnVoiceEvent(e *fsm.Entry) bool {
	if e.Type == discord.EventVoiceStateUpdate {
		return discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "user_id"))) == c.supervisor.user
	}
	return e.Type == discord.EventVoiceServerUpdate
}

// noteVoice follows the bot's voice state in the guilds that the copy has asked to join.
func (c *Copy) noteVoice(e *fsm.Entry) {
	if !c.inVoice(e.Guild) {
		return
	}
	v := c.voice[e.Guild]
	switch {
	case e.Type == discord.EventVoiceServerUpdate:
		v = voiceState{joined: true}
	case e.Type == discord.EventGuildDelete && string(jsonscan.Get(e.Raw, "unavailable")) != "true":
		v = voiceState{}
	case !c.isOwnVoiceEvent(e):
	case jsonscan.ID(jsonscan.Get(e.Raw, "channel_id")) != 0:
		v = voiceState{joined: true}
	default: // it may have asked to join again since
		v.joined = false
	}
	c.voice[e.Guild] = v
}

// releaseVoice is called when the copy's processes have ended, which doesn't take the bot out of its channels.
func (c *Copy) releaseVoice(state *fsm.State) {
	// A copy at another node may have joined since, and this node wouldn't know.
	moved := c.end.removed || slices.ContainsFunc(consumerOf(state, c.Ref).Copies, func(cp fsm.Copy) bool {
		return cp.Node != c.host.Self && cp.Serves()
	})
	for _, guild := range slices.Sorted(maps.Keys(c.voice)) {
		v := c.voice[guild]
		for _, o := range c.host.copies { // if it has crashed because its join timed out, so would the next copy
			if v.waiting != nil && c.served && c.end.why != "" && o.Ref == c.Ref && o.lingers && o.hasVoice(guild) {
				o.draining = true
			}
		}
		if !c.keepsVoice() || !v.joined && c.host.at.Now >= v.askedUntil {
			continue
		}
		taken := false
		for _, o := range slices.Backward(c.host.copies) {
			taken = taken || o.Ref == c.Ref && o.sendJoin(guild)
		}
		if !taken && c.lingered && !moved {
			d := fmt.Appendf(nil, `{"guild_id":"%d","channel_id":null,"self_mute":false,"self_deaf":false}`, guild)
			c.host.emit(UpdateVoice{Call: &Call{}, Bot: c.Ref.Bot, Guild: guild, D: d})
		}
	}
}
