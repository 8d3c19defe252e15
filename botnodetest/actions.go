package botnodetest

import (
	"fmt"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/node/lab"
)

// This file has the methods by which a User writes messages, reacts, runs commands and clicks.

// actor returns who acts, and where.
func (u *User) actor() sim.Interact {
	return sim.Interact{User: sim.ID(u.ID), Channel: sim.ID(u.Channel), DM: u.Channel == 0, Locale: u.locale}
}

// componentActor is actor for a click or a modal. These happen where their message is, unless In has named a channel.
func (u *User) componentActor() sim.Interact {
	in := u.actor()
	if !u.channelSet {
		in.Channel = 0
	}
	return in
}

// Say writes a message.
func (u *User) Say(content string) *Sent {
	u.c.t.Helper()
	in := u.actor()
	return u.c.say(sim.Say{User: in.User, Channel: in.Channel, DM: in.DM, Content: content})
}

// React reacts to a message from Say, with an emoji such as "⭐".
func (u *User) React(message *Sent, emoji string) *Sent {
	u.c.t.Helper()
	return u.c.reaction(discord.EventMessageReactionAdd, message, sim.ID(u.ID), emoji)
}

// Unreact removes a reaction.
func (u *User) Unreact(message *Sent, emoji string) *Sent {
	u.c.t.Helper()
	return u.c.reaction(discord.EventMessageReactionRemove, message, sim.ID(u.ID), emoji)
}

// Command runs a slash command, as [Cluster.Command] does.
func (u *User) Command(name string, options map[string]any) *Sent {
	u.c.t.Helper()
	return u.c.command(u.actor(), name, options)
}

// Autocomplete types into an option of a slash command. others are the options that are filled in already.
//
//	user.Autocomplete("tag show", "name", "te", nil).ExpectChoices("tea", "tennis")
func (u *User) Autocomplete(command, option, typed string, others map[string]any) *Sent {
	u.c.t.Helper()
	in := u.actor()
	in.Type = lab.InteractionAutocomplete
	options := map[string]any{option: lab.Focused(typed)}
	for name, value := range others {
		if name != option {
			options[name] = value
		}
	}
	return u.c.command(in, command, options)
}

// UserCommand runs a command from the context menu of a user.
func (u *User) UserCommand(name string, target *User) *Sent {
	u.c.t.Helper()
	in := u.actor()
	in.Name = name
	in.Target = sim.ID(target.ID)
	return u.c.invoke(fmt.Sprintf("the command %q on %s", name, target.Name), "", in)
}

// MessageCommand runs a command from the context menu of a message from Say, in that message's channel.
func (u *User) MessageCommand(name string, message *Sent) *Sent {
	u.c.t.Helper()
	message.mustBeMessage("running a command on")
	in := u.actor()
	in.Name = name
	in.Channel = message.channel
	in.DM = false
	in.Target = message.id
	return u.c.invoke(fmt.Sprintf("the command %q on %s", name, message.what), "", in)
}

// Click clicks a button, or chooses values in a menu. name is the component's custom_id or its label. Click uses the
// newest message that has such a component, ignoring other users' ephemeral and direct messages. After [User.In] it
// looks only in that channel.
func (u *User) Click(name string, values ...string) *Sent {
	u.c.t.Helper()
	by := u.componentActor()
	by.DM = false
	return u.c.click(lab.Click{By: by, Name: name, Values: values})
}

// Submit fills in a modal, as [Cluster.Submit] does.
func (u *User) Submit(name string, inputs map[string]string) *Sent {
	u.c.t.Helper()
	return u.c.submit(u.componentActor(), name, inputs)
}
