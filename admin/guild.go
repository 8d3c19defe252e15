package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/cacheview"
	"github.com/botnode/botnode/internal/jsonscan"
)

// Timers have no index by guild, so only the bot's next maxTimersRead are looked at.
const (
	maxTimersRead  = 100_000
	maxGuildTimers = 20
)

// answering are the permissions that a bot needs to answer in a channel in the usual ways.
var answering = []struct {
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
	out := Guild{ID: id.String(), Lacks: []string{}, Channels: []ChannelLacks{}, Timers: []Timer{}}
	var c *cache.Cache
	err = q.view(func(b *fsm.Bot) {
		out.Bot, c = b.Name, b.Cache().Freeze()
		out.Shard = int(uint64(id) >> 22 % uint64(max(b.Layout, 1)))
	})
	if err != nil {
		return err
	}
	var in bool
	if out.Unavailable, in = c.Home(id); !in {
		return fmt.Errorf("%w: the bot is not in guild %s, or this cluster doesn't run its shard", ErrNotFound, id)
	}
	raw, _ := c.Guild(id)
	out.Name = textOf(raw, "name")
	out.Members, _ = jsonscan.Int(jsonscan.Get(raw, "member_count"))
	if err := out.findLacks(c, id); err != nil {
		out.Unknown = err.Error()
	}
	if err := out.findTimers(q, id); err != nil {
		return err
	}
	return q.json(out)
}

// findLacks fills in the permissions that the bot lacks in the guild and in its text channels.
func (g *Guild) findLacks(c *cache.Cache, guild discord.Snowflake) error {
	raw, ok := c.MemberWithUser(guild, discord.Snowflake(jsonscan.ID(jsonscan.Get(c.Self(), "id"))))
	if !ok {
		return errors.New("the bot's own member is not cached")
	}
	var self dgo.Member
	if err := json.Unmarshal(raw, &self); err != nil {
		return fmt.Errorf("the bot's own member can't be read: %w", err)
	}
	self.GuildID = snowflake.ID(guild)
	now := time.Now()
	has, err := cacheview.Permissions(c, &self, 0, now)
	if err != nil {
		return err
	}
	g.Lacks = lacking(has)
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
		lacks := lacking(has)
		if has == 0 {
			lacks = lacks[:1] // without View Channel nothing else counts
		}
		if len(lacks) > 0 {
			g.Channels = append(g.Channels, ChannelLacks{ID: id.String(), Name: textOf(channel, "name"), Lacks: lacks})
		}
	}
	return nil
}

func lacking(has dgo.Permissions) []string {
	names := []string{}
	for _, p := range answering {
		if !has.Has(p.bit) {
			names = append(names, p.name)
		}
	}
	return names
}

// findTimers fills in the guild's timers.
func (g *Guild) findTimers(q *request, guild discord.Snowflake) error {
	var from fsm.Timer
	for read := 0; read < maxTimersRead; {
		p, err := q.readTimers("", from, MaxTimerPage)
		if err != nil {
			return err
		}
		read += len(p.timers)
		for _, t := range p.timers {
			if t.Guild() != guild {
				continue
			}
			if g.TimerCount++; len(g.Timers) < maxGuildTimers {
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
