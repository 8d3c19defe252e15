package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/cache"
)

type warnOptions struct {
	User   discord.User `desc:"Whom"`
	Reason string       `desc:"What for" max:"200"`
}

type banOptions struct {
	warnOptions
	For time.Duration `desc:"How long, such as 12h or 7d" min:"1m" max:"365d" default:"1d"`
}

type logOptions struct {
	Channel discord.ResolvedChannel `desc:"Where the log goes" channels:"text"`
}

func moderation(bot *botnode.Bot) {
	reasons := botnode.Complete("reason", func(_ *botnode.Interaction, typed string) ([]string, error) {
		other := func(reason string) bool { return !strings.HasPrefix(reason, typed) }
		return slices.DeleteFunc([]string{"spam", "scam", "insults"}, other), nil
	})
	botnode.Slash(bot, "warn", "Warn a member", func(i *botnode.Interaction, o warnOptions) error {
		if err := i.CheckHierarchy(o.User.ID); err != nil {
			return err
		}
		n, err := i.KV().Increment(key(i.Context, "warnings/"+o.User.ID.String()), 1)
		return errors.Join(err, i.AnnounceDM(o.User.ID, botnode.Text("You are warned: %s", o.Reason)),
			i.Announcef("%s has warning %d.", o.User.Mention(), n))
	}, botnode.Requires(discord.PermissionModerateMembers), reasons)
	unban := botnode.NewTimer(bot, "unban", func(c *botnode.Context, user snowflake.ID) error {
		api, err := c.REST()
		if err != nil {
			return err
		}
		return api.DeleteBan(c.Origin().Guild, user)
	})
	botnode.Slash(bot, "ban", "Ban a user for a time", func(i *botnode.Interaction, o banOptions) error {
		api, err := i.REST()
		if err := errors.Join(err, i.CheckHierarchy(o.User.ID)); err != nil {
			return err
		}
		return errors.Join(api.AddBan(i.Origin().Guild, o.User.ID, 0),
			unban.After(i, o.For, o.User.ID, botnode.TimerKey(key(i.Context, o.User.ID.String()))),
			log(i.Context, "Ban", fmt.Sprintf("%s by %s: %s", o.User.Mention(), i.User().Mention(), o.Reason)),
			i.Announcef("%s is banned.", o.User.Mention()))
	}, botnode.Requires(discord.PermissionBanMembers), botnode.BotRequires(discord.PermissionBanMembers), reasons)
	botnode.Slash(bot, "log", "Choose the log channel", func(i *botnode.Interaction, o logOptions) error {
		return errors.Join(botnode.Put(i.KV(), key(i.Context, "log"), o.Channel.ID), i.Announce("The log is set."))
	}, botnode.Requires(discord.PermissionManageGuild))
	bot.Caches = map[cache.Kind]int{cache.Messages: 10_000}
	botnode.OnUpdate(bot, "deleted", logDeleted)
}

func logDeleted(c *botnode.Context, old *discord.Message, _ gateway.EventMessageDelete) error {
	if old == nil || old.Author.Bot {
		return nil
	}
	return log(c, "Message deleted", old.Author.Mention()+": "+old.Content)
}

// log writes into the guild's log channel, if it has one.
func log(c *botnode.Context, title, text string) error {
	channel, err := botnode.Get[snowflake.ID](c.KV(), key(c, "log"))
	if err != nil || channel == 0 {
		return err
	}
	return c.AnnounceIn(channel, botnode.Embed(discord.Embed{Title: title, Description: text}))
}
