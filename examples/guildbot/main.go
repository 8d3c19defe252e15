// Command guildbot has support tickets, an economy, moderation and a message log. All of it survives the death of any
// node. comparison.md has the same bot in discord.py.
package main

import (
	"cmp"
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

func main() { newBot().Main() }

func newBot() *botnode.Bot {
	bot := botnode.New()
	bot.AllowedMentions = &discord.AllowedMentions{} // topics and reasons ping nobody
	tickets(bot)
	economy(bot)
	moderation(bot)
	botnode.On(bot, "joined", func(c *botnode.Context, e gateway.EventGuildCreate) error {
		if !c.Invited() || e.SystemChannelID == nil {
			return nil
		}
		return c.SendMessage(*e.SystemChannelID, botnode.Text("Thanks for the invitation! Try /daily."))
	})
	botnode.On(bot, "left", func(c *botnode.Context, e gateway.EventGuildDelete) error {
		if e.Unavailable {
			return nil
		}
		return c.KV().DeletePrefix(key(c, ""))
	})
	return bot
}

// key returns a key of the event's guild.
func key(c *botnode.Context, name string) string {
	return fmt.Sprintf("guild/%d/%s", c.Origin().Guild, name)
}

type openOptions struct {
	Topic string `desc:"What is it about?" max:"200"`
	Kind  string `desc:"The kind of ticket" choices:"question,bug,appeal" default:"question"`
}

type ticket struct {
	Number int64
	Opener snowflake.ID
	Topic  string
}

func tickets(bot *botnode.Bot) {
	group := bot.Group("ticket", "Support tickets", botnode.GuildOnly(),
		botnode.BotRequires(discord.PermissionManageChannels))
	botnode.Slash(group, "open", "Open a ticket", openTicket,
		botnode.Cooldown(1, 5*time.Minute, botnode.PerMember), botnode.AutoDefer(true))
	remove := botnode.NewTimer(bot, "remove-ticket", func(c *botnode.Context, _ struct{}) error {
		api, err := c.REST()
		if err != nil {
			return err
		}
		return api.DeleteChannel(c.Origin().Channel)
	})
	group.Component("ticket/close", func(i *botnode.Interaction) error {
		name := key(i.Context, "ticket/"+i.Origin().Channel.String())
		t, err := botnode.Get[*ticket](i.KV(), name)
		if err != nil || t == nil {
			return cmp.Or(err, botnode.UserError("This ticket is closed already."))
		}
		i.KV().Delete(name)
		summary := strings.NewReader(fmt.Sprintf("%s\nClosed by %s\n", t.Topic, i.User().Username))
		return errors.Join(
			remove.After(i, time.Minute, struct{}{}),
			i.AnnounceDM(t.Opener, botnode.Text("Ticket %d is closed.", t.Number).AddFile("ticket.txt", "", summary)),
			i.AnnounceUpdate(discord.NewMessageUpdate().WithContent("Closed.").ClearComponents()))
	})
}

func openTicket(i *botnode.Interaction, o openOptions) error {
	n, err := i.KV().Increment(key(i.Context, "tickets"), 1)
	api, errAPI := i.REST()
	if err := errors.Join(err, errAPI); err != nil {
		return err
	}
	channel, err := api.CreateGuildChannel(i.Origin().Guild, discord.GuildTextChannelCreate{
		Name: fmt.Sprintf("%s-%d", o.Kind, n),
		PermissionOverwrites: []discord.PermissionOverwrite{
			discord.RolePermissionOverwrite{RoleID: i.Origin().Guild, Deny: discord.PermissionViewChannel},
			discord.MemberPermissionOverwrite{UserID: i.User().ID, Allow: discord.PermissionViewChannel},
			discord.MemberPermissionOverwrite{UserID: i.ApplicationID(), Allow: discord.PermissionViewChannel},
		},
	})
	if err != nil {
		return err
	}
	first := botnode.Embed(discord.Embed{Title: fmt.Sprint("Ticket ", n), Description: o.Topic})
	return errors.Join(
		botnode.Put(i.KV(), key(i.Context, "ticket/"+channel.ID().String()), ticket{n, i.User().ID, o.Topic}),
		i.AnnounceIn(channel.ID(), first.AddActionRow(discord.NewDangerButton("Close", "ticket/close"))),
		i.Announcef("Your ticket is %s.", channel.Mention()))
}

const pageSize = 10

type payOptions struct {
	To     discord.Member `desc:"Who gets the coins"`
	Amount int64          `desc:"How many" min:"1" max:"1000000"`
}

func coins(i *botnode.Interaction) botnode.Ranking { return i.KV().Ranking(key(i.Context, "coins")) }

func economy(bot *botnode.Bot) {
	german := botnode.Localize(discord.LocaleGerman, map[string]string{"daily": "täglich"})
	guild := bot.With(botnode.GuildOnly(), german)
	botnode.Slash(guild, "daily", "Get your daily coins", func(i *botnode.Interaction, _ struct{}) error {
		return errors.Join(coins(i).Add(i.User().ID, 100), i.Announce("You got 100 coins."))
	}, botnode.Cooldown(1, 24*time.Hour, botnode.PerMember))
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
