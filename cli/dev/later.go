package dev

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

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

// time puts the clock of the node forward.
func (s *session) time(ctx context.Context, rest string) error {
	d, err := ahead(rest)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.o.Patience)
	defer cancel()
	if err := s.lab.Advance(ctx, d); err != nil {
		return err
	}
	s.printf("It is %s.\n", s.lab.Now().Format(time.DateTime))
	return nil
}

// ahead parses how far to advance the clock: a Go duration, or a number of days.
func ahead(text string) (d time.Duration, err error) {
	word := strings.TrimPrefix(text, "+")
	if days, ok := strings.CutSuffix(word, "d"); ok {
		var n float64
		n, err = strconv.ParseFloat(days, 64)
		d = time.Duration(n * 24 * float64(time.Hour))
	} else {
		d, err = time.ParseDuration(word)
	}
	if err != nil || d <= 0 {
		return 0, errors.New(":time +DURATION, such as: :time +3d, :time +90m")
	}
	return d, nil
}
