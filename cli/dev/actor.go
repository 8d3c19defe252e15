package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/author/transcript"
)

// This file has the prompt's commands that change the actor: the simulated user who types, and that user's channel and
// language.

// change applies f to the actor, under the lock that the output takes to read the actor.
func (s *session) change(f func(*sim.Interact)) {
	s.out.Lock()
	defer s.out.Unlock()
	f(&s.actor)
}

// location names where the user writes.
func (s *session) location() string {
	if s.actor.DM {
		return "@bot"
	}
	return transcript.ChannelName(s.lab.Discord(), s.actor.Channel)
}

// channels lists the first text channels, and the channels and threads that the bot has created.
func (s *session) channels() []sim.ID {
	truth, _ := s.lab.Discord().Truth(s.guild)
	maps.Copy(truth.Channels, truth.Threads)
	created := slices.DeleteFunc(slices.Sorted(maps.Keys(truth.Channels)), func(id sim.ID) bool {
		return id.Time().Before(s.begun.Add(-s.o.Timeout))
	})
	return append(s.lab.Discord().TextChannels(s.guild), created...)
}

func (s *session) channel(_ context.Context, wanted string) error {
	for _, id := range s.channels() {
		switch name := transcript.ChannelName(s.lab.Discord(), id); {
		case wanted == "":
			s.printf("%s\n", name)
		case "#"+strings.TrimPrefix(wanted, "#") == name:
			s.change(func(a *sim.Interact) {
				a.Channel = id
				a.DM = false
			})
			return nil
		}
	}
	if wanted != "" {
		return fmt.Errorf("unknown channel %s; \":channel\" lists the channels", wanted)
	}
	return nil
}

func (s *session) dm(context.Context, string) error {
	s.change(func(a *sim.Interact) {
		a.Channel = 0
		a.DM = true
	})
	return nil
}

func (s *session) locale(_ context.Context, locale string) error {
	if locale == "" {
		return errors.New("usage: :locale LOCALE, for example :locale de")
	}
	s.change(func(a *sim.Interact) { a.Locale = locale })
	return nil
}

// firstUsers are the names of a new guild's owner, its moderator, and a member without rights.
var firstUsers = map[string]string{"owner": "user1", "moderator": "user2", "member": "user3"}

func (s *session) actAs(_ context.Context, who string) (err error) {
	user := sim.OwnerID
	switch who {
	case "":
		return errors.New("usage: :as WHO, for example :as moderator")
	case "app-owner":
		err = s.lab.Discord().JoinAs(s.guild, user)
	default:
		user, err = s.memberNamed(cmp.Or(firstUsers[who], who))
	}
	if err == nil {
		s.as = who + " "
		s.change(func(a *sim.Interact) { a.User = user })
	}
	return err
}

// memberNames returns the guild's members by their user names.
func (s *session) memberNames() map[string]sim.ID {
	d := s.lab.Discord()
	names := map[string]sim.ID{}
	for _, id := range append(d.Members(s.guild), sim.BotID) {
		names[transcript.UserName(d, id)] = id
	}
	return names
}

func (s *session) memberNamed(name string) (sim.ID, error) {
	id, found := s.memberNames()[strings.TrimPrefix(name, "@")]
	if !found {
		return 0, fmt.Errorf("unknown member %s; \":members\" lists the members", name)
	}
	return id, nil
}

var typedMention = regexp.MustCompile(`\B@\w+`)

// withMentions turns the names of members into mentions, as Discord's client does.
func (s *session) withMentions(line string) string {
	return typedMention.ReplaceAllStringFunc(line, func(name string) string {
		if name == "@bot" {
			return fmt.Sprintf("<@%d>", sim.BotID)
		}
		if id, err := s.memberNamed(name); err == nil {
			return fmt.Sprintf("<@%d>", id)
		}
		return name
	})
}

func (s *session) members(context.Context, string) error {
	s.printf("%s\n", strings.Join(slices.Sorted(maps.Keys(s.memberNames())), "\n"))
	return nil
}
