package botnodetest

import (
	"encoding/json"
	"slices"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/author/transcript"
)

// ID is the id of a guild, a channel or a user. It is usually a snowflake.ID of disgo, as handlers and this package
// return it. The simulator's ids are accepted too.
type ID interface {
	String() string
	Time() time.Time
}

func simID(id ID) sim.ID { return sim.ParseID(id.String()) }

// User is a user of the simulated Discord, and the channel in which that user acts. It can be the value of a command's
// option.
type User struct {
	ID   snowflake.ID
	Name string
	// Guild and Channel are where the user writes and runs commands. Both are 0 in direct messages.
	Guild, Channel snowflake.ID

	c          *Cluster
	locale     string
	channelSet bool // In has chosen Channel, so clicks and modals must happen there
}

// Member adds a new user to the first guild, and waits like Settle. The member has the permissions of @everyone. Unless
// p is 0, the member also gets a role with the permissions p. That role is below the bot's role, and above the roles of
// earlier members.
//
//	mod, spammer := tb.Member(dgo.PermissionBanMembers), tb.Member(0)
//	mod.Command("ban", map[string]any{"user": spammer}).Expect("Banned.")
func (c *Cluster) Member(p dgo.Permissions) *User {
	c.t.Helper()
	guild := c.firstGuild()
	id, err := c.Discord().Join(guild)
	if err == nil && p != 0 {
		err = c.Discord().Appoint(guild, id, sim.Permissions(p), 0)
	}
	c.changed("adding a member to", guild, err)
	return c.User(id)
}

// GuildOwner returns the owner of the first guild, who has all permissions and outranks everybody.
func (c *Cluster) GuildOwner() *User {
	c.t.Helper()
	id, err := c.Discord().GuildOwner(c.firstGuild())
	c.changed("finding the owner of", c.firstGuild(), err)
	return c.User(id)
}

// AppOwner returns the owner of the bot's application, as a member of the first guild without a role.
func (c *Cluster) AppOwner() *User {
	c.t.Helper()
	return c.User(sim.OwnerID).In(c.firstGuild())
}

// Bot returns the bot's own user, for use as an option's value or with [User.Above].
func (c *Cluster) Bot() *User {
	c.t.Helper()
	return c.User(sim.BotID)
}

// User returns the user with an id, in the first channel of the first guild.
func (c *Cluster) User(id ID) *User {
	c.t.Helper()
	return c.userIn(simID(id), c.firstGuild())
}

func (c *Cluster) userIn(id, guild sim.ID) *User {
	c.t.Helper()
	u := &User{ID: snowflake.ID(id), Name: transcript.UserName(c.Discord(), id), c: c}
	u.Guild, u.Channel = c.locate(guild)
	return u
}

func (c *Cluster) firstGuild() sim.ID {
	c.t.Helper()
	guilds := c.Discord().GuildIDs()
	if len(guilds) == 0 {
		c.fail("the bot is not in any guild")
	}
	return guilds[0]
}

// locate takes the id of a channel or a guild. For a channel it also finds the guild, and for a guild the first
// channel.
func (c *Cluster) locate(where sim.ID) (guild, channel snowflake.ID) {
	c.t.Helper()
	if guild, isChannel := c.Discord().ChannelGuild(where); isChannel {
		return snowflake.ID(guild), snowflake.ID(where)
	}
	channels := c.Discord().TextChannels(where)
	if len(channels) == 0 {
		c.fail("ID %d is neither a channel nor a guild with a text channel", where)
	}
	return snowflake.ID(where), snowflake.ID(channels[0])
}

// In returns a copy of the user that acts in a channel, or in the first channel of a guild. A user who isn't a member
// there joins, without a role.
func (u *User) In(where ID) *User {
	u.c.t.Helper()
	there := *u
	there.Guild, there.Channel = u.c.locate(simID(where))
	there.channelSet = true
	if there.Member() == nil {
		guild := sim.ID(there.Guild)
		u.c.changed(u.Name+" joining", guild, u.c.Discord().JoinAs(guild, sim.ID(u.ID)))
	}
	return &there
}

// InDM returns a copy of the user that acts in direct messages with the bot.
func (u *User) InDM() *User {
	there := *u
	there.Guild = 0
	there.Channel = 0
	there.channelSet = false
	return &there
}

// InForeignGuild returns a copy of the user that acts in a guild without the bot. Only commands with
// [botnode.UserInstall] work there. The bot can't use the channel, and has five follow-ups for each interaction.
func (u *User) InForeignGuild() *User { return u.inForeign(sim.ForeignGuild, sim.ForeignChannel) }

// InGroupDM is [User.InForeignGuild] for direct messages among users.
func (u *User) InGroupDM() *User { return u.inForeign(0, sim.GroupDM) }

func (u *User) inForeign(guild, channel sim.ID) *User {
	there := *u
	there.Guild = snowflake.ID(guild)
	there.Channel = snowflake.ID(channel)
	there.channelSet = true
	return &there
}

// WithLocale returns a copy of the user with another language, such as "de".
func (u *User) WithLocale(locale dgo.Locale) *User {
	other := *u
	other.locale = string(locale)
	return &other
}

// Above gives the user a new role, without permissions, right above the highest role of other. It waits like Settle.
//
//	admin := tb.Member(dgo.PermissionAdministrator).Above(tb.Bot())
func (u *User) Above(other *User) *User {
	u.c.t.Helper()
	guild := sim.ID(u.Guild)
	err := u.c.Discord().Appoint(guild, sim.ID(u.ID), 0, sim.ID(other.ID))
	u.c.changed("ranking "+u.Name+" above "+other.Name+" in", guild, err)
	return u
}

// CloseDMs disables the user's direct messages. Sending one then fails with status 403 and Discord's code 50007.
func (u *User) CloseDMs() { u.c.Discord().CloseDMs(sim.ID(u.ID)) }

// Mention returns "<@ID>".
func (u *User) Mention() string { return dgo.UserMention(u.ID) }

// Member returns the user's roles, nickname and time-out in Guild as they are now, or nil if the user isn't a member.
func (u *User) Member() *dgo.Member {
	u.c.t.Helper()
	truth, _ := u.c.Discord().Truth(sim.ID(u.Guild))
	object, isMember := truth.Members[sim.ID(u.ID)]
	if !isMember {
		return nil
	}
	m := &dgo.Member{GuildID: u.Guild}
	u.c.decode(object, m)
	return m
}

// Banned reports whether the user is banned from Guild now.
func (u *User) Banned() bool {
	truth, _ := u.c.Discord().Truth(sim.ID(u.Guild))
	return slices.Contains(truth.Bans, sim.ID(u.ID))
}

// Can reports whether the user has these permissions in Channel now.
func (u *User) Can(p dgo.Permissions) bool {
	return dgo.Permissions(u.c.Discord().PermissionsOf(sim.ID(u.ID), sim.ID(u.Channel))).Has(p)
}

// decode reads an object of the simulator into one of disgo's.
func (c *Cluster) decode(object []byte, into any) {
	c.t.Helper()
	if err := json.Unmarshal(object, into); err != nil {
		c.fail("reading %s: %v", object, err)
	}
}
