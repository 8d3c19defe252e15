package dev

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord/sim"
)

// message is what dev shows of a message.
type message struct {
	ID      sim.ID
	Content string
	Embeds  []struct {
		Title, Description string
		Author             struct{ Name string }
		Fields             []struct{ Name, Value string }
		Footer             struct{ Text string }
	}
}

// shownMessage is a message of the bot as it was last printed.
type shownMessage struct {
	channel, id sim.ID
	text        string
}

// messages returns what a channel shows now.
func (s *session) messages(channel sim.ID) map[sim.ID]message {
	all := make(map[sim.ID]message)
	for _, raw := range s.lab.Discord().History(channel) {
		var m message
		_ = json.Unmarshal(raw, &m) // the simulator's own JSON
		all[m.ID] = m
	}
	return all
}

// text formats a message with its embeds, buttons and menus.
func (s *session) text(channel sim.ID, m message) string {
	var embeds []string
	for _, e := range m.Embeds {
		parts := []string{e.Author.Name, e.Title, e.Description}
		for _, f := range e.Fields {
			parts = append(parts, f.Name+": "+f.Value)
		}
		for _, part := range append(parts, e.Footer.Text) {
			if part != "" {
				embeds = append(embeds, "| "+strings.ReplaceAll(part, "\n", "\n| "))
			}
		}
	}
	if m.Content != "" {
		embeds = slices.Insert(embeds, 0, m.Content)
	}
	lines := []string{cmp.Or(strings.Join(embeds, "\n"), "(a message without text)")}
	for _, c := range s.lab.Discord().Components(channel, m.ID) {
		lines = append(lines, componentLine(c))
	}
	return strings.Join(lines, "\n")
}

// showPosted prints a message that the bot has posted. The caller holds s.out, as for showEdits.
func (s *session) showPosted(p sim.Posted) {
	m := s.messages(p.Channel)[p.ID]
	m.ID, m.Content = p.ID, p.Content // it may have been edited or deleted since
	shown := shownMessage{p.Channel, p.ID, s.text(p.Channel, m)}
	s.seen.messages = slices.DeleteFunc(s.seen.messages, func(old shownMessage) bool { return old.id == p.ID })
	s.seen.messages = append(s.seen.messages, shown)
	s.printMessage(shown, "")
}

// showEdits prints the bot's messages that have changed since they were printed.
func (s *session) showEdits() {
	channels := make(map[sim.ID]map[sim.ID]message)
	for i := range s.seen.messages {
		shown := &s.seen.messages[i]
		if channels[shown.channel] == nil {
			channels[shown.channel] = s.messages(shown.channel)
		}
		m, there := channels[shown.channel][shown.id]
		if text := s.text(shown.channel, m); there && text != shown.text {
			shown.text = text
			s.printMessage(*shown, " (edited)")
		}
	}
}

// printMessage names the channel, unless that is the current one.
func (s *session) printMessage(m shownMessage, how string) {
	if m.channel != s.current.id {
		how = " in #" + s.channelName(m.channel) + how
	}
	_, _ = fmt.Fprintf(s.o.Stdout, "bot%s: %s\n", how, strings.ReplaceAll(m.text, "\n", "\n     "))
}

var errNothingSaid = errors.New("there is no message of yours to change: type one first")

func (s *session) edit(_ context.Context, text string) error {
	switch {
	case text == "":
		return errors.New(":edit TEXT")
	case s.said == nil:
		return errNothingSaid
	}
	_, err := s.lab.Discord().Edit(sim.Edit{Channel: s.said.Channel, Message: s.said.ID, Content: text})
	return err
}

func (s *session) delete(context.Context, string) error {
	said := s.said
	if said == nil {
		return errNothingSaid
	}
	s.said = nil
	return s.lab.Discord().DeleteMessage(said.Channel, said.ID)
}
