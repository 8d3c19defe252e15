package botnodetest

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/author/transcript"
)

// Sent is a message, command or event that was sent to the bot. Its methods check the bot's answers to it.
//
// The methods whose names begin with Expect wait for an answer, and take it. Each answer can be taken only once, so ten
// Sents need ten answers. Ephemeral, Embed and the like check the current answer, which is the one that was taken last.
// If no answer has been taken yet, they take the next answer.
type Sent struct {
	c           *Cluster
	what, where string                // for failure messages
	from        int                   // the length of Cluster.shown when this was sent
	own         func(*sim.Shown) bool // reports whether a thing that the bot has shown is an answer to this
	last        *answer               // the current answer

	id, channel discord.Snowflake // ids of the message or interaction, and of a message's channel
	interaction *sim.Interacted   // nil for a message or an event
}

// DiscordID returns the id of the message from Say, or of the command's interaction; 0 for an event.
func (s *Sent) DiscordID() snowflake.ID { return snowflake.ID(s.id) }

// Say simulates a user writing a message in the first channel of the first guild.
func (c *Cluster) Say(content string) *Sent {
	c.t.Helper()
	return c.say(sim.Say{Content: content})
}

func (c *Cluster) say(what sim.Say) *Sent {
	c.t.Helper()
	s := c.sendingAs(what.User, fmt.Sprintf("the message %q", what.Content), "")
	m, err := c.Discord().Say(what)
	if err != nil {
		c.fail("sending %q in channel %d: %v", what.Content, what.Channel, err)
	}
	// The bot never gets a message in a foreign channel, but such a message can be the target of a message command.
	if !sim.IsForeign(m.Channel) && m.Delivered == 0 {
		if what.DM {
			c.fail("the bot didn't receive the message %q: "+
				"check that its Intents include direct messages", what.Content)
		}
		c.fail("the bot didn't receive the message %q: "+
			"check that its Intents include guild messages, and that it can view the channel", what.Content)
	}
	s.id = discord.Snowflake(m.ID)
	s.channel = discord.Snowflake(m.Channel)
	s.own = func(a *sim.Shown) bool { return a.Channel == m.Channel }
	return s
}

// Emit sends the bot an event of any type, such as "GUILD_MEMBER_ADD". data is encoded as JSON and
// goes to the shard of its guild_id, or to shard 0 if it has none. The test is responsible for
// making data look like Discord's. Any message of the bot, in any channel, counts as an answer.
//
// The simulated guild doesn't change. To change it as well, use Discord().Mutate, which can make members join and
// leave, among other things.
func (c *Cluster) Emit(event string, data any) *Sent {
	c.t.Helper()
	s := c.sending("the event " + event)
	n, err := c.lab.Emit(event, data)
	switch {
	case errors.Is(err, sim.ErrUnknown):
		c.fail("the event %s names a guild that the bot isn't in: use an ID from Cluster.GuildIDs", event)
	case err != nil:
		c.fail("sending the event %s: %v", event, err)
	case n == 0:
		c.fail("the bot didn't receive the event %s: check that its Intents include this event", event)
	}
	return s
}

// sending adds what is about to be sent to the report, and returns its Sent. Any message of the bot counts as an
// answer.
func (c *Cluster) sending(what string) *Sent { return c.sendingAs(0, what, "") }

// sendingAs is like sending, for something that a user sends. details are added to the report.
func (c *Cluster) sendingAs(user sim.ID, what, details string) *Sent {
	if user != 0 {
		details += " by " + transcript.UserName(c.Discord(), user)
	}
	c.note(what + details)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readShown()
	return &Sent{c: c, what: what, from: len(c.shown), own: func(*sim.Shown) bool { return true }}
}

// note adds a step to the report.
func (c *Cluster) note(step string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.steps = append(c.steps, line{time.Now(), "test: " + strings.TrimPrefix(step, "the ")})
}

// mustBeMessage fails the test unless s is a user's message. doing describes what the test tried to do with it.
func (s *Sent) mustBeMessage(doing string) {
	s.c.t.Helper()
	if s.channel == 0 {
		s.c.fail("%s %s failed: this works only on a user's message", doing, s.what)
	}
}

// Tick runs a schedule of Bot.Every or Bot.Cron now, in addition to its regular times. Any message
// of the bot, in any channel, counts as an answer.
func (c *Cluster) Tick(schedule string) *Sent {
	c.t.Helper()
	s := c.sending("the schedule " + schedule)
	ctx, cancel := c.deadline()
	defer cancel()
	if err := c.lab.RunSchedule(ctx, schedule); err != nil {
		c.fail("running the schedule %q: %v", schedule, err)
	}
	return s
}

// Advance moves the clock of all nodes forward: timers and schedules fire in order, and keys expire. Advance waits for
// each timer and schedule to finish, except for those due in the last second, so that a test can kill a node at that
// moment. The change shows in [botnode.Bot.Now], not in time.Now. Any message of the bot, in any channel, counts as an
// answer.
func (c *Cluster) Advance(d time.Duration) *Sent {
	c.t.Helper()
	s := c.sending(fmt.Sprintf("advancing the clock by %v", d))
	ctx, cancel := c.deadline()
	defer cancel()
	if err := c.lab.Advance(ctx, d); err != nil {
		c.fail("can't advance the clock: %v", err)
	}
	return s
}

// NewMember adds a new user to a guild. Any message of the bot, in any channel, counts as an answer.
func (c *Cluster) NewMember(guild ID) (user *User, joined *Sent) {
	c.t.Helper()
	id, joined := c.join(simID(guild))
	return c.userIn(id, simID(guild)), joined
}

func (c *Cluster) join(guild sim.ID) (user sim.ID, joined *Sent) {
	c.t.Helper()
	joined = c.sending("the member join")
	user, err := c.Discord().Join(guild)
	if err != nil {
		c.fail("can't join guild %d: use an ID from Cluster.GuildIDs", guild)
	}
	return user, joined
}

// RemoveBot removes the bot from a guild, as a kick does. Any message of the bot, in any channel, counts as an answer.
func (c *Cluster) RemoveBot(guild ID) *Sent {
	c.t.Helper()
	s := c.sending("the bot's removal from guild " + guild.String())
	if c.Discord().RemoveGuild(simID(guild)) != nil {
		c.fail("can't remove the bot from guild %s: use an ID from Cluster.GuildIDs", guild)
	}
	return s
}

// InviteBot invites the bot back to a guild after RemoveBot. Any message of the bot, in any channel, counts as an
// answer.
func (c *Cluster) InviteBot(guild ID) *Sent {
	c.t.Helper()
	s := c.sending("the bot's invitation to guild " + guild.String())
	if c.Discord().Invite(simID(guild)) != nil {
		c.fail("can't invite the bot to guild %s: remove it with RemoveBot first", guild)
	}
	return s
}
