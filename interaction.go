package botnode

import (
	dgo "github.com/disgoorg/disgo/discord"
)

// Interaction is the context of one run of a handler for a command, a component, a modal or an autocompletion. It has
// the methods of Context and those of disgo's Interaction: User, Member, GuildID, Channel, Locale and so on.
//
// An interaction needs a first answer within three seconds: Respond, Reply, RespondEphemeral, Announce, UpdateMessage,
// Modal, Defer or DeferUpdate. All of these except Modal can also be called after the first answer. They then complete
// a deferred response, or send a follow-up. After a failover another node may repeat these calls, and the user still
// sees each answer once.
type Interaction struct {
	*Context
	dgo.Interaction

	// the variables of the custom id: see Var
	vars map[string]string
}

// Options returns the options that a slash command was run with; it is empty
// for other interactions. Its methods return them by name and type.
func (i *Interaction) Options() dgo.SlashCommandInteractionData {
	if x, ok := i.Interaction.(dgo.ApplicationCommandInteraction); ok {
		if data, ok := x.Data.(dgo.SlashCommandInteractionData); ok {
			return data
		}
	}
	return dgo.SlashCommandInteractionData{}
}

// Completing returns the options of a slash command as far as the user has filled them in. Its method Focused returns
// the option to complete. The result is empty unless the interaction is an autocompletion.
func (i *Interaction) Completing() dgo.AutocompleteInteractionData {
	x, _ := i.Interaction.(dgo.AutocompleteInteraction)
	return x.Data
}

// Component returns the data of the button or menu that was used, nil for other
// interactions.
func (i *Interaction) Component() dgo.ComponentInteractionData {
	x, _ := i.Interaction.(dgo.ComponentInteraction)
	return x.Data
}

// Message returns the message whose component was used, empty for other
// interactions.
func (i *Interaction) Message() dgo.Message {
	x, _ := i.Interaction.(dgo.ComponentInteraction)
	return x.Message
}

// Values returns what was chosen in a string select menu.
func (i *Interaction) Values() []string {
	if data, ok := i.Component().(dgo.StringSelectMenuInteractionData); ok {
		return data.Values
	}
	return nil
}

// Submitted returns what was entered in a modal, empty for other interactions.
func (i *Interaction) Submitted() dgo.ModalSubmitInteractionData {
	x, _ := i.Interaction.(dgo.ModalSubmitInteraction)
	return x.Data
}
