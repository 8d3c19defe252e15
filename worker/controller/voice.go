package controller

import (
	"context"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/protocol"
)

// A bot joins or leaves a voice channel with a Voice State Update (op 4) on its gateway connection. While an old and a
// new copy of a worker run side by side, a guild's events go to the copy that is in its voice channel. So package
// protocol sees each such update, and may hold it back until the other copy has ended, or the bot has left the channel
// of an earlier copy.

// voiceTimeout bounds the wait for a shard's connection, and for room within its rate limit, which counts the
// payloads of a minute.
const voiceTimeout = 75 * time.Second

// UpdateVoice takes the payload d of a Voice State Update that the program has sent. It reports whether the caller is
// to pass the update on to Discord now. The updates of a standby are dropped.
func (s *Stream) UpdateVoice(guild discord.Snowflake, d []byte) (send bool) {
	host := s.copy.host
	host.viewLocked(func(state *fsm.State) {
		_, standby := s.copy.protocol.Serves()
		send = !standby && s.copy.protocol.UpdateVoice(state, guild, d)
	})
	host.wake.raise()
	return send
}

// sendVoiceUpdate starts to send a Voice State Update that the protocol asks for, on the gateway connection of the
// guild's shard. Host.mu is held.
func (h *Host) sendVoiceUpdate(a protocol.UpdateVoice) {
	h.startCall(a.Call, voiceTimeout, func(ctx context.Context) (fsm.Result, error) {
		var shard int
		h.o.Backend.View(func(s *fsm.State) {
			if b := s.Bot(a.Bot); b != nil {
				shard = discord.ShardOf(a.Guild, int(b.Layout))
			}
		})
		return fsm.Result{}, h.o.Backend.Speak(ctx, a.Bot, shard, discord.OpVoiceStateUpdate, a.D)
	})
}
