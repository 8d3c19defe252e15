package botnode_test

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"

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
