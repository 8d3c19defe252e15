package botnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/chunks"
	"github.com/botnode/botnode/internal/author/restclient"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/replica"
)

// Text returns a message with a formatted text. disgo's methods add to it:
//
//	botnode.Text("Ticket %d is closed.", n).AddFile("ticket.txt", "", transcript).WithEphemeral(true)
func Text(format string, args ...any) dgo.MessageCreate {
	return dgo.MessageCreate{Content: fmt.Sprintf(format, args...)}
}

// Embed returns a message with embeds.
func Embed(embeds ...dgo.Embed) dgo.MessageCreate { return dgo.MessageCreate{Embeds: embeds} }

// Replyf is [Context.Reply] for a formatted text.
func (c *Context) Replyf(format string, args ...any) error {
	return c.Reply(fmt.Sprintf(format, args...))
}

// Replyf is [Interaction.Reply] for a formatted text.
func (i *Interaction) Replyf(format string, args ...any) error {
	return i.Reply(fmt.Sprintf(format, args...))
}

// Announcef is [Context.Announce] for a formatted text.
func (c *Context) Announcef(format string, args ...any) error {
	return c.Announce(fmt.Sprintf(format, args...))
}

// Announcef is [Interaction.Announce] for a formatted text.
func (i *Interaction) Announcef(format string, args ...any) error {
	return i.Announce(fmt.Sprintf(format, args...))
}

// SendMessage sends a message to any channel.
func (c *Context) SendMessage(channel snowflake.ID, m dgo.MessageCreate) error {
	client, err := c.REST()
	if err != nil {
		return err
	}
	_, err = client.CreateMessage(channel, m)
	return err
}

// SendDM sends a direct message. If the user doesn't accept DMs, [Refused] reports true for the error.
func (c *Context) SendDM(user snowflake.ID, m dgo.MessageCreate) error {
	client, err := c.REST()
	if err != nil {
		return err
	}
	_, err = sendDM(client, user, m)
	return err
}

func sendDM(client disgorest.Rest, user snowflake.ID, m dgo.MessageCreate) (*dgo.Message, error) {
	channel, err := client.CreateDMChannel(user)
	if err != nil {
		return nil, err
	}
	return client.CreateMessage(channel.ID(), m)
}

// REST returns a disgo REST client that uses this node's rate limiter. Its requests belong to this handler's run:
// writes are refused once another node runs the event, and requests without a context of their own use the handler's.
//
// A request that creates something happens once. If a later run of the handler repeats the request, it gets Discord's
// first answer, and nothing is sent. Requests are matched with those of earlier runs by their path and their order,
// unless they have a [Context.RequestKey]. A request that creates something other than a message may take effect twice
// if the node dies while the request is in flight.
//
// A run's first answer to an interaction succeeds even if Discord says that the interaction is already answered, since
// an earlier run may have answered it before its node died. In that case the returned message is empty.
//
// The client must not be used after the handler has returned.
func (c *Context) REST() (disgorest.Rest, error) { return c.api.REST() }

// RequestKey returns an option for a call of [Context.REST]. The request is then matched with those of earlier runs by
// its path and this key, not by its order. Use it where the order may vary: in a loop over a map, in goroutines, or if
// a later run skips what exists already.
func (c *Context) RequestKey(key string) disgorest.RequestOpt {
	return disgorest.WithCtx(rest.WithNonceKey(c, key))
}

// REST returns a disgo REST client that uses this node's rate limiter, for use outside of handlers. It gives none of
// the guarantees of [Context.REST]: its messages have no nonces, its requests are sent even if the node has lost touch
// with the cluster, and no other node repeats them if this node dies.
func (b *Bot) REST() (disgorest.Rest, error) {
	rt, _, err := b.running()
	if err != nil {
		return nil, err
	}
	trip, api, err := rt.rest()
	if err != nil {
		return nil, err
	}
	return restclient.New(trip, api, b.RESTOptions...), nil
}

// ErrNoMember is returned by FetchMember for a user who isn't in the guild.
var ErrNoMember = errors.New("botnode: user is not a member of the guild")

// FetchMember returns a member with its current roles; use it to check permissions. With the intent GUILD_MEMBERS it
// reads the cache, which is then up to date. Otherwise it asks Discord. You don't need it for the member who caused an
// event, because that member comes with the event.
func (c *Context) FetchMember(guild, user snowflake.ID) (dgo.Member, error) {
	return c.rt.fetchMember(c.Cache(), guild, user, c.REST)
}

// FetchMember is [Context.FetchMember] outside of handlers.
func (b *Bot) FetchMember(ctx context.Context, guild, user snowflake.ID) (dgo.Member, error) {
	rt, _, err := b.running()
	if err != nil {
		return dgo.Member{}, err
	}
	return rt.fetchMember(b.Cache(), guild, user, b.REST, disgorest.WithCtx(ctx))
}

func (rt *runtime) fetchMember(
	v *Cache, guild, user snowflake.ID, api func() (disgorest.Rest, error), opts ...disgorest.RequestOpt,
) (dgo.Member, error) {
	if rt.knowsMember(discord.Snowflake(guild), discord.Snowflake(user)) {
		if m, err := v.Member(guild, user); err == nil {
			return m, nil
		}
	}
	client, err := api()
	if err != nil {
		return dgo.Member{}, err
	}
	m, err := client.GetMember(guild, user, opts...)
	if disgorest.IsJSONErrorCode(err, disgorest.JSONErrorCodeUnknownMember, disgorest.JSONErrorCodeUnknownUser) {
		return dgo.Member{}, ErrNoMember
	}
	if err != nil {
		return dgo.Member{}, err
	}
	m.GuildID = guild
	return *m, nil
}

