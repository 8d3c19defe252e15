package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/cacheview"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Timers have no index by guild. So only the bot's earliest maxTimersRead timers are searched, and at most
// maxGuildTimers of a guild's timers are listed.
const (
	maxTimersRead  = 100_000
	maxGuildTimers = 20
)

// replyPermissions are the permissions that a bot needs to answer in a channel in the usual ways.
var replyPermissions = []struct {
	bit  dgo.Permissions
	name string
}{
	{dgo.PermissionViewChannel, "View Channel"},
	{dgo.PermissionSendMessages, "Send Messages"},
	{dgo.PermissionSendMessagesInThreads, "Send Messages in Threads"},
	{dgo.PermissionEmbedLinks, "Embed Links"},
	{dgo.PermissionAttachFiles, "Attach Files"},
	{dgo.PermissionAddReactions, "Add Reactions"},
	{dgo.PermissionReadMessageHistory, "Read Message History"},
}

// describeGuild answers with what the cluster knows of the bot in a guild.
func describeGuild(q *request) error {
	id, err := q.snowflake("id")
	if err != nil {
		return err
	}
	out := api.Guild{ID: id.String(), Lacks: []string{}, Channels: []api.ChannelLacks{}, Timers: []api.Timer{}}
	var c *cache.Cache
	err = q.view(func(b *fsm.Bot) {
		out.Bot = b.Name
		c = b.Cache().Freeze()
		out.Shard = int(uint64(id) >> 22 % uint64(max(b.Layout, 1)))
	})
	if err != nil {
		return err
	}
	var in bool
	out.Unavailable, in = c.Home(id)
	if !in {
		return fmt.Errorf("%w: the bot is not in guild %s, or this cluster doesn't run its shard", errs.ErrNotFound, id)
	}
	raw, _ := c.Guild(id)
	out.Name = textOf(raw, "name")
	out.Members, _ = jsonscan.Int(jsonscan.Get(raw, "member_count"))
	if err := findMissingPermissions(&out, c, id); err != nil {
		out.Unknown = err.Error()
	}
	if err := findTimers(&out, q, id); err != nil {
		return err
	}
	return q.json(out)
}

// findMissingPermissions fills in the permissions that the bot lacks in the guild and in its text channels.
func findMissingPermissions(g *api.Guild, c *cache.Cache, guild discord.Snowflake) error {
	raw, ok := c.MemberWithUser(guild, c.SelfID())
	if !ok {
		return errors.New("the bot's member object for this guild is not cached")
	}
	var self dgo.Member
	if err := json.Unmarshal(raw, &self); err != nil {
		return fmt.Errorf("can't decode the bot's member object for this guild: %w", err)
	}
	self.GuildID = snowflake.ID(guild)
	now := time.Now()
	has, err := cacheview.Permissions(c, &self, 0, now)
	if err != nil {
		return err
	}
	g.Lacks = missingPermissions(has)
	if _, kept := c.Count(cache.Channels); !kept {
		return errors.New("channels are not cached")
	}
	for id, channel := range c.GuildChannels(guild) {
		n, _ := jsonscan.Int(jsonscan.Get(channel, "type"))
		if kind := dgo.ChannelType(n); kind != dgo.ChannelTypeGuildText && kind != dgo.ChannelTypeGuildNews {
			continue
		}
		if has, err = cacheview.Permissions(c, &self, id, now); err != nil {
			return err
		}
		lacks := missingPermissions(has)
		if has == 0 {
			lacks = lacks[:1] // without View Channel nothing else counts
		}
		if len(lacks) > 0 {
			g.Channels = append(g.Channels,
				api.ChannelLacks{ID: id.String(), Name: textOf(channel, "name"), Lacks: lacks})
		}
	}
	return nil
}

func missingPermissions(has dgo.Permissions) []string {
	names := []string{}
	for _, p := range replyPermissions {
		if !has.Has(p.bit) {
			names = append(names, p.name)
		}
	}
	return names
}

// findTimers fills in the guild's timers.
func findTimers(g *api.Guild, q *request, guild discord.Snowflake) error {
	var from fsm.Timer
	for read := 0; read < maxTimersRead; {
		p, err := q.readTimers("", from, api.MaxTimerPage)
		if err != nil {
			return err
		}
		read += len(p.timers)
		for _, t := range p.timers {
			if t.Guild() != guild {
				continue
			}
			g.TimerCount++
			if len(g.Timers) < maxGuildTimers {
				g.Timers = append(g.Timers, timerOf(p.bot, t))
			}
		}
		if p.next == "" {
			return nil
		}
		if from, err = fromTimerCursor(p.next); err != nil {
			return err
		}
	}
	g.TimersPartial = true
	return nil
}
