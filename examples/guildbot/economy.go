package main

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
)

const pageSize = 10

type payOptions struct {
	To     discord.Member `desc:"Who gets the coins"`
	Amount int64          `desc:"How many" min:"1" max:"1000000"`
}

func coins(i *botnode.Interaction) botnode.Ranking { return i.KV().Ranking(key(i.Context, "coins")) }

func economy(bot *botnode.Bot) {
	guild := bot.With(botnode.GuildOnly())
	german := botnode.Localize(discord.LocaleGerman, map[string]string{"daily": "täglich"})
	botnode.Slash(guild, "daily", "Get your daily coins", func(i *botnode.Interaction, _ struct{}) error {
		return errors.Join(coins(i).Add(i.User().ID, 100), i.Announce("You got 100 coins."))
	}, botnode.Cooldown(1, 24*time.Hour, botnode.PerMember), german)
	botnode.Slash(guild, "pay", "Give coins to a member", func(i *botnode.Interaction, o payOptions) error {
		has, err := coins(i).Score(i.User().ID)
		if err != nil || has < o.Amount {
			return cmp.Or(err, botnode.UserError("You have only %d coins.", has))
		}
		return errors.Join(coins(i).Add(i.User().ID, -o.Amount), give(i, o))
	})
	botnode.Slash(guild, "mint", "Create coins", give, botnode.OwnerOnly())
	botnode.UserCommand(guild, "Balance", func(i *botnode.Interaction, user discord.User) error {
		has, err := coins(i).Score(user.ID)
		rank, errRank := coins(i).Rank(user.ID)
		answer := botnode.Text("%s has %d coins, rank %d.", user.Mention(), has, rank).WithEphemeral(true)
		return errors.Join(err, errRank, i.AnnounceMessage(answer))
	})
	top := botnode.Pages(bot, "top", topPage)
	botnode.Slash(guild, "top", "Show the richest members", func(i *botnode.Interaction, _ struct{}) error {
		return top(i, "")
	})
}

func give(i *botnode.Interaction, o payOptions) error {
	return errors.Join(coins(i).Add(o.To.User.ID, o.Amount), i.Announcef("%s got %d coins.", o.To.Mention(), o.Amount))
}

func topPage(i *botnode.Interaction, page int, _ string) (discord.MessageCreate, int, error) {
	members, err := coins(i).Page(page*pageSize, pageSize)
	n, errLen := coins(i).Len()
	list := discord.Embed{Title: "Richest members"}
	for _, m := range members {
		list.Description += fmt.Sprintf("%d. <@%d>: %d\n", m.Rank, m.ID, m.Score)
	}
	return botnode.Embed(list), (n + pageSize - 1) / pageSize, errors.Join(err, errLen)
}
