package main

import (
	"errors"
	"path"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

const winnerKept = 30 * 24 * time.Hour

type prize struct{ Giveaway, What string }

func offer(i *botnode.Interaction, p prize) error {
	if err := i.KV().Put("open/"+p.Giveaway, nil); err != nil {
		return err
	}
	m := pinging("Who wants " + p.What + "?")
	return i.AnnounceMessage(m.AddActionRow(discord.NewPrimaryButton("I do", "enter/"+p.Giveaway)))
}

func enter(i *botnode.Interaction) error {
	_, err := i.KV().Get("open/" + i.Var("giveaway"))
	if errors.Is(err, botnode.ErrNotFound) {
		return botnode.UserError("This giveaway is over.")
	}
	if err != nil {
		return err
	}
	if err := i.KV().Put("entries/"+i.Var("giveaway")+"/"+i.User().ID.String(), nil); err != nil {
		return err
	}
	return i.AnnounceMessage(botnode.Text("Good luck!").WithEphemeral(true))
}

// draw ends a giveaway, and removes its entries.
func draw(c *botnode.Context, p prize) error {
	c.KV().Delete("open/" + p.Giveaway)
	var users []string
	for key := range c.KV().Range(botnode.Range{Prefix: "entries/" + p.Giveaway + "/"}) {
		users = append(users, path.Base(key))
		c.KV().Delete(key)
	}
	if len(users) == 0 {
		return c.AnnounceMessage(pinging("Nobody wanted " + p.What + "."))
	}
	winner, err := snowflake.Parse(users[c.Rand().IntN(len(users))])
	if err != nil {
		return botnode.Final(err)
	}
	if err := c.KV().PutFor("winner/"+p.Giveaway, []byte(winner.String()), winnerKept); err != nil {
		return err
	}
	return c.AnnounceMessage(pinging(discord.UserMention(winner)+" wins "+p.What+"!", winner))
}
