package botnodetest

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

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

// CommandAs is [Cluster.CommandIn] for the given user.
func (c *Cluster) CommandAs(user, channel discord.Snowflake, name string, options map[string]any) *Sent {
	c.t.Helper()
	return c.command(sim.Interact{User: sim.ID(user), Channel: sim.ID(channel), Name: name}, options)
}

// Click has a user click a button, or choose values in a menu, on the newest message that has a
// component with this custom_id.
func (c *Cluster) Click(customID string, values ...string) *Sent {
	c.t.Helper()
	return c.ClickAs(0, customID, values...)
}

// ClickAs is Click for the given user.
func (c *Cluster) ClickAs(user discord.Snowflake, customID string, values ...string) *Sent {
	c.t.Helper()
	c.within(func() bool { // on a timeout, lab.Click's error lists the known ids
		_, message := c.Discord().Component(customID)
		return message != 0
	})
	return c.interaction("the click on "+customID, func() (*sim.Interacted, error) { return c.lab.Click(sim.ID(user), customID, values...) })
}

// Submit has a user fill in a modal, by its custom_id, with a text for each of its inputs.
func (c *Cluster) Submit(customID string, inputs map[string]string) *Sent {
	c.t.Helper()
	return c.interaction("the modal "+customID, func() (*sim.Interacted, error) { return c.lab.Submit(0, customID, inputs) })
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

// interaction sends an interaction with do, and fails the test if no session receives it.
func (c *Cluster) interaction(what string, do func() (*sim.Interacted, error)) *Sent {
	c.t.Helper()
	s := c.sending(what)
	x, err := do()
	switch {
	case err != nil:
		c.fail("%s: %v", what, err)
	case x.Delivered == 0:
		c.fail("nobody received %s", what)
	}
	s.id = discord.Snowflake(x.ID)
	s.own = func(p sim.Posted) bool { return p.Interaction == x.ID }
	return s
}
