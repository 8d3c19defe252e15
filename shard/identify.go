package shard

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
)

// largeThreshold is the guild size above which GUILD_CREATE names only the
// members that are online; 250 is the most that Discord takes
// (events/gateway-events.mdx, "Identify Structure").
const largeThreshold = 250

// identifyOf returns a shard's IDENTIFY payload according to the bot's configuration.
func identifyOf(b *fsm.Bot, k fsm.ShardKey) gateway.Identify {
	return gateway.Identify{
		Shard:          [2]int{int(k.Index), int(k.Layout)},
		Intents:        discord.Intents(b.Config.Intents),
		Presence:       presence(b, k.Index),
		LargeThreshold: largeThreshold,
	}
}

// identify returns a shard's IDENTIFY payload, with the given intents in place of the configured ones. The shard's
// protocol.Owner, which decides about the shard's connection, has chosen these intents, and commits the same value with
// the session's READY. If they were read from the state again here, the two values could differ.
func (m *Manager) identify(ref fsm.ShardRef, intents uint64) (p gateway.Identify) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot(ref.Bot); b != nil {
			p = identifyOf(b, ref.Shard)
		}
	})
	p.Intents = discord.Intents(intents)
	return p
}