// knowsMember reports whether the cached member is known to be current.
func (rt *runtime) knowsMember(guild, user discord.Snowflake) (knows bool) {
	rt.readBot(func(b *fsm.Bot) { knows = b.HearsOfMembers(guild) && !b.Cache().Unverified(guild, user) })
	return knows
}

// SetPresence sets the bot's presence, on all its shards, from any node. It is
// kept in the replicated state: sessions that begin later show it, too.
func (b *Bot) SetPresence(ctx context.Context, p gateway.MessageDataPresenceUpdate) error {
	return b.SendGateway(ctx, -1, discord.OpPresenceUpdate, p)
}

// SetShardPresence is SetPresence for one shard; it holds until the next
// SetPresence.
func (b *Bot) SetShardPresence(ctx context.Context, shard int, p gateway.MessageDataPresenceUpdate) error {
	return b.SendGateway(ctx, shard, discord.OpPresenceUpdate, p)
}

// UpdateVoiceState joins, moves between, or leaves (nil) voice channels of a
// guild, from any node.
func (b *Bot) UpdateVoiceState(ctx context.Context, guild snowflake.ID, channel *snowflake.ID, mute, deaf bool) error {
	shard, err := b.shardOf(guild)
	if err != nil {
		return err
	}
	return b.SendGateway(ctx, shard, discord.OpVoiceStateUpdate, gateway.MessageDataVoiceStateUpdate{
		GuildID: guild, ChannelID: channel, SelfMute: mute, SelfDeaf: deaf,
	})
}

// shardOf returns the shard that a guild is on (events/gateway.mdx, "Sharding").
func (b *Bot) shardOf(guild snowflake.ID) (int, error) {
	n := b.Shards()
	if n == 0 {
		return 0, ErrNotRunning
	}
	return discord.ShardOf(discord.Snowflake(guild), n), nil
}

// MemberQuery says which members [Bot.RequestMembers] asks for. If Users is set, it asks for those users, at most 100.
// Otherwise it asks for up to Limit members whose names begin with Query. An empty Query with Limit 0 asks for all
// members, which needs the intent GUILD_MEMBERS.
type MemberQuery struct {
	Query     string
	Limit     int
	Users     []snowflake.ID
	Presences bool
}

// RequestMembers asks Discord for members of a guild through the gateway, from any node, and returns the members from
// all response chunks. The chunks have updated the member cache by then. Discord answers a request for all members of
// a guild once in 30 s; a rate-limited request is retried after the wait that Discord names.
func (b *Bot) RequestMembers(ctx context.Context, guild snowflake.ID, q MemberQuery) ([]dgo.Member, error) {
	rt, n, err := b.running()
	if err != nil {
		return nil, err
	}
	shard, err := b.shardOf(guild)
	if err != nil {
		return nil, err
	}
	ask := map[string]any{"guild_id": guild, "limit": q.Limit, "presences": q.Presences}
	if len(q.Users) > 0 {
		ask["user_ids"] = q.Users
	} else {
		ask["query"] = q.Query
	}
	return chunks.Collect(ctx, n, rt.name, func(nonce string) error {
		ask["nonce"] = nonce
		return b.SendGateway(ctx, shard, discord.OpRequestGuildMembers, ask)
	})
}

// SendGateway sends a payload on a shard's gateway connection, whichever node has that connection. d is the payload
// that Discord documents for the opcode.
//
// A presence (op 3) is not only sent: it is kept in the replicated state, and every later session shows it too. For a
// presence, a negative shard means all shards.
func (b *Bot) SendGateway(ctx context.Context, shard int, op discord.Opcode, d any) error {
	rt, n, err := b.running()
	if err != nil {
		return err
	}
	raw, err := json.Marshal(d)
	if err != nil {
		return err
	}
	if op == discord.OpPresenceUpdate {
		which := uint32(fsm.AllShards)
		if shard >= 0 {
			which = uint32(shard)
		}
		return rt.keepPresence(ctx, n, which, raw)
	}
	if shard < 0 {
		return fmt.Errorf("botnode: SendGateway: opcode %v needs a shard number of 0 or more", op)
	}
	ctx, cancel := context.WithTimeout(ctx, replica.Timeout)
	defer cancel()
	return n.Speak(ctx, rt.name, shard, op, raw)
}

// keepPresence sets the presence of a shard, or of fsm.AllShards, in the replicated state.
// It is validated first: an invalid one would make Discord close every later session.
func (rt *runtime) keepPresence(ctx context.Context, n *node.Node, shard uint32, raw []byte) (err error) {
	if len(raw) > 0 { // an empty payload removes the presence
		raw, err = discord.CompletePresence(raw)
	}
	if err != nil {
		return errs.WithHint(fmt.Errorf("%w: %w", errs.ErrBadRequest, err),
			"a presence needs a status and activities: see Update Presence in Discord's documentation")
	}
	_, err = n.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
		cmd := &fsm.Presence{Bot: rt.name, Shard: shard, Raw: raw}
		if b := s.Bot(rt.name); b != nil {
			cmd.Rev = b.PresenceRev()
		}
		return cmd, nil
	})
	return err
}
