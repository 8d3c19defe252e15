package sim

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"
)

// ErrOptions is returned for options that Discord's client would reject.
var ErrOptions = errors.New("invalid options")

// givenOption is an option as an interaction has it.
type givenOption struct {
	Name    string        `json:"name"`
	Type    int           `json:"type,omitempty"`
	Value   any           `json:"value,omitempty"`
	Options []givenOption `json:"options,omitempty"`
	Focused bool          `json:"focused,omitempty"`
}

// invoked checks the given options against the registered slash command, and fills in their types.
// An unregistered command goes to the bot unchecked. Uploaded files are added to resolved.
func (s *Server) invoked(in *Interact, by actor, resolved obj) error {
	var given []givenOption
	if err := json.Unmarshal(encode(in.Options), &given); err != nil {
		return fmt.Errorf("%w: %w", ErrOptions, err)
	}
	f, found := s.apps.command(commandKey{in.Name, commandSlash}, in.Guild)
	if !found {
		return nil
	}
	if err := s.offers(&f, by); err != nil {
		return err
	}
	if err := fits("/"+f.Name, in.Locale, f.Options, given); err != nil {
		return err
	}
	s.world.upload(resolved, by.channel, given)
	in.Options = nil
	return json.Unmarshal(encode(given), &in.Options)
}

// offeredTo returns an error if Discord doesn't offer the command to a user in a channel
// (interactions/application-commands.mdx, "Permissions" and "Contexts").
func (f *commandForm) offeredTo(by actor) error {
	if by.guild == nil {
		lacksContext := len(f.Contexts) > 0 && !slices.Contains(f.Contexts, contextBotDM)
		dmsSwitchedOff := f.InDMs != nil && !*f.InDMs
		if lacksContext || dmsSwitchedOff {
			return fmt.Errorf("%w: /%s isn't available in direct messages", ErrRefused, f.Name)
		}
		return nil
	}
	needed := UseCommands
	if f.Permissions != nil {
		needed |= cmp.Or(*f.Permissions, Administrator)
	}
	return by.needs(needed, "use /"+f.Name)
}

// command returns a command, preferring the guild's over the global one.
func (a *apps) command(key commandKey, guild ID) (f commandForm, found bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, scope := range []string{guild.String(), ""} {
		t := a.scopes[scope]
		if t == nil {
			continue
		}
		if id, ok := t.commands()[key]; ok {
			return f, json.Unmarshal(t.rows[id], &f) == nil
		}
	}
	return f, false
}

// fits compares given options with the known ones of a command or subcommand. It replaces translated
// names by the original ones, and the labels of choices by their values.
func fits(of, locale string, known []optionForm, given []givenOption) error {
	subs := slices.ContainsFunc(known, func(o optionForm) bool { return o.sub() })
	if subs && len(given) != 1 {
		return fmt.Errorf("%w: %s requires a subcommand", ErrOptions, of)
	}
	for i := range given {
		g := &given[i]
		o := optionNamed(known, locale, given[i].Name)
		if o == nil {
			return fmt.Errorf("%w: %s has no option %q", ErrOptions, of, g.Name)
		}
		g.Name = o.Name
		g.Value = o.chosen(locale, g.Value)
		switch {
		case o.sub():
			g.Type = o.Type
			return fits(of+" "+g.Name, locale, o.Options, g.Options)
		case g.Focused && !o.Autocomplete:
			return fmt.Errorf("%w: option %q of %s has no autocomplete", ErrOptions, o.Name, of)
		case !g.Focused && !o.takes(g.Value):
			return fmt.Errorf("%w: option %q of %s must be %s, got %s",
				ErrOptions, o.Name, of, o.wants(), encode(g.Value))
		}
		g.Type = o.Type
	}
	if slices.ContainsFunc(given, func(g givenOption) bool { return g.Focused }) {
		return nil // the user is still typing
	}
	for _, o := range known {
		if o.Required && !slices.ContainsFunc(given, func(g givenOption) bool { return g.Name == o.Name }) {
			return fmt.Errorf("%w: %s requires option %q", ErrOptions, of, o.Name)
		}
	}
	return nil
}

// chosen returns the value of the choice whose label is value. If value is already a choice's value, or is no label,
// chosen returns it unchanged.
func (o *optionForm) chosen(locale string, value any) any {
	label, _ := value.(string)
	if c := o.choiceNamed(locale, label); c != nil && !o.takes(value) {
		return c.Value
	}
	return value
}

// sub reports whether an option stands for a subcommand or a group of them.
func (o *optionForm) sub() bool { return o.Type == optionSubCommand || o.Type == optionSubCommandGroup }

// takes reports whether a decoded JSON value is valid for the option. A missing value goes to the
// bot unchecked.
func (o *optionForm) takes(value any) bool {
	if value == nil {
		return true
	}
	if len(o.Choices) > 0 && !slices.ContainsFunc(o.Choices, func(c choiceForm) bool { return c.Value == value }) {
		return false
	}
	switch o.Type {
	case optionString:
		text, ok := value.(string)
		return ok && between(float64(utf8.RuneCountInString(text)), o.MinLength, o.MaxLength)
	case optionInteger:
		n, ok := value.(float64)
		return ok && n == math.Trunc(n) && between(n, o.MinValue, o.MaxValue)
	case optionNumber:
		n, ok := value.(float64)
		return ok && between(n, o.MinValue, o.MaxValue)
	case optionBool:
		_, ok := value.(bool)
		return ok
	case optionAttachment:
		_, isName := value.(string)
		_, isObject := value.(obj)
		return isName || isObject
	}
	id, ok := value.(string)
	return ok && ParseID(id) != 0
}

func between(n float64, least, most *float64) bool {
	highEnough := least == nil || n >= *least
	lowEnough := most == nil || n <= *most
	return highEnough && lowEnough
}

// bounds describes the limits of an option's value or length.
func bounds(of string, least, most *float64) string {
	switch {
	case least != nil && most != nil:
		return fmt.Sprintf("%s from %v to %v", of, *least, *most)
	case least != nil:
		return fmt.Sprintf("%s of at least %v", of, *least)
	case most != nil:
		return fmt.Sprintf("%s of at most %v", of, *most)
	}
	return ""
}

// wants describes the values that an option takes.
func (o *optionForm) wants() string {
	if len(o.Choices) > 0 {
		names := make([]string, len(o.Choices))
		for i, c := range o.Choices {
			names[i] = fmt.Sprintf("%q", c.Name)
		}
		return fmt.Sprintf("one of %v", names)
	}
	switch o.Type {
	case optionString:
		return "a string" + bounds(" with a length", o.MinLength, o.MaxLength)
	case optionInteger:
		return "a whole number" + bounds("", o.MinValue, o.MaxValue)
	case optionNumber:
		return "a number" + bounds("", o.MinValue, o.MaxValue)
	case optionBool:
		return "true or false"
	case optionUser:
		return "a member"
	case optionChannel:
		return "a channel"
	case optionRole:
		return "a role"
	case optionAttachment:
		return "a file name"
	}
	return "an id"
}
