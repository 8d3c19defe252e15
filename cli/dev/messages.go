package dev

import (
	"context"
	"errors"

	"github.com/botnode/botnode/discord/sim"
)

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
