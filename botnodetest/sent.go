package botnodetest

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/node/lab"
)

// Sent is a message, command or event that was sent to the bot; its methods wait for the answers.
// Each message of the bot counts as an answer only once, so ten Sents need ten answers.
type Sent struct {
	c    *Cluster
	what string // description for failure messages
	from int    // number of messages that the bot had posted earlier
	own  func(sim.Posted) bool

	id, channel discord.Snowflake // ids of the message or interaction, and of a message's channel
	interaction *sim.Interacted   // nil for a message or an event
}

// ID returns the id of the message that was said, or of the command's
// interaction; 0 for an event.
func (s *Sent) ID() discord.Snowflake { return s.id }

// Say has a user write a message in the first channel of the first guild.
func (c *Cluster) Say(content string) *Sent {
	c.t.Helper()
	return c.SayIn(0, content)
}

// SayIn has a user write a message in a channel; 0 is the first channel of the
// first guild.
func (c *Cluster) SayIn(channel discord.Snowflake, content string) *Sent {
	c.t.Helper()
	return c.say(sim.Say{Channel: sim.ID(channel), Content: content})
}

func (c *Cluster) say(what sim.Say) *Sent {
	c.t.Helper()
	s := c.sending(fmt.Sprintf("the message %q", what.Content))
	m, err := c.Discord().Say(what)
	switch {
	case err != nil:
		c.fail("saying %q in channel %d: %v", what.Content, what.Channel, err)
	case m.Delivered == 0 && what.DM:
		c.fail("nobody received the message %q: do the bot's Intents include those of direct messages?", what.Content)
	case m.Delivered == 0:
		c.fail("nobody received the message %q: do the bot's Intents include those of guild messages? "+
			"Can it view the channel?", what.Content)
	}
	s.id, s.channel = discord.Snowflake(m.ID), discord.Snowflake(m.Channel)
	s.own = func(p sim.Posted) bool { return p.Channel == m.Channel }
	return s
}

// Command has a user run a slash command, with options by name: strings, bools, integers and
// floats, a discord.Snowflake for a user, or a map of options for a subcommand. Messages sent with
// the interaction's token count as answers.
//
//	tb.Command("ban", map[string]any{"user": id, "days": 7}).Expect("banned")
func (c *Cluster) Command(name string, options map[string]any) *Sent {
	c.t.Helper()
	return c.CommandIn(0, name, options)
}

// CommandIn has a user run a slash command in a channel, as Command does; 0 is
// the first channel of the first guild.
func (c *Cluster) CommandIn(channel discord.Snowflake, name string, options map[string]any) *Sent {
	c.t.Helper()
	return c.command(sim.Interact{Channel: sim.ID(channel), Name: name}, options)
}

func (c *Cluster) command(in sim.Interact, options map[string]any) *Sent {
	c.t.Helper()
	s := c.sending(fmt.Sprintf("the command /%s", in.Name))
	list, err := lab.CommandOptions(options)
	if err != nil {
		c.fail("the command /%s: %v", in.Name, err)
	}
	in.Options = list
	x, err := c.Discord().Interact(in)
	switch {
	case err != nil:
		c.fail("running /%s: %v", in.Name, err)
	case x.Delivered == 0:
		c.fail("nobody received the command /%s", in.Name)
	}
	s.id, s.interaction = discord.Snowflake(x.ID), x
	s.own = func(p sim.Posted) bool { return p.Interaction == x.ID }
	return s
}

// Emit sends the bot an event of any type, such as "GUILD_MEMBER_ADD". data is encoded as JSON and
// goes to the shard of its guild_id, or to shard 0 if it has none. The test is responsible for
// making data look like Discord's. Any message of the bot, in any channel, counts as an answer.
//
// The simulated guild doesn't change. To change it as well, use Discord().Mutate, which has members
// join and leave, and more.
func (c *Cluster) Emit(event string, data any) *Sent {
	c.t.Helper()
	s := c.sending("the event " + event)
	n, err := c.lab.Emit(event, data)
	switch {
	case errors.Is(err, sim.ErrUnknown):
		c.fail("the event %s names a guild that the bot isn't in: Guilds lists them", event)
	case err != nil:
		c.fail("sending the event %s: %v", event, err)
	case n == 0:
		c.fail("nobody received the event %s: do the bot's Intents include those of it?", event)
	}
	s.own = func(sim.Posted) bool { return true }
	return s
}

// sending notes what is about to be sent.
func (c *Cluster) sending(what string) *Sent {
	s := &Sent{c: c, what: what, from: len(c.Discord().Ledger().PostedFrom(0))}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent = append(c.sent, what)
	return s
}

// Expect waits for an answer with this text. It ignores other answers, which later calls can still
// expect.
func (s *Sent) Expect(content string) *Sent {
	s.c.t.Helper()
	s.await(fmt.Sprintf("the answer %q to %s", content, s.what), func(p sim.Posted) bool { return p.Content == content })
	return s
}

// Answer waits for the next answer and returns its text.
func (s *Sent) Answer() string {
	s.c.t.Helper()
	return s.await("an answer to "+s.what, func(sim.Posted) bool { return true })
}

