package discordcheck

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/botnode/botnode/discord"
)

// repeatWait is how long a repeated request to join gets for an answer that probably never comes.
const repeatWait = 3 * time.Second

// rejoinVoice does what a node does when a new process of a worker asks for the voice channel of the old one.
func (c *checker) rejoinVoice(ctx context.Context) (string, error) {
	if c.VoiceChannel == 0 {
		return "", skip("name a voice channel with --voice-channel")
	}
	s, err := c.sessions.live(ctx)
	if err != nil {
		return "", err
	}
	v := voiceCall{session: s, guild: c.sessions.guild}
	isServer := ofKind(discord.EventVoiceServerUpdate)
	// After an error the bot leaves the channel with the end of its session.
	if err = v.request(ctx, &c.VoiceChannel, timeout, isServer); errors.Is(err, errSilent) {
		return "", errors.New("the bot can't join: use a voice channel of the same server, in which it has Connect")
	}
	if err != nil {
		return "", err
	}
	if _, err = s.conn.await(ctx, timeout, v.isOwnState); err != nil {
		return "", required("a voice state with the gateway session's id", err)
	}
	seen := "a repeated join names a voice server"
	if err = v.request(ctx, &c.VoiceChannel, repeatWait, isServer); errors.Is(err, errSilent) {
		seen = "a repeated join names no voice server"
	} else if err != nil {
		return "", err
	}
	if err = v.request(ctx, nil, timeout, v.hasLeft); err != nil {
		return "", required("leaving the channel", err)
	}
	if err = v.request(ctx, &c.VoiceChannel, timeout, isServer); err != nil {
		return "", required("a voice server for a join right after leaving", err)
	}
	if err = v.request(ctx, nil, timeout, v.hasLeft); err != nil {
		return "", required("leaving the channel again", err)
	}
	return seen + ", and a join right after leaving does", nil
}

// voiceCall is a session's presence in the voice channels of a guild. It never connects to a voice server.
type voiceCall struct {
	session *session
	guild   discord.Snowflake
}

// request asks to join a channel, or to leave if channel is nil. It waits for an answer that arrives afterwards.
func (v voiceCall) request(ctx context.Context, channel *discord.Snowflake, limit time.Duration, answer matcher) error {
	conn := v.session.conn
	earlier := conn.received().events
	lastSeq := earlier[len(earlier)-1].seq // a connection has READY or RESUMED at least
	state := object{"guild_id": v.guild, "channel_id": channel, "self_mute": true, "self_deaf": true}
	payload, _ := json.Marshal(state) // plain values
	if err := conn.Send(ctx, discord.OpVoiceStateUpdate, payload); err != nil {
		return err
	}
	_, err := conn.await(ctx, limit, func(e event) bool { return e.seq > lastSeq && answer(e) })
	return err
}

func (v voiceCall) isOwnState(e event) bool {
	return e.kind == discord.EventVoiceStateUpdate && e.data.Get("session_id").Str == v.session.id
}

func (v voiceCall) hasLeft(e event) bool {
	return v.isOwnState(e) && e.data.Get("channel_id").Str == ""
}
