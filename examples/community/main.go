// Command community is a bot for a server with people in it: /remind, /giveaway with a button,
// /ban for a while or for good, a welcome for newcomers, and /top of those who write most.
//
// Later work is scheduled with After, and survives the death of any node. A message that reports a
// write is sent with Announce, so it goes out only after the write has committed.
package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

func main() { botnode.Main(newBot()) }

func newBot() *botnode.Bot {
	b := botnode.New()
	hours := discord.ApplicationCommandOptionFloat{Name: "hours", Description: "In how many hours", Required: true}
	text := discord.ApplicationCommandOptionString{Name: "what", Description: "What it is about", Required: true}
	b.Command(discord.SlashCommandCreate{Name: "remind", Description: "Reminds you", Options: []discord.ApplicationCommandOption{hours, text}}, remind)
	b.Command(discord.SlashCommandCreate{Name: "giveaway", Description: "Gives something away", Options: []discord.ApplicationCommandOption{hours, text}}, giveaway)
	b.Command(discord.SlashCommandCreate{Name: "ban", Description: "Bans somebody", Options: []discord.ApplicationCommandOption{
		discord.ApplicationCommandOptionUser{Name: "user", Description: "Whom", Required: true},
		discord.ApplicationCommandOptionInt{Name: "days", Description: "For how long; for good without it"},
	}}, ban)
	b.Command(discord.SlashCommandCreate{Name: "top", Description: "Shows who writes most"}, top)
	b.Component("enter/{giveaway}", enter)
	botnode.OnTimer(b, "reminder", func(c *botnode.Context, text string) error { return c.Reply(text) })
	botnode.OnTimer(b, "draw", draw)
	botnode.OnTimer(b, "unban", unban)
	botnode.On(b, "welcome", welcome)
	botnode.On(b, "count", count)
	return b
}

func later(i *botnode.Interaction) time.Duration {
	return time.Duration(i.Options().Float("hours") * float64(time.Hour))
}

func remind(i *botnode.Interaction) error {
	if err := i.After("reminder", later(i), i.User().Mention()+": "+i.Options().String("what")); err != nil {
		return err
	}
	return i.Reply("I'll remind you.")
}

type prize struct{ Giveaway, What string }

func giveaway(i *botnode.Interaction) error {
	p := prize{Giveaway: i.ID().String(), What: i.Options().String("what")}
	if err := i.After("draw", later(i), p); err != nil {
		return err
	}
	return i.Respond(discord.MessageCreate{Content: "Who wants " + p.What + "?", Components: []discord.LayoutComponent{
		discord.NewActionRow(discord.NewPrimaryButton("I do", "enter/"+p.Giveaway)),
	}})
}

func enter(i *botnode.Interaction) error {
	if err := i.KV().Put("entries/"+i.Var("giveaway")+"/"+i.User().ID.String(), nil); err != nil {
		return err
	}
	return i.RespondEphemeral("Good luck!")
}

func draw(c *botnode.Context, p prize) error {
	var users []string
	for key := range c.KV().List("entries/" + p.Giveaway + "/") {
		users = append(users, key[strings.LastIndexByte(key, '/')+1:])
	}
	if len(users) == 0 {
		return c.Reply("Nobody wanted " + p.What + ".")
	}
	winner := users[c.Rand().IntN(len(users))]
	if err := c.KV().Put("winner/"+p.Giveaway, []byte(winner)); err != nil {
		return err
	}
	return c.Announce("<@" + winner + "> wins " + p.What + "!")
}

type banned struct{ Guild, User snowflake.ID }

func ban(i *botnode.Interaction) error {
	who := banned{Guild: *i.GuildID(), User: i.Options().User("user").ID}
	key := fmt.Sprint(who.Guild, "/", who.User)
	if days := i.Options().Int("days"); days > 0 {
		if err := i.After("unban", time.Duration(days)*24*time.Hour, who, botnode.TimerKey(key)); err != nil {
			return err
		}
	} else if _, err := i.CancelTimer("unban", key); err != nil {
		return err
	}
	api, err := i.REST()
	if err == nil {
		err = api.AddBan(who.Guild, who.User, 0)
	}
	if err != nil {
		return err
	}
	return i.Reply("Banned.")
}

func unban(c *botnode.Context, who banned) error {
	api, err := c.REST()
	if err == nil {
		err = api.DeleteBan(who.Guild, who.User)
	}
	if rest.IsJSONErrorCode(err, rest.JSONErrorCodeUnknownBan) { // already unbanned
		return nil
	}
	return err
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

func top(i *botnode.Interaction) error {
	var rows []string
	for key, n := range i.KV().List(fmt.Sprintf("written/%d/", *i.GuildID())) {
		rows = append(rows, fmt.Sprintf("%6s <@%s>", n, key[strings.LastIndexByte(key, '/')+1:]))
	}
	slices.Sort(rows)
	slices.Reverse(rows)
	return i.Reply("Who writes most:\n" + strings.Join(rows[:min(10, len(rows))], "\n"))
}
