// Command disgobot is an ordinary disgo bot that runs on a cluster: disgobot.New replaces
// disgo.New, and Bot.Main replaces the wait for a signal. The listeners need no changes.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/disgoorg/disgo/bot"
	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/events"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/disgobot"
)

func main() {
	b := botnode.New()
	client, err := disgobot.New(b, os.Getenv("DISCORD_TOKEN"),
		bot.WithGatewayConfigOpts(
			gateway.WithIntents(
				gateway.IntentGuilds,
				gateway.IntentGuildMessages,
				gateway.IntentMessageContent,
			),
		),
		bot.WithEventListenerFunc(onMessageCreate),
		bot.WithEventListenerFunc(onCommand),
	)
	if err != nil {
		fmt.Fprintln(os.Stderr, "error while building disgo:", err)
		os.Exit(1)
	}
	if err = client.OpenGateway(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "error while connecting to gateway:", err)
		os.Exit(1)
	}
	b.Main()
}

func onMessageCreate(event *events.MessageCreate) {
	if event.Message.Author.Bot || event.GuildID == nil {
		return
	}
	if text, ok := strings.CutPrefix(event.Message.Content, "!ping "); ok {
		reply(event, "pong "+text)
	}
	if event.Message.Content == "!where" {
		answer := "I don't know"
		if guild, ok := event.Client().Caches.Guild(*event.GuildID); ok {
			if ch, ok := event.Client().Caches.Channel(event.ChannelID); ok {
				answer = guild.Name + " #" + ch.Name()
			}
		}
		reply(event, answer)
	}
	// All guilds see the presence, so only the user whose id is in OWNER_ID may set it.
	text, ok := strings.CutPrefix(event.Message.Content, "!play ")
	if ok && event.Message.Author.ID.String() == os.Getenv("OWNER_ID") {
		report(event.Client(), event.Client().SetPresence(context.Background(), gateway.WithPlayingActivity(text)))
	}
}

func onCommand(event *events.ApplicationCommandInteractionCreate) {
	if data, ok := event.Data.(discord.SlashCommandInteractionData); ok && data.CommandName() == "say" {
		report(event.Client(), event.CreateMessage(discord.NewMessageCreate().WithContent(data.String("message"))))
	}
}

func reply(event *events.MessageCreate, text string) {
	_, err := event.Client().Rest.CreateMessage(event.ChannelID, discord.NewMessageCreate().WithContent(text))
	report(event.Client(), err)
}

// report logs an error, since a listener can't return one.
func report(client *bot.Client, err error) {
	if err != nil {
		client.Logger.Warn("request failed", "error", err)
	}
}
