package dev

import (
	"context"
	"errors"

	"github.com/botnode/botnode/discord/sim"
)

var errNoMessage = errors.New("no previous message: type one first")

func (s *session) edit(_ context.Context, text string) error {
	switch {
	case text == "":
		return errors.New("usage: :edit TEXT")
	case s.lastMessage == nil:
		return errNoMessage
	}
	_, err := s.lab.Discord().Edit(sim.Edit{Channel: s.lastMessage.Channel, Message: s.lastMessage.ID, Content: text})
	return err
}

func (s *session) delete(context.Context, string) error {
	said := s.lastMessage
	if said == nil {
		return errNoMessage
	}
	s.lastMessage = nil
	return s.lab.Discord().DeleteMessage(said.Channel, said.ID)
}
