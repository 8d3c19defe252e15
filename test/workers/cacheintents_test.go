//go:build workers && linux

package workers

import (
	"os"
	"testing"

	"github.com/botnode/botnode/discord"
)

// A worker that asks for more intents than the cluster's sessions have knows all members and presences.
func TestCacheWithIntentsThatComeLate(t *testing.T) {
	inCachingLibraries(t, cachingLibraries[:2], func(t *testing.T, command []string) {
		discordJS.skipIfShort(t, command)
		t.Run("slow start", func(t *testing.T) {
			t.Parallel()
			x := newCacheRun(t, richData(t), command, discord.IntentsAll)
			x.File("hold", "")
			x.bootstrap()
			x.awaitSessions(discord.IntentGuilds)
			x.Must(os.Remove(x.path("hold")))
			x.awaitWorker(0)
			x.startControl("restarted")
			x.compare("at the start", "restarted", "restarted")
		})
		t.Run("later version", func(t *testing.T) {
			t.Parallel()
			x := newCacheRun(t, richData(t), command, fewIntents)
			x.startWorker()
			x.setIntents(discord.IntentsAll)
			x.startControl("running")
			x.intents = fewIntents // those of the cluster
			x.playEvents()
			x.intents = discord.IntentsAll
			x.restart()
			x.startControl("restarted")
			x.compare("with the new intents", "running", "restarted")
		})
	})
}