// ExpectNone waits until everything sent so far has been handled, and fails if there is an answer
// that no Expect or Answer has taken.
func (s *Sent) ExpectNone() {
	s.c.t.Helper()
	s.c.Settle()
	if _, content, found := s.find(func(sim.Posted) bool { return true }); found {
		s.c.fail("%s has the answer %q: none was expected", s.what, content)
	}
}

// grace is how long to keep waiting after everything has been handled: a goroutine that a handler
// left running may still answer.
const grace = 250 * time.Millisecond

func (s *Sent) await(what string, match func(sim.Posted) bool) string {
	s.c.t.Helper()
	ctx, cancel := s.c.deadline()
	defer cancel()
	settled := time.Time{}
	for {
		err := s.c.lab.Settled()
		if i, content, found := s.find(match); found {
			s.c.mu.Lock()
			s.c.taken[i] = true
			s.c.mu.Unlock()
			return content
		}
		switch {
		case err != nil:
			settled = time.Time{}
		case settled.IsZero():
			settled = time.Now()
		case time.Since(settled) > grace:
			s.c.fail("%s didn't come, and all events have been handled%s", what, s.instead())
		}
		select {
		case <-time.After(time.Millisecond):
		case <-ctx.Done():
			s.c.fail("%s didn't come within %v%s", what, s.c.o.timeout, s.instead())
		}
	}
}

// find looks for an answer that wasn't taken before.
func (s *Sent) find(match func(sim.Posted) bool) (index int, content string, found bool) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	for i, p := range s.c.Discord().Ledger().PostedFrom(s.from) {
		if !p.Deduped && !s.c.taken[s.from+i] && s.own(p) && match(p) {
			return s.from + i, p.Content, true
		}
	}
	return 0, "", false
}

// instead lists the bot's actual answers, for a failure message.
func (s *Sent) instead() string {
	var got []string
	for _, p := range s.c.Discord().Ledger().PostedFrom(s.from) {
		if !p.Deduped && s.own(p) {
			got = append(got, fmt.Sprintf("%q", p.Content))
		}
	}
	if len(got) == 0 {
		return "; the bot has written nothing"
	}
	return "; the bot has written " + strings.Join(got, ", ")
}

// Tick runs a schedule of Bot.Every or Bot.Cron now, in addition to its regular times. Any message
// of the bot, in any channel, counts as an answer.
func (c *Cluster) Tick(schedule string) *Sent {
	c.t.Helper()
	s := c.sending("the schedule " + schedule)
	s.own = func(sim.Posted) bool { return true }
	ctx, cancel := c.deadline()
	defer cancel()
	if err := c.lab.RunSchedule(ctx, schedule); err != nil {
		c.fail("running the schedule %q: %v", schedule, err)
	}
	return s
}

// Advance moves the clock of all nodes forward: timers and schedules fire in order, and keys
// expire. It waits for each to finish, except for those due in the last second, so that a test can
// kill a node at that moment. The change shows in [botnode.Bot.Now], not in time.Now. Any message
// of the bot, in any channel, counts as an answer.
func (c *Cluster) Advance(d time.Duration) *Sent {
	c.t.Helper()
	s := c.sending(fmt.Sprintf("the clock that went %v forward", d))
	s.own = func(sim.Posted) bool { return true }
	ctx, cancel := c.deadline()
	defer cancel()
	if err := c.lab.Advance(ctx, d); err != nil {
		c.fail("before the clock can go on: %v", err)
	}
	return s
}

// SayAs has a user write a message in a channel; 0 is as in [Cluster.SayIn].
func (c *Cluster) SayAs(user, channel discord.Snowflake, content string) *Sent {
	c.t.Helper()
	return c.say(sim.Say{User: sim.ID(user), Channel: sim.ID(channel), Content: content})
}

// SayDM has a user write a direct message to the bot; 0 is the user of [Cluster.Say].
func (c *Cluster) SayDM(user discord.Snowflake, content string) *Sent {
	c.t.Helper()
	return c.say(sim.Say{User: user, DM: true, Content: content})
}

// CommandDM is [Cluster.Command] in a user's direct messages with the bot.
func (c *Cluster) CommandDM(user discord.Snowflake, name string, options map[string]any) *Sent {
	c.t.Helper()
	return c.command(sim.Interact{User: user, DM: true, Name: name}, options)
}

// CommandAs is [Cluster.CommandIn] for the given user.
func (c *Cluster) CommandAs(user, channel discord.Snowflake, name string, options map[string]any) *Sent {
	c.t.Helper()
	return c.command(sim.Interact{User: sim.ID(user), Channel: sim.ID(channel), Name: name}, options)
}

// Join has a new user join a guild. Any message of the bot, in any channel, counts as an answer.
func (c *Cluster) Join(guild discord.Snowflake) (user discord.Snowflake, joined *Sent) {
	c.t.Helper()
	joined = c.sending("a member who joined")
	joined.own = func(sim.Posted) bool { return true }
	id, err := c.Discord().Join(sim.ID(guild))
	if err != nil {
		c.fail("joining guild %d: Guilds lists those that the bot is in", guild)
	}
	return discord.Snowflake(id), joined
}
