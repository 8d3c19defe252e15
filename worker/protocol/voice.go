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

// voiceState is a copy's in one guild.
type voiceState struct {
	joined     bool
	askedUntil Time
	waiting    []byte // a request to join, which waits for the end of the copy that has the guild
}

func (c *Copy) hasVoice(guild discord.Snowflake) bool {
	v := c.voice[guild]
	return c.phase < removing && (v.joined || c.host.at.Now < v.askedUntil)
}

func (c *Copy) voiceGuilds() (n int) {
	for guild := range c.voice {
		if c.hasVoice(guild) {
			n++
		}
	}
	return n
}

// UpdateVoice takes the payload of an op 4, and reports whether it goes to Discord.
func (c *Copy) UpdateVoice(guild discord.Snowflake, d []byte) (send bool) {
	if c.settings.LingerMS == 0 {
		return true
	}
	send = !c.anyOther(func(o *Copy) bool { return o.hasVoice(guild) })
	v := voiceState{joined: c.voice[guild].joined}
	switch {
	case jsonscan.ID(jsonscan.Get(d, "channel_id")) == 0:
	case send:
		v.askedUntil = c.host.at.Now + joinWait
	default:
		v.waiting = d
	}
	c.voice[guild] = v
	return send
}

// noteVoice follows the bot's voice state in the guilds that the copy has asked to join.
func (c *Copy) noteVoice(e *fsm.Entry) {
	if !c.hasVoice(e.Guild) {
		return
	}
	v := c.voice[e.Guild]
	switch {
	case e.Type == discord.EventVoiceServerUpdate:
		v = voiceState{joined: true}
	case e.Type == discord.EventGuildDelete && string(jsonscan.Get(e.Raw, "unavailable")) != "true":
		v = voiceState{}
	case e.Type != discord.EventVoiceStateUpdate,
		discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "user_id"))) != c.supervisor.user:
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
		return cp.Node != c.host.Self && (cp.Serves() || cp.State > fsm.CopyOffered && !cp.Standby)
	})
	for _, guild := range slices.Sorted(maps.Keys(c.voice)) {
		if v := c.voice[guild]; !v.joined && c.host.at.Now >= v.askedUntil {
			continue
		}
		var d []byte
		if c.lingered && !moved {
			d = fmt.Appendf(nil, `{"guild_id":"%d","channel_id":null,"self_mute":false,"self_deaf":false}`, guild)
		}
		for _, o := range slices.Backward(c.host.copies) {
			if join := o.voice[guild].waiting; o.Ref == c.Ref && o.phase == serving && join != nil {
				d, o.voice[guild] = join, voiceState{askedUntil: c.host.at.Now + joinWait}
				break
			}
		}
		if d != nil {
			c.host.emit(UpdateVoice{Call: &Call{}, Bot: c.Ref.Bot, Guild: guild, D: d})
		}
	}
}
