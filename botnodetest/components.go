package botnodetest

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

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
	s.id, s.interaction = discord.Snowflake(x.ID), x
	s.own = func(p sim.Posted) bool { return p.Interaction == x.ID }
	return s
}

// Callback waits for the first answer to a command, a click or a modal. It tells of answers that are no message:
// a deferral, an update of the component's message, or a modal.
func (s *Sent) Callback() sim.Callback {
	s.c.t.Helper()
	if s.interaction == nil {
		s.c.fail("%s is no interaction, so it has no callback", s.what)
	}
	ctx, cancel := s.c.deadline()
	defer cancel()
	callback, err := s.interaction.Callback(ctx)
	if err != nil {
		s.c.fail("%s wasn't answered within %v", s.what, s.c.o.timeout)
	}
	return callback
}
