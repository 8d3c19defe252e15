package commands

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	dgo "github.com/disgoorg/disgo/discord"
)

// commandName matches the names that Discord accepts for slash commands and options. Case is checked apart.
var commandName = regexp.MustCompile(`^[-_'\p{L}\p{N}\p{Devanagari}\p{Thai}]{1,32}$`)

// Check refuses a command that lacks its function, or that Discord would reject. One invalid command
// would fail the registration of all.
func Check(def dgo.ApplicationCommandCreate, hasFunction bool) error {
	name := def.CommandName()
	slash, isSlash := def.(dgo.SlashCommandCreate)
	switch {
	case name == "":
		return errors.New("botnode: a command needs a name")
	case !isSlash:
		if !hasFunction {
			return fmt.Errorf("botnode: the command %q has no function", name)
		}
		return nil
	case !hasFunction && !hasSubcommands(slash):
		return fmt.Errorf("botnode: the command %q has no function", name)
	}
	if err := checkText("the command", name, slash.Description); err != nil {
		return err
	}
	raw, err := json.Marshal(slash)
	if err != nil {
		return fmt.Errorf("botnode: the command %q can't be written as JSON: %w", name, err)
	}
	var with commandOption
	if err := json.Unmarshal(raw, &with); err != nil {
		return fmt.Errorf("botnode: the options of the command %q can't be read: %w", name, err)
	}
	return checkOptions("/"+name, with.Options)
}

// commandOption holds the fields of an option that are checked.
type commandOption struct {
	Name        string          `json:"name"`
	Description string          `json:"description"`
	Required    bool            `json:"required"`
	Options     []commandOption `json:"options"`
}

// maxOptions is how many options a command or subcommand may have.
const maxOptions = 25

// checkOptions refuses options of a command or subcommand that Discord would refuse.
func checkOptions(of string, options []commandOption) error {
	if len(options) > maxOptions {
		return fmt.Errorf("botnode: %s has %d options, and Discord takes %d: make some of them subcommands, or choices of one", of, len(options), maxOptions)
	}
	optional := ""
	for _, o := range options {
		if err := checkText("the option of "+of, o.Name, o.Description); err != nil {
			return err
		}
		if o.Required && optional != "" {
			return fmt.Errorf("botnode: %s needs its option %q, which comes after %q, which it doesn't need: put those that it needs first", of, o.Name, optional)
		}
		if !o.Required {
			optional = o.Name
		}
		if err := checkOptions(of+" "+o.Name, o.Options); err != nil {
			return err
		}
	}
	return nil
}

// checkText checks what slash commands and their options have in common.
func checkText(what, name, description string) error {
	switch {
	case name != strings.ToLower(name):
		return fmt.Errorf("botnode: %s %q has capitals, which Discord refuses: name it %q", what, name, strings.ToLower(name))
	case !commandName.MatchString(name):
		return fmt.Errorf("botnode: %s %q: a name has 1 to 32 letters, digits, - and _, and no blanks", what, name)
	case description == "":
		return fmt.Errorf("botnode: %s %q needs a description", what, name)
	case len([]rune(description)) > 100:
		return fmt.Errorf("botnode: the description of %s %q is longer than 100 characters", what, name)
	}
	return nil
}

func hasSubcommands(def dgo.SlashCommandCreate) bool {
	return slices.ContainsFunc(def.Options, func(o dgo.ApplicationCommandOption) bool {
		t := o.Type()
		return t == dgo.ApplicationCommandOptionTypeSubCommand || t == dgo.ApplicationCommandOptionTypeSubCommandGroup
	})
}
