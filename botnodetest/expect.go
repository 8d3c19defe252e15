package botnodetest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/author/transcript"
)

// This file has the methods that wait for an answer, and take it.

// answer is something that the bot has shown.
type answer struct {
	sim.Shown
	transcript.Content
	index int // in the ledger
}

func (a *answer) isMessage() bool { return a.Kind == sim.ShownMessage || a.Kind == sim.ShownEdit }

func (a *answer) isPosted() bool { return a.Posted }

// Expect waits for a message or an edit with this text. It ignores other answers, which later calls can still
// expect.
func (s *Sent) Expect(content string) *Sent {
	s.c.t.Helper()
	return s.take(fmt.Sprintf("the answer %q", content), func(a *answer) bool {
		return a.isMessage() && a.Content.Content == content
	})
}

// ExpectContains waits for a message or an edit that has all these parts somewhere in its text, its embeds or its
// components.
func (s *Sent) ExpectContains(parts ...string) *Sent {
	s.c.t.Helper()
	return s.take(fmt.Sprintf("an answer with %q", parts), func(a *answer) bool {
		return a.isMessage() && containsAll(a.Texts(), parts)
	})
}

func containsAll(texts, parts []string) bool {
	text := strings.Join(texts, "\n")
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

// ExpectModal waits for a modal with this title or custom_id.
func (s *Sent) ExpectModal(name string) *Sent {
	s.c.t.Helper()
	return s.take(fmt.Sprintf("the modal %q in response", name), func(a *answer) bool {
		hasName := a.Title == name || a.CustomID == name
		return a.Kind == sim.ShownModal && hasName
	})
}

// ExpectChoices waits for the choices of an autocompletion, and compares their names.
func (s *Sent) ExpectChoices(names ...string) *Sent {
	s.c.t.Helper()
	return s.take(fmt.Sprintf("the choices %q in response", names), func(a *answer) bool {
		return a.Kind == sim.ShownChoices && slices.Equal(a.ChoiceNames(), names)
	})
}

// Answer waits for the next new message and returns its text.
func (s *Sent) Answer() string {
	s.c.t.Helper()
	return s.take("an answer", (*answer).isPosted).last.Content.Content
}

// ExpectNone waits until everything sent so far has been handled. It fails the test if the bot has answered with a new
// message that no Expect or Answer has taken. A message also counts as taken if a later edit of it was taken.
func (s *Sent) ExpectNone() {
	s.c.t.Helper()
	s.c.Settle()
	unexpected := func(a *answer) bool {
		return a.Posted && !slices.ContainsFunc(s.c.shown[a.index:], func(later *answer) bool {
			return later.Message == a.Message && s.c.taken[later.index]
		})
	}
	if a := s.find(unexpected); a != nil {
		s.c.fail("expected no answer to %s, got %q", s.what, a.Content.Content)
	}
}

// In returns a copy of s that looks for answers among the bot's messages in this channel.
//
//	mod.Command("ban", options).Expect("Banned.").In(log).Embed("Ban")
func (s *Sent) In(channel ID) *Sent {
	id := simID(channel)
	return s.elsewhere("in "+transcript.ChannelName(s.c.Discord(), id), func(a *sim.Shown) bool {
		return a.Channel == id
	})
}

// To returns a copy of s that looks for answers among the bot's direct messages to this user.
func (s *Sent) To(u *User) *Sent {
	return s.elsewhere("in direct messages with "+u.Name, func(a *sim.Shown) bool {
		return a.Recipient == sim.ID(u.ID)
	})
}

func (s *Sent) elsewhere(where string, own func(*sim.Shown) bool) *Sent {
	other := *s
	other.where = " " + where
	other.own = own
	other.last = nil
	return &other
}

// take waits for an answer that wasn't taken before. wanted describes it.
func (s *Sent) take(wanted string, match func(*answer) bool) *Sent {
	s.c.t.Helper()
	var found *answer
	idle := s.c.await(func() bool {
		found = s.find(match)
		return found != nil
	})
	missing := fmt.Sprintf("%s to %s didn't arrive%s", wanted, s.what, s.where)
	switch {
	case found != nil:
		s.c.mu.Lock()
		defer s.c.mu.Unlock()
		s.c.taken[found.index] = true
		s.last = found
	case idle:
		s.c.fail("%s, although all events have been handled%s", missing, s.instead())
	default:
		s.c.fail("%s within %v%s", missing, s.c.o.timeout, s.instead())
	}
	return s
}

// readShown brings c.shown up to date. The caller holds c.mu.
func (c *Cluster) readShown() {
	for _, shown := range c.Discord().Ledger().ShownFrom(len(c.shown)) {
		c.shown = append(c.shown, &answer{shown, transcript.Read(shown), len(c.shown)})
	}
}

// answers returns the step's answers so far, whether they are taken or not. The caller holds c.mu.
func (s *Sent) answers() []*answer {
	s.c.readShown()
	return slices.DeleteFunc(slices.Clone(s.c.shown[s.from:]), func(a *answer) bool { return !s.own(&a.Shown) })
}

// find looks for an answer that wasn't taken before.
func (s *Sent) find(match func(*answer) bool) *answer {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	for _, a := range s.answers() {
		if !s.c.taken[a.index] && match(a) {
			return a
		}
	}
	return nil
}

// instead lists the bot's actual answers, for a failure message.
func (s *Sent) instead() string {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	var got []string
	for _, a := range s.answers() {
		description := "(" + a.Kind + ", see below)"
		if text := a.Content.Content; text != "" {
			description = fmt.Sprintf("%q", text)
		}
		if s.c.taken[a.index] {
			description += " (an earlier check has taken it, and Expect looks only at the others)"
		}
		got = append(got, description)
	}
	if len(got) == 0 {
		return "; the bot sent nothing"
	}
	return "; the bot sent " + strings.Join(got, ", ")
}
