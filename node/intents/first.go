package intents

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// firstWait is how long after a node's start a new bot's first session waits for a worker's intents.
const firstWait = 15 * time.Second

// Awaited reports whether a new bot's first session should wait for the bot's worker to ask for intents. Waiting saves
// a second session. It also lets the guilds arrive with what those intents add to them: the guilds of a second session,
// which replaces the first, don't reach the cache.
func Awaited(b *fsm.Bot, nodeStarted time.Time) bool {
	return time.Since(nodeStarted) < firstWait && mayNeedMore(b)
}

// mayNeedMore reports whether a bot has its first configuration, has had no session, and may need more intents.
func mayNeedMore(b *fsm.Bot) bool {
	return b.ConfigRev == 1 && !discord.Intents(b.Config.Intents).Has(discord.IntentsAll) &&
		!slices.ContainsFunc(b.Shards(), func(sh fsm.Shard) bool { return sh.Sessions > 0 })
}
