package dev

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/input/suggest"
	"github.com/botnode/botnode/node/lab"
)

// registration is how long after its start a worker or a client of the proxy may take to register its commands.
const registration = 2 * time.Second

func (s *session) slash(ctx context.Context, rest string) error {
	return s.typed(ctx, s.actor, rest, "usage: :slash NAME [KEY=VALUE ...]")
}

func (s *session) complete(ctx context.Context, rest string) error {
	const usage = "usage: :complete NAME [KEY=VALUE ...] KEY=TEXT"
	if !strings.Contains(rest, "=") {
		return errors.New(usage)
	}
	in := s.actor
	in.Type = lab.InteractionAutocomplete
	return s.typed(ctx, in, rest, usage)
}

// typed parses rest as the name and the options of a slash command, which may be incomplete, and sends the interaction.
func (s *session) typed(ctx context.Context, in sim.Interact, rest, usage string) error {
	words, err := split(rest)
	if err != nil {
		return err
	}
	if len(words) == 0 {
		return errors.New(usage)
	}
	if err := s.checkOffered(ctx, words[0]); err != nil {
		return err
	}
	err = checkDelivered(s.lab.Discord().TypedBy(in, words))
	if err != nil && strings.Contains(err.Error(), "a member") { // the simulator's refusals have no types
		return fmt.Errorf("%w; \":members\" lists the members", err)
	}
	return err
}

func (s *session) menu(ctx context.Context, rest string) error {
	words, err := split(rest)
	if err != nil {
		return err
	}
	for n := len(words); n > 1; n-- {
		name := strings.Join(words[:n], " ")
		if s.checkOffered(ctx, words[0]) != nil && s.checkOffered(ctx, name) == nil {
			quoted := append([]string{`"` + name + `"`}, words[n:]...)
			return fmt.Errorf("a name with spaces needs quotes: :menu %s", strings.Join(quoted, " "))
		}
	}
	in := s.actor
	switch {
	case len(words) == 2:
		if in.Target, err = s.memberNamed(words[1]); err != nil {
			return err
		}
	case len(words) != 1:
		return errors.New(`usage: :menu NAME [MEMBER], for example :menu "Show rank" user3`)
	case s.lastMessage == nil:
		return errNoMessage
	default:
		in.Channel = s.lastMessage.Channel
		in.DM = false
		in.Target = s.lastMessage.ID
	}
	in.Name = words[0]
	if err := s.checkOffered(ctx, in.Name); err != nil {
		return err
	}
	return checkDelivered(s.lab.Discord().Interact(in))
}

// offered lists the commands that Discord offers to users. If the bot has registered none, the
// simulator delivers any command to it.
func (s *session) offered(ctx context.Context) (all []string) {
	wait := registration
	if s.hasCommands {
		wait = s.o.Timeout
	}
	ctx, cancel := context.WithDeadline(ctx, s.begun.Add(wait))
	defer cancel()
	_ = pause.Until(ctx, func() bool { // a timeout means that the bot has no commands
		d := s.lab.Discord()
		registrationDone := s.lab.Registered() && s.hasCommands
		all = slices.Concat(d.Commands(s.guild), d.Commands(0))
		return len(all) > 0 || registrationDone
	})
	return all
}

// checkOffered returns an error if the bot has registered commands, but none with this name. The name may be the
// command's own, or its translation into the user's language.
func (s *session) checkOffered(ctx context.Context, name string) error {
	all := s.offered(ctx)
	if len(all) > 0 && !slices.Contains(all, s.lab.Discord().CommandName(s.guild, s.actor.Locale, name)) {
		return unknown(name, all)
	}
	return nil
}

func unknown(name string, all []string) error {
	if near := suggest.Closest(name, all); near != "" {
		return fmt.Errorf("unknown command /%s: did you mean /%s?", name, near)
	}
	return fmt.Errorf("unknown command /%s; available: /%s", name, strings.Join(all, ", /"))
}

// cutSlash strips the slash from a line that Discord's client would treat as a command.
func cutSlash(line string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(line, "/")
	return rest, ok && rest != "" && !strings.ContainsAny(rest[:1], " /")
}

// split cuts a line into words. Blanks between double quotes belong to a word.
func split(line string) (words []string, err error) {
	var word strings.Builder
	quoted := false // between double quotes
	begun := false  // a word has begun, though it may still be empty, as in ""
	for _, r := range line {
		isBlank := r == ' ' || r == '\t'
		switch {
		case r == '"':
			quoted = !quoted
			begun = true
		case isBlank && !quoted:
			if begun {
				words = append(words, word.String())
			}
			begun = false
			word.Reset()
		default:
			word.WriteRune(r)
			begun = true
		}
	}
	if quoted {
		return nil, errors.New("unterminated quote")
	}
	if begun {
		words = append(words, word.String())
	}
	return words, nil
}

var errNotDelivered = errors.New("the bot didn't receive the interaction")

func (s *session) click(_ context.Context, rest string) error {
	words, err := split(rest)
	if err != nil {
		return err
	}
	if len(words) == 0 {
		return errors.New("usage: :click CUSTOM_ID [VALUE ...]")
	}
	by := sim.Interact{User: s.actor.User, Channel: s.actor.Channel, Locale: s.actor.Locale}
	in, err := s.lab.Find(lab.Click{By: by, Name: words[0], Values: words[1:]})
	if err != nil { // the message may be in another channel
		by.Channel = 0
		in, err = s.lab.Find(lab.Click{By: by, Name: words[0], Values: words[1:]})
	}
	if err != nil {
		return err
	}
	return checkDelivered(s.lab.Discord().Interact(in))
}

func (s *session) submit(_ context.Context, rest string) error {
	words, err := split(rest)
	if err != nil {
		return err
	}
	if len(words) == 0 {
		return errors.New("usage: :submit CUSTOM_ID [INPUT=TEXT ...]")
	}
	inputs := make(map[string]string)
	for _, w := range words[1:] {
		key, text, ok := strings.Cut(w, "=")
		if !ok || key == "" {
			return fmt.Errorf("invalid argument %q: expected INPUT=TEXT", w)
		}
		inputs[key] = text
	}
	customID, inputs, err := s.lab.Discord().FillModal(s.actor.User, words[0], inputs)
	if err != nil {
		return err
	}
	colors := s.lab.Discord().ColorPickers(s.actor.User, customID)
	return checkDelivered(s.lab.Discord().Interact(lab.Submission(s.actor, customID, inputs, colors...)))
}

func checkDelivered(x *sim.Interacted, err error) error {
	if err == nil && x.Delivered == 0 {
		err = errNotDelivered
	}
	return err
}
