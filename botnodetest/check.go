package botnodetest

import (
	"fmt"
	"slices"
	"strings"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/author/transcript"
)

// This file has the methods that check the current answer of a Sent.

// current returns the answer that was taken last. If none was taken yet, it takes the next answer.
func (s *Sent) current() *answer {
	s.c.t.Helper()
	if s.last == nil {
		s.take("an answer", func(*answer) bool { return true })
	}
	return s.last
}

// check fails the test unless the current answer is as wanted. fault completes "the answer ...".
func (s *Sent) check(fault string, wanted func(*answer) bool) *Sent {
	s.c.t.Helper()
	if a := s.current(); !wanted(a) {
		s.c.fail("the answer to %s%s %s:\n%s", s.what, s.where, fault, transcript.Shown(a.Shown, ""))
	}
	return s
}

// Ephemeral checks that only the user sees the current answer.
func (s *Sent) Ephemeral() *Sent {
	s.c.t.Helper()
	return s.check("isn't ephemeral", func(a *answer) bool { return a.Ephemeral() })
}

// Public checks that the current answer is a message that the whole channel sees.
func (s *Sent) Public() *Sent {
	s.c.t.Helper()
	return s.check("isn't public", func(a *answer) bool { return a.isMessage() && !a.Ephemeral() })
}

// Edited checks that the current answer changes a message, such as the one that was clicked.
func (s *Sent) Edited() *Sent {
	s.c.t.Helper()
	return s.check("isn't an edit", func(a *answer) bool { return a.Kind == sim.ShownEdit })
}

// Embed checks that an embed of the current answer has all these parts in its texts. A field reads "name: value".
func (s *Sent) Embed(parts ...string) *Sent {
	s.c.t.Helper()
	return s.check(fmt.Sprintf("has no embed with %q", parts), func(a *answer) bool {
		return slices.ContainsFunc(a.Embeds, func(e transcript.Embed) bool { return containsAll(e.Texts(), parts) })
	})
}

// Components checks that the current answer has exactly these enabled buttons, menus or inputs, in this order. Each
// is named by its custom_id or its label.
func (s *Sent) Components(names ...string) *Sent {
	s.c.t.Helper()
	return s.check(fmt.Sprintf("doesn't have the components %q", names), func(a *answer) bool {
		enabled := slices.DeleteFunc(a.Controls(), func(c transcript.Component) bool { return c.Disabled })
		return slices.EqualFunc(enabled, names, func(c transcript.Component, name string) bool {
			matches := name == c.CustomID || name == c.Label || name == c.Placeholder
			return name != "" && matches
		})
	})
}

// File checks that the current answer came with a file of this name that has all these parts in its content.
func (s *Sent) File(name string, parts ...string) *Sent {
	s.c.t.Helper()
	content, attached := s.current().Files[name]
	s.check(fmt.Sprintf("has no file %q", name), func(*answer) bool { return attached })
	fault := fmt.Sprintf("has a file %q that doesn't contain %q; it starts with %.200q", name, parts, content)
	return s.check(fault, func(*answer) bool { return containsAll([]string{string(content)}, parts) })
}

// Pings checks that the current answer pinged exactly these mentions, in any order: "@everyone", "@here", a role as
// "<@&ID>", a user as [User.Mention]. Without arguments it checks that nobody was notified.
func (s *Sent) Pings(mentions ...string) *Sent {
	s.c.t.Helper()
	pinged := slices.Sorted(strings.FieldsSeq(s.current().Pinged))
	return s.check(fmt.Sprintf("pings %q, not %q", pinged, mentions), func(*answer) bool {
		return slices.Equal(pinged, slices.Sorted(slices.Values(mentions)))
	})
}

// Message returns the current answer as it was shown, for checks of your own.
func (s *Sent) Message() (m dgo.Message) {
	s.c.t.Helper()
	s.check("is not a message", (*answer).isMessage)
	s.c.decode(s.last.Data, &m)
	return m
}
