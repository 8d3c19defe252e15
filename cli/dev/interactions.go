package dev

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/nearest"
	"github.com/botnode/botnode/internal/pause"
)

// registration is how long after its start a bot may take to register its commands.
const registration = 2 * time.Second

func (s *session) slash(ctx context.Context, rest string) error {
	words, err := split(rest)
	if err != nil {
		return err
	}
	if len(words) == 0 {
		return errors.New(":slash NAME [KEY=VALUE ...]")
	}
	if all := s.offered(ctx); len(all) > 0 && !slices.Contains(all, words[0]) {
		return unknown(words[0], all)
	}
	err = heard(s.lab.Discord().Typed(s.current.id, words))
	if err != nil && strings.Contains(err.Error(), "a member") { // the simulator's refusals have no types
		return fmt.Errorf("%w; \":members\" lists their names", err)
	}
	return err
}

// offered lists the commands that Discord offers to users. If the bot has registered none, the
// simulator delivers any command to it.
func (s *session) offered(ctx context.Context) (all []string) {
	ctx, cancel := context.WithDeadline(ctx, s.begun.Add(registration))
	defer cancel()
	_ = pause.Until(ctx, func() bool { // a timeout means that the bot has no commands
		d := s.lab.Discord()
		all = slices.Concat(d.Commands(s.guild), d.Commands(0))
		return len(all) > 0
	})
	return all
}

func unknown(name string, all []string) error {
	if near := nearest.Of(name, all); near != "" {
		return fmt.Errorf("there is no command /%s: did you mean /%s?", name, near)
	}
	return fmt.Errorf("there is no command /%s, only /%s", name, strings.Join(all, ", /"))
}

// cutSlash strips the slash from a line that Discord's client would treat as a command.
func cutSlash(line string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(line, "/")
	return rest, ok && rest != "" && !strings.ContainsAny(rest[:1], " /")
}

// split cuts a line into words. Blanks between double quotes belong to a word.
func split(line string) (words []string, err error) {
	var word strings.Builder
	quoted, begun := false, false
	for _, r := range line {
		switch {
		case r == '"':
			quoted, begun = !quoted, true
		case !quoted && (r == ' ' || r == '\t'):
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
		return nil, errors.New("a quote isn't closed")
	}
	if begun {
		words = append(words, word.String())
	}
	return words, nil
}

var errUnheard = errors.New("the bot doesn't get it")

func (s *session) click(_ context.Context, rest string) error {
	words, err := split(rest)
	if err != nil {
		return err
	}
	if len(words) == 0 {
		return errors.New(":click CUSTOM_ID [VALUE ...]")
	}
	return heard(s.lab.Click(0, words[0], words[1:]...))
}

func (s *session) submit(_ context.Context, rest string) error {
	words, err := split(rest)
	if err != nil {
		return err
	}
	if len(words) == 0 {
		return errors.New(":submit CUSTOM_ID [INPUT=TEXT ...]")
	}
	inputs := make(map[string]string)
	for _, w := range words[1:] {
		key, text, ok := strings.Cut(w, "=")
		if !ok || key == "" {
			return fmt.Errorf("%q is not INPUT=TEXT", w)
		}
		inputs[key] = text
	}
	return heard(s.lab.Submit(s.current.id, words[0], inputs))
}

func heard(x *sim.Interacted, err error) error {
	if err == nil && x.Delivered == 0 {
		err = errUnheard
	}
	return err
}
