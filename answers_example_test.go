package botnode_test

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

func ExampleInteraction_AnnounceUpdate() {
	const transcript, log = "ada: It is broken.\n", snowflake.ID(1234)
	bot := botnode.New()
	bot.Component("close/{id}", func(i *botnode.Interaction) error {
		i.KV().Delete("ticket/" + i.Var("id"))
		receipt := botnode.Text("Ticket %s is closed.", i.Var("id")).
			AddFile("ticket.txt", "", strings.NewReader(transcript))
		return errors.Join(
			i.AnnounceUpdate(discord.NewMessageUpdate().WithContent("Closed.").ClearComponents()),
			i.AnnounceDM(i.User().ID, receipt),
			i.AnnounceIn(log, botnode.Embed(discord.Embed{Title: "Ticket closed", Description: i.User().Mention()})),
		)
	})
}

// A message is posted after the commit, and edited a minute later.
func Example_editLater() {
	bot := botnode.New()
	end := botnode.NewTimer(bot, "end", func(c *botnode.Context, message snowflake.ID) error {
		api, err := c.REST()
		if err == nil {
			_, err = api.UpdateMessage(c.Origin().Channel, message, discord.NewMessageUpdate().WithContent("Over."))
		}
		if botnode.Refused(err) {
			return nil // it is deleted; an error would discard the timer's writes
		}
		return err
	})
	post := botnode.NewTimer(bot, "post", func(c *botnode.Context, question string) error {
		api, err := c.REST()
		if err != nil {
			return err
		}
		m, err := api.CreateMessage(c.Origin().Channel, botnode.Text("%s", question))
		if err != nil {
			return err
		}
		return end.After(c, time.Minute, m.ID)
	})
	botnode.Slash(bot, "quiz", "Ask a question", func(i *botnode.Interaction, _ struct{}) error {
		return errors.Join(post.After(i, 0, "Tea or coffee?"), i.Announce("Here it comes."))
	})
}

func ExampleBot_OnError() {
	bot := botnode.New()
	bot.OnError(func(i *botnode.Interaction, err error) error {
		if errors.Is(err, sql.ErrConnDone) {
			return botnode.UserError("The shop is closed for a moment. (%s)", i.ErrorID())
		}
		return err // the usual message; nil for none
	})
}

func ExamplePages() {
	bot := botnode.New()
	page := func(i *botnode.Interaction, page int, name string) (discord.MessageCreate, int, error) {
		ranking, e := i.KV().Ranking(name), discord.Embed{Title: "Leaderboard"}
		rows, err := ranking.Page(10*page, 10)
		for _, r := range rows {
			e.Description += fmt.Sprintf("%d. <@%s>: %d\n", r.Rank, r.ID, r.Score)
		}
		n, errLen := ranking.Len()
		return botnode.Embed(e), (n + 9) / 10, errors.Join(err, errLen)
	}
	top := botnode.Pages(bot, "top", page)
	botnode.Slash(bot, "top", "Show the richest", func(i *botnode.Interaction, _ struct{}) error {
		return top(i, "coins")
	})
}
