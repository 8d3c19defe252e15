// Command community is a bot for a server with people in it: /remind, /giveaway with a button, a welcome for newcomers,
// and /top of those who write most.
//
// Later work is done by timers, which survive the death of any node. A message that reports a write is sent with
// Announce, so it goes out only after the write has committed.
package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

type whenAndWhat struct {
	In   time.Duration `desc:"In how long, such as 90m or 3d" max:"365d"`
	What string        `desc:"What it is about" max:"1000"`
}

func main() { newBot().Main() }

func newBot() *botnode.Bot {
	b := botnode.New()
	reminder := botnode.NewTimer(b, "reminder", remind)
	ending := botnode.NewTimer(b, "draw", draw)
	botnode.Slash(b, "remind", "Reminds you", func(i *botnode.Interaction, o whenAndWhat) error {
		return errors.Join(reminder.After(i, o.In, o.What), i.Announce("I'll remind you."))
	})
	botnode.Slash(b, "giveaway", "Gives something away", func(i *botnode.Interaction, o whenAndWhat) error {
		p := prize{Giveaway: i.ID().String(), What: o.What}
		return errors.Join(ending.After(i, o.In, p), offer(i, p))
	}, botnode.GuildOnly())
	botnode.Slash(b, "top", "Shows who writes most", top, botnode.GuildOnly())
	b.Component("enter/{giveaway}", enter)
	botnode.On(b, "welcome", welcome)
	botnode.On(b, "count", count)
	return b
}

// pinging returns a message that pings these users, and nobody else whom its text names.
func pinging(text string, users ...snowflake.ID) discord.MessageCreate {
	return discord.MessageCreate{Content: text, AllowedMentions: &discord.AllowedMentions{Users: users}}
}

func remind(c *botnode.Context, what string) error {
	user := c.Origin().User
	return c.AnnounceMessage(pinging(discord.UserMention(user)+": "+what, user))
}

func welcome(c *botnode.Context, e gateway.EventGuildMemberAdd) error {
	guild, err := c.Cache().Guild(e.GuildID)
	if err != nil || guild.SystemChannelID == nil {
		return err
	}
	return c.AnnounceIn(*guild.SystemChannelID, botnode.Text("Welcome, %s!", e.User.Mention()))
}

func written(c *botnode.Context) botnode.Ranking {
	return c.KV().Ranking(fmt.Sprint("written/", c.Origin().Guild))
}

func count(c *botnode.Context, e gateway.EventMessageCreate) error {
	if e.Author.Bot || e.GuildID == nil {
		return nil
	}
	return written(c).Add(e.Author.ID, 1)
}

func top(i *botnode.Interaction, _ struct{}) error {
	members, err := written(i.Context).Top(10)
	if err != nil {
		return err
	}
	rows := []string{"Who writes most:"}
	for _, m := range members {
		rows = append(rows, fmt.Sprintf("%6d <@%d>", m.Score, m.ID))
	}
	return i.Respond(pinging(strings.Join(rows, "\n")))
}
