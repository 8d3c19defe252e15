package routes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"
)

// CheckOptions returns an error if a slash command's options aren't those that the table defines for it. Discord has
// checked the options only against the definition that it has, which may come from another version of the program.
// Ranges and choices aren't compared, since the command's function checks those itself.
func (t *Table[F]) CheckOptions(i dgo.Interaction) error {
	command, ok := i.(dgo.ApplicationCommandInteraction)
	if !ok {
		return nil
	}
	given, ok := command.Data.(dgo.SlashCommandInteractionData)
	if !ok {
		return nil
	}
	defined, ok := t.optionsOf(given)
	if !ok {
		return nil
	}
	for name := range given.Options {
		if !slices.ContainsFunc(defined, func(o dgo.ApplicationCommandOption) bool { return o.OptionName() == name }) {
			return fmt.Errorf("unknown option %q", name)
		}
	}
	for _, def := range defined {
		if err := checkOption(def, given); err != nil {
			return err
		}
	}
	return nil
}

// optionsOf returns the options that are defined for a command or subcommand.
func (t *Table[F]) optionsOf(given dgo.SlashCommandInteractionData) ([]dgo.ApplicationCommandOption, bool) {
	for _, def := range t.Defined {
		slash, ok := def.(dgo.SlashCommandCreate)
		if !ok || slash.Name != given.CommandName() {
			continue
		}
		if given.SubCommandName == nil {
			return slash.Options, true
		}
		for _, sub := range subcommands(slash, given.SubCommandGroupName) {
			if sub.Name == *given.SubCommandName {
				return sub.Options, true
			}
		}
	}
	return nil, false
}

// subcommands returns the subcommands in a group. If group is nil, it returns the subcommands outside of all groups.
func subcommands(def dgo.SlashCommandCreate, group *string) (out []dgo.ApplicationCommandOptionSubCommand) {
	for _, o := range def.Options {
		switch o := o.(type) {
		case dgo.ApplicationCommandOptionSubCommand:
			if group == nil {
				out = append(out, o)
			}
		case dgo.ApplicationCommandOptionSubCommandGroup:
			if group != nil && o.Name == *group {
				return o.Options
			}
		}
	}
	return out
}

// checkOption compares what was given for an option with its definition.
func checkOption(def dgo.ApplicationCommandOption, given dgo.SlashCommandInteractionData) error {
	var limits struct { // disgo's interface for options doesn't expose this field
		Required bool
	}
	raw, err := def.MarshalJSON()
	if err = cmp.Or(err, json.Unmarshal(raw, &limits)); err != nil {
		return err
	}
	o, has := given.Options[def.OptionName()]
	switch {
	case !has && limits.Required:
		return fmt.Errorf("required option %q is missing", def.OptionName())
	case !has:
		return nil
	case !fits(o, def.Type(), given.Resolved):
		return fmt.Errorf("option %q has Discord option type %d, expected %d", o.Name, o.Type, def.Type())
	}
	return nil
}

// fits reports whether an option can be read as the type that is defined, even if Discord sent another type. For
// example, the integer 7 also fits a number, and a user's id fits a mentionable. An id that Discord has resolved as a
// user doesn't fit a role, though.
func fits(o dgo.SlashCommandOption, want dgo.ApplicationCommandOptionType, resolved dgo.ResolvedData) bool {
	if o.Type == want {
		return true
	}
	switch want {
	case dgo.ApplicationCommandOptionTypeString, dgo.ApplicationCommandOptionTypeBool:
		return false
	case dgo.ApplicationCommandOptionTypeInt:
		return json.Unmarshal(o.Value, new(int64)) == nil
	case dgo.ApplicationCommandOptionTypeFloat:
		return json.Unmarshal(o.Value, new(float64)) == nil
	}
	var text string
	if json.Unmarshal(o.Value, &text) != nil {
		return false
	}
	id, err := snowflake.Parse(text)
	return err == nil && !resolvedAsOther(id, want, resolved)
}

// resolvedAsOther reports whether an id is known to be of another kind than want.
func resolvedAsOther(id snowflake.ID, want dgo.ApplicationCommandOptionType, r dgo.ResolvedData) bool {
	_, user := r.Users[id]
	_, role := r.Roles[id]
	_, channel := r.Channels[id]
	_, attachment := r.Attachments[id]
	is := map[dgo.ApplicationCommandOptionType]bool{
		dgo.ApplicationCommandOptionTypeUser:        user,
		dgo.ApplicationCommandOptionTypeRole:        role,
		dgo.ApplicationCommandOptionTypeMentionable: user || role,
		dgo.ApplicationCommandOptionTypeChannel:     channel,
		dgo.ApplicationCommandOptionTypeAttachment:  attachment,
	}
	isResolved := user || role || channel || attachment
	return isResolved && !is[want]
}
