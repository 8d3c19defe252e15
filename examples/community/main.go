// Command community is a bot for a server with people in it: /remind, /giveaway with a button,
// /ban for a while or for good, a welcome for newcomers, and /top of those who write most.
//
// Later work is scheduled with After, and survives the death of any node. A message that reports a
// write is sent with Announce, so it goes out only after the write has committed. The definitions
// say who may run a command and where, and bound what users enter.
package main

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/omit"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

func main() { botnode.Main(newBot()) }

func newBot() *botnode.Bot {
	b := botnode.New()
	guilds := []discord.InteractionContextType{discord.InteractionContextTypeGuild}
	whenAndWhat := []discord.ApplicationCommandOption{
		discord.ApplicationCommandOptionFloat{
			Name: "hours", Description: "In how many hours", Required: true,
			MinValue: new(0.0), MaxValue: new(365 * 24.0),
		},
		discord.ApplicationCommandOptionString{
			Name: "what", Description: "What it is about", Required: true,
			MaxLength: new(1000), // a message has 2,000 characters
		},
	}
	b.Command(discord.SlashCommandCreate{Name: "remind", Description: "Reminds you", Options: whenAndWhat}, remind)
	b.Command(discord.SlashCommandCreate{
		Name: "giveaway", Description: "Gives something away", Contexts: guilds, Options: whenAndWhat,
	}, inGuild(giveaway))
	b.Command(discord.SlashCommandCreate{
		Name: "ban", Description: "Bans somebody", Contexts: guilds,
		DefaultMemberPermissions: omit.NewPtr(discord.PermissionBanMembers),
		Options: []discord.ApplicationCommandOption{
			discord.ApplicationCommandOptionUser{Name: "user", Description: "Whom", Required: true},
			discord.ApplicationCommandOptionInt{
				Name: "days", Description: "For how long; for good without it",
				MinValue: new(1), MaxValue: new(3650),
			},
		},
	}, inGuild(ban))
	b.Command(discord.SlashCommandCreate{Name: "top", Description: "Shows who writes most", Contexts: guilds},
		inGuild(func(i *botnode.Interaction) error { return top(i, b.Store(i)) }))
	b.Component("enter/{giveaway}", enter)
	botnode.OnTimer(b, "reminder", deliver)
	botnode.OnTimer(b, "draw", draw)
	botnode.OnTimer(b, "unban", unban)
	botnode.On(b, "welcome", welcome)
	botnode.On(b, "count", count)
	return b
}

// inGuild keeps a command from running in direct messages, where it has no guild and no member.
// Contexts hides it there, but only once Discord has the definition.
func inGuild(f func(*botnode.Interaction) error) func(*botnode.Interaction) error {
	return func(i *botnode.Interaction) error {
		if i.GuildID() == nil {
			return i.RespondEphemeral("This works in servers only.")
		}
		return f(i)
	}
}

// pinging returns a message that pings these users, and nobody else whom its text names.
func pinging(text string, users ...snowflake.ID) discord.MessageCreate {
	return discord.MessageCreate{Content: text, AllowedMentions: &discord.AllowedMentions{Users: users}}
}

func later(i *botnode.Interaction) time.Duration {
	return time.Duration(i.Options().Float("hours") * float64(time.Hour))
}

type reminder struct {
	User snowflake.ID
	What string
}

func remind(i *botnode.Interaction) error {
	if err := i.After("reminder", later(i), reminder{i.User().ID, i.Options().String("what")}); err != nil {
		return err
	}
	return i.Announce("I'll remind you.")
}

func deliver(c *botnode.Context, r reminder) error {
	return c.AnnounceMessage(pinging(discord.UserMention(r.User)+": "+r.What, r.User))
}

func welcome(c *botnode.Context, e gateway.EventGuildMemberAdd) error {
	guild, err := c.Cache().Guild(e.GuildID)
	if err != nil || guild.SystemChannelID == nil {
		return err
	}
	return c.AnnounceIn(*guild.SystemChannelID, discord.MessageCreate{Content: "Welcome, " + e.User.Mention() + "!"})
}

func count(c *botnode.Context, e gateway.EventMessageCreate) error {
	if e.Author.Bot || e.GuildID == nil {
		return nil
	}
	return c.KV().Add(fmt.Sprintf("written/%d/%d", *e.GuildID, e.Author.ID), 1)
}

// top reads outside of the handler's transaction. In it, each new message would have the handler run again.
func top(i *botnode.Interaction, store *botnode.Store) error {
	counts, err := store.Items(fmt.Sprintf("written/%d/", *i.GuildID()))
	if err != nil {
		return err
	}
	slices.SortStableFunc(counts, func(a, b botnode.Item) int { return cmp.Compare(number(b), number(a)) })
	rows := []string{"Who writes most:"}
	for _, item := range counts[:min(10, len(counts))] {
		rows = append(rows, fmt.Sprintf("%6d <@%s>", number(item), path.Base(item.Key)))
	}
	return i.Respond(pinging(strings.Join(rows, "\n")))
}

func number(item botnode.Item) int {
	n, _ := strconv.Atoi(string(item.Value)) // Add writes nothing else
	return n
}
