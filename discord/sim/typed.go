package sim

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// Typed has a user run a slash command in a channel. words are the command's name, any subcommand
// names, and options as KEY=VALUE. Values are parsed by the registered option's type; members,
// channels and roles may be given by name.
func (s *Server) Typed(channel ID, words []string) (*Interacted, error) {
	return s.TypedBy(Interact{Channel: channel}, words)
}

// TypedBy is Typed for the user, the channel and the locale of in. If in is an autocompletion, the last option is
// the one to complete.
func (s *Server) TypedBy(in Interact, words []string) (*Interacted, error) {
	guild, _ := s.ChannelGuild(in.Channel)
	in.Name = s.CommandName(guild, in.Locale, words[0])
	f, _ := s.apps.command(commandKey{in.Name, commandSlash}, guild) // an unregistered one goes to the bot unchecked
	given, err := s.world.typed(guild, in.Locale, f.Options, words[1:])
	if err != nil {
		return nil, fmt.Errorf("/%s: %w", in.Name, err)
	}
	if in.Type == interactionAutocomplete {
		focus(given, words[len(words)-1])
	}
	if err := json.Unmarshal(encode(given), &in.Options); err != nil {
		return nil, err
	}
	return s.Interact(in)
}

// focus marks the last option, which was typed as word, as the one to complete.
func focus(options []givenOption, word string) {
	if len(options) == 0 {
		return
	}
	last := &options[len(options)-1]
	if last.Value == nil { // a subcommand
		focus(last.Options, word)
		return
	}
	_, text, _ := strings.Cut(word, "=")
	last.Value = text
	last.Focused = true
}

// typed parses the options of a command or subcommand. Interact later rejects unknown ones, if the
// command is registered.
func (w *world) typed(guild ID, locale string, known []optionForm, words []string) ([]givenOption, error) {
	if len(words) > 0 {
		if o := optionNamed(known, locale, words[0]); o != nil && o.sub() {
			inner, err := w.typed(guild, locale, o.Options, words[1:])
			return []givenOption{{Name: o.Name, Type: o.Type, Options: inner}}, err
		}
	}
	var out []givenOption
	for _, word := range words {
		key, text, ok := strings.Cut(word, "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("invalid option %q: expected KEY=VALUE", word)
		}
		g := givenOption{Name: key}
		if o := optionNamed(known, locale, key); o != nil {
			g.Type = o.Type
			g.Value = w.valueOf(guild, locale, o, text)
		} else {
			g.Type, g.Value = guess(text)
		}
		out = append(out, g)
	}
	return out, nil
}

// valueOf parses an option's value. It returns an unparsable text unchanged, for Interact to reject.
func (w *world) valueOf(guild ID, locale string, o *optionForm, text string) any {
	if c := o.choiceNamed(locale, text); c != nil {
		return c.Value
	}
	switch o.Type {
	case optionInteger, optionNumber:
		if n, err := strconv.ParseFloat(text, 64); err == nil {
			return n
		}
	case optionBool:
		if b, err := strconv.ParseBool(text); err == nil {
			return b
		}
	case optionUser, optionChannel, optionRole:
		if id := w.idOf(guild, o.Type, strings.TrimLeft(text, "@#")); id != 0 {
			return id.String()
		}
	}
	return text
}

// idOf finds a member, a channel or a role by its name, 0 for none.
func (w *world) idOf(guild ID, kind int, name string) (found ID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.guildOf(guild)
	if g == nil {
		return 0
	}
	if kind == optionUser {
		g.members.each(func(id ID, r raw) bool {
			user, _ := decode(r)["user"].(map[string]any)
			if user["username"] == name {
				found = id
			}
			return found == 0
		})
		return found
	}
	rows := g.channels.rows
	if kind == optionRole {
		rows = g.roles.rows
	}
	for id, r := range rows {
		if decode(r)["name"] == name {
			return id
		}
	}
	return 0
}

// guess infers an option's type from its text.
func guess(text string) (kind int, value any) {
	if n, err := strconv.ParseInt(text, 10, 53); err == nil {
		return optionInteger, n
	}
	if b, err := strconv.ParseBool(text); err == nil {
		return optionBool, b
	}
	return optionString, text
}
