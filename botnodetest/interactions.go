package botnodetest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/node/lab"
)

// Command simulates a user running a slash command. A subcommand follows the name, as in "ticket open". Messages sent
// with the interaction's token count as answers.
//
// An option's value is a string, a bool, a number, a time.Duration, a choice's label, a [*User], or the id of a user,
// a channel or a role. An attachment is a file's name, or a disgo Attachment. A nested map of options also selects a
// subcommand.
//
//	tb.Command("ban", map[string]any{"user": id, "days": 7}).Expect("banned")
func (c *Cluster) Command(name string, options map[string]any) *Sent {
	c.t.Helper()
	return c.command(sim.Interact{}, name, options)
}

func (c *Cluster) command(in sim.Interact, path string, options map[string]any) *Sent {
	c.t.Helper()
	options = plainOptions(options)
	details := ""
	if text, err := json.Marshal(options); err == nil && len(options) > 0 {
		details = " " + string(text)
	}
	words := strings.Split(strings.ReplaceAll(path, "/", " "), " ")
	for _, sub := range slices.Backward(words[1:]) {
		options = map[string]any{sub: options}
	}
	var err error
	if in.Options, err = lab.CommandOptions(options); err != nil {
		c.fail("the command /%s: %v", path, err)
	}
	in.Name = words[0]
	if in.Type == lab.InteractionAutocomplete {
		return c.invoke("the autocompletion of /"+path, details, in)
	}
	return c.invoke("the command /"+path, details, in)
}

// plainOptions replaces users and disgo's types by values that the lab knows.
func plainOptions(options map[string]any) map[string]any {
	plain := make(map[string]any, len(options))
	for name, value := range options {
		switch v := value.(type) {
		case *User:
			value = discord.Snowflake(v.ID)
		case snowflake.ID:
			value = discord.Snowflake(v)
		case time.Duration:
			value = durationText(v)
		case dgo.Attachment:
			object, _ := json.Marshal(v) // plain fields always encode
			value = lab.Attachment(object)
		case map[string]any:
			value = plainOptions(v)
		}
		plain[name] = value
	}
	return plain
}

// durationText writes a duration as a user would: "1h", not "1h0m0s".
func durationText(d time.Duration) string {
	text := strings.Replace(d.String(), "m0s", "m", 1)
	return strings.Replace(text, "h0m", "h", 1)
}

// invoke runs a command once Discord has its definition, which gives the options their types.
func (c *Cluster) invoke(what, details string, in sim.Interact) *Sent {
	c.t.Helper()
	if c.unregistered.Load() {
		c.within(c.lab.Registered) // after a timeout the command goes to the bot unchecked
		c.unregistered.Store(false)
	}
	return c.interact(what, details, in)
}

// Click simulates a user clicking a button, or choosing values in a menu, on the newest message that has a component
// with this custom_id, or else with this label.
func (c *Cluster) Click(customID string, values ...string) *Sent {
	c.t.Helper()
	return c.click(lab.Click{Name: customID, Values: values, Unchecked: true})
}

func (c *Cluster) click(click lab.Click) *Sent {
	c.t.Helper()
	var in sim.Interact
	var err error
	what := "the click on " + click.Name
	c.await(func() bool {
		in, err = c.lab.Find(click)
		return err == nil
	})
	if err != nil {
		c.fail("%s: %v", what, err)
	}
	details := ""
	if len(click.Values) > 0 {
		details = fmt.Sprintf(" %q", click.Values)
	}
	return c.interact(what, details, in)
}

// Submit simulates a user submitting a modal, by its custom_id or its title, with a text for each of its inputs. If
// the bot has opened that modal, inputs that don't fit it fail the test. A color picker takes a text like "#5865F2".
func (c *Cluster) Submit(name string, inputs map[string]string) *Sent {
	c.t.Helper()
	return c.submit(sim.Interact{}, name, inputs)
}

func (c *Cluster) submit(by sim.Interact, name string, inputs map[string]string) *Sent {
	c.t.Helper()
	c.awaitCallbacks()
	customID, filled, err := c.Discord().FillModal(by.User, name, inputs)
	if err != nil {
		c.fail("%v", err)
	}
	submission := lab.Submission(by, customID, filled, c.Discord().ColorPickers(by.User, customID)...)
	return c.interact("the modal "+name, fmt.Sprintf(" %q", inputs), submission)
}

// awaitCallbacks waits for the first answer to each user's last interaction, which may be about to open a modal.
func (c *Cluster) awaitCallbacks() {
	c.mu.Lock()
	open := slices.Collect(maps.Values(c.lastInteraction))
	clear(c.lastInteraction)
	c.mu.Unlock()
	noWait, cancel := context.WithCancel(context.Background())
	cancel()
	c.await(func() bool {
		return !slices.ContainsFunc(open, func(x *sim.Interacted) bool {
			callback, _ := x.Callback(noWait) // the type is 0 until the answer comes
			return callback.Type == 0
		})
	})
}

// interact sends an interaction, and fails the test if no session receives it. what and details describe the
// interaction in the report.
func (c *Cluster) interact(what, details string, in sim.Interact) *Sent {
	c.t.Helper()
	s := c.sendingAs(in.User, what, details)
	x, err := c.Discord().Interact(in)
	switch {
	case err != nil:
		c.fail("running %s: %v", strings.TrimPrefix(what, "the command "), err)
	case x.Delivered == 0:
		c.fail("the bot didn't receive %s", what)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lastInteraction == nil {
		c.lastInteraction = map[sim.ID]*sim.Interacted{}
	}
	c.lastInteraction[in.User] = x
	s.id = x.ID
	s.interaction = x
	s.own = func(a *sim.Shown) bool {
		editsClickedMessage := a.Kind == sim.ShownEdit && a.Interaction == 0 && a.Message == in.Message
		return a.Interaction == x.ID || editsClickedMessage
	}
	return s
}

// Callback waits for the first answer to a command, a click or a modal. Its type distinguishes a deferral from a
// message.
func (s *Sent) Callback() sim.Callback {
	s.c.t.Helper()
	if s.interaction == nil {
		s.c.fail("%s is not an interaction, so it has no interaction response", s.what)
	}
	ctx, cancel := s.c.deadline()
	defer cancel()
	callback, err := s.interaction.Callback(ctx)
	if err != nil {
		s.c.fail("%s wasn't answered within %v", s.what, s.c.o.timeout)
	}
	return callback
}
