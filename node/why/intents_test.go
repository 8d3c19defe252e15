package why

import (
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

func TestWorkerAsksForLessThanTheCluster(t *testing.T) {
	event := message().Event
	event.Guild = 1
	arrived := story.Record{Event: event, Node: "joe", Arrival: &story.Arrival{Wanted: []string{workerHandler}}}
	textless := story.Record{
		Event: event, Node: "mike", Arrival: &story.Arrival{NoContent: true},
		Runs: []story.Run{{Handler: workerHandler, End: story.Done}},
	}
	for intents, records := range map[discord.Intents][]story.Record{
		discord.IntentGuildMessages:  {textless, arrived},
		discord.IntentDirectMessages: {arrived},
		discord.IntentGuilds:         {{Event: event, Node: "joe", Arrival: &story.Arrival{}}},
	} {
		env := quiet()
		env.intents, env.bot.Worker = discord.IntentsAll, &api.Worker{Intents: uint64(intents)}
		if v := env.verdict(merge(records)[0]); v.Cause != missingIntent.code || v.Hint != hintProgramIntent {
			t.Errorf("with %v: %+v", intents, v)
		}
	}
}
