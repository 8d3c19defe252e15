package commands

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	dgo "github.com/disgoorg/disgo/discord"
)

// Discord's limits (interactions/application-commands.mdx). Lengths count characters.
const (
	maxName    = 32
	maxText    = 100 // a description, and a choice's name or value
	maxOptions = 25
	maxChoices = 25
	maxInput   = 6000 // what a user may type into an option
	maxSize    = 8000 // all names, descriptions and values of a command
	maxNumber  = 1 << 53
)

// maxCommands is how many commands of a type an application may have.
var maxCommands = map[dgo.ApplicationCommandType]int{
	dgo.ApplicationCommandTypeSlash:             100,
	dgo.ApplicationCommandTypeUser:              15,
	dgo.ApplicationCommandTypeMessage:           15,
	dgo.ApplicationCommandTypePrimaryEntryPoint: 1,
}

// commandName matches the names that Discord accepts for slash commands and options. Lower case is checked separately.
var commandName = regexp.MustCompile(`^[-_\p{L}\p{N}\p{Devanagari}\p{Thai}]{1,32}$`)

// Check returns an error if a command lacks its function, or if Discord would reject it in addition to the commands
// that are defined already. One invalid command would fail the registration of all commands.
func Check(def dgo.ApplicationCommandCreate, defined []dgo.ApplicationCommandCreate) error {
	name := def.CommandName()
	if name == "" {
		return errors.New("botnode: a command needs a name")
	}
	raw, err := json.Marshal(def)
	if err != nil {
		return fmt.Errorf("botnode: can't encode command %q as JSON: %w", name, err)
	}
	var command definition
	if err := json.Unmarshal(raw, &command); err != nil {
		return fmt.Errorf("botnode: can't decode the options of command %q: %w", name, err)
	}
	if err := checkCount(def, defined); err != nil {
		return err
	}
	if def.Type() == dgo.ApplicationCommandTypeSlash {
		return command.checkSlash()
	}
	for _, name := range texts(command.Name, command.Names) {
		if !fits(name, maxName) {
			return fmt.Errorf("botnode: command %q: name must have 1 to %d characters", name, maxName)
		}
	}
	return nil
}

func checkCount(def dgo.ApplicationCommandCreate, defined []dgo.ApplicationCommandCreate) error {
	count := 0
	for _, other := range defined {
		if other.Type() == def.Type() {
			count++
		}
	}
	if limit, known := maxCommands[def.Type()]; known && count >= limit {
		return fmt.Errorf("botnode: can't add command %q: Discord allows at most %d commands of this type",
			def.CommandName(),
			limit)
	}
	return nil
}

// definition holds the checked fields of a command, an option or a choice.
type definition struct {
	Type         dgo.ApplicationCommandOptionType `json:"type"`
	Name         string                           `json:"name"`
	Names        map[string]string                `json:"name_localizations"`
	Description  string                           `json:"description"`
	Descriptions map[string]string                `json:"description_localizations"`
	Required     bool                             `json:"required"`
	Autocomplete bool                             `json:"autocomplete"`
	Options      []definition                     `json:"options"`
	Choices      []definition                     `json:"choices"`
	Value        any                              `json:"value"`
	MinValue     *float64                         `json:"min_value"`
	MaxValue     *float64                         `json:"max_value"`
	MinLength    *float64                         `json:"min_length"`
	MaxLength    *float64                         `json:"max_length"`
}

// isSubcommand reports whether an option is a subcommand, or a group of them.
func (d definition) isSubcommand() bool {
	return d.Type == dgo.ApplicationCommandOptionTypeSubCommand ||
		d.Type == dgo.ApplicationCommandOptionTypeSubCommandGroup
}

func (d definition) checkSlash() error {
	if err := d.checkTexts("command"); err != nil {
		return err
	}
	if err := checkOptions("/"+d.Name, d.Options); err != nil {
		return err
	}
	if size := d.size(); size > maxSize {
		return fmt.Errorf("botnode: the names, descriptions and choices of /%s total %d characters, "+
			"but Discord allows at most %d: split the command", d.Name, size, maxSize)
	}
	return nil
}

// checkTexts checks the name and the description of a slash command or an option, in every language.
func (d definition) checkTexts(what string) error {
	for _, name := range texts(d.Name, d.Names) {
		subject := fmt.Sprintf("%s %q", what, name)
		if name != d.Name {
			subject += fmt.Sprintf(" (a translation of %q)", d.Name)
		}
		if lower := strings.ToLower(name); name != lower {
			return fmt.Errorf("botnode: %s: name must be lower case: use %q", subject, lower)
		}
		if !commandName.MatchString(name) {
			return fmt.Errorf("botnode: %s: name must be 1 to 32 letters, digits, - or _, without spaces", subject)
		}
	}
	for _, description := range texts(d.Description, d.Descriptions) {
		if description == "" {
			return fmt.Errorf("botnode: %s %q needs a description", what, d.Name)
		}
		if !fits(description, maxText) {
			return fmt.Errorf("botnode: the description of %s %q is longer than %d characters", what, d.Name, maxText)
		}
	}
	return nil
}

// size returns the characters that count toward maxSize. Like Discord, it counts each text in its longest language.
// Numbers are left out, since Discord doesn't say how it counts them.
func (d definition) size() int {
	value, _ := d.Value.(string)
	size := longest(d.Name, d.Names) + longest(d.Description, d.Descriptions) + utf8.RuneCountInString(value)
	for _, part := range slices.Concat(d.Options, d.Choices) {
		size += part.size()
	}
	return size
}

// texts returns a text and its translations.
func texts(text string, translations map[string]string) []string {
	return append([]string{text}, slices.Sorted(maps.Values(translations))...)
}

func longest(text string, translations map[string]string) (length int) {
	for _, text := range texts(text, translations) {
		length = max(length, utf8.RuneCountInString(text))
	}
	return length
}

func fits(text string, limit int) bool { return text != "" && utf8.RuneCountInString(text) <= limit }
