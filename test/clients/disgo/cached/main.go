// Command cached is a disgo bot that dumps its cache: see test/workers/cache_test.go.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/disgoorg/disgo"
	"github.com/disgoorg/disgo/bot"
	"github.com/disgoorg/disgo/cache"
	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/events"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/disgo/rest"
)

var name = strings.TrimSuffix(filepath.Base(os.Getenv("CALLS")), ".calls")

func main() {
	intents, err := strconv.Atoi(os.Getenv("INTENTS"))
	exitAt(err)
	address := cmp.Or(os.Getenv("BOTNODE_WORKER_URL"), os.Getenv("DISCORD_URL"))
	client, err := disgo.New(os.Getenv("DISCORD_TOKEN"),
		bot.WithRestClientConfigOpts(rest.WithURL(address+"/api/v10")),
		bot.WithCacheConfigOpts(cache.WithCaches(cache.FlagsAll)),
		bot.WithGatewayConfigOpts(gateway.WithIntents(gateway.Intents(intents))),
		bot.WithEventListenerFunc(recordReady),
		bot.WithEventListenerFunc(answer),
	)
	exitAt(err)
	exitAt(client.OpenGateway(context.Background()))
	select {}
}

func recordReady(*events.Ready) {
	calls, err := os.OpenFile(os.Getenv("CALLS"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	exitAt(err)
	_, err = fmt.Fprintln(calls, os.Getpid(), "0 ready 0 []")
	exitAt(cmp.Or(err, calls.Close()))
}

func answer(e *events.ApplicationCommandInteractionCreate) {
	if e.Data.CommandName() == "dump" {
		dump, err := json.Marshal(map[string]any{"guilds": guildsOf(e.Client().Caches)})
		exitAt(err)
		exitAt(os.WriteFile(name+".cache", dump, 0o600))
	}
	exitAt(e.CreateMessage(discord.NewMessageCreate().WithContent(fmt.Sprint(name, " ", os.Getpid(), ";"))))
}

func guildsOf(c cache.Caches) map[string]any {
	guilds := map[string]any{}
	for g := range c.Guilds() {
		guilds[g.ID.String()] = map[string]any{
			"guild":            g,
			"channels":         slices.Collect(c.ChannelsForGuild(g.ID)),
			"roles":            slices.Collect(c.Roles(g.ID)),
			"emojis":           slices.Collect(c.Emojis(g.ID)),
			"stickers":         slices.Collect(c.Stickers(g.ID)),
			"members":          slices.Collect(c.Members(g.ID)),
			"presences":        slices.Collect(c.Presences(g.ID)),
			"voice_states":     slices.Collect(c.VoiceStates(g.ID)),
			"stage_instances":  slices.Collect(c.StageInstances(g.ID)),
			"scheduled_events": slices.Collect(c.GuildScheduledEvents(g.ID)),
			"sounds":           slices.Collect(c.GuildSoundboardSounds(g.ID)),
		}
	}
	return guilds
}

func exitAt(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
