package dev

import (
	"context"
	"fmt"

	"github.com/botnode/botnode/internal/transcript"
)

func (s *session) printf(format string, args ...any) {
	s.out.Lock()
	defer s.out.Unlock()
	_, _ = fmt.Fprintf(s.o.Stdout, format, args...)
}

func (s *session) prompt() {
	if s.o.Prompt {
		s.printf("%s%s> ", s.as, s.place())
	}
}

func (s *session) greet() {
	s.printf("The bot is connected to a simulated Discord. What you type, a user writes in %s; "+
		"\":help\" shows what else there is.\n", s.place())
	s.printf("Its console: http://%s\n", s.daemon.AdminAddr())
	if s.switches != "" {
		s.printf("At the real Discord, switch on %s on its application's page Bot.\n", s.switches)
	}
}

// follow shows what the bot does, as it happens.
func (s *session) follow(ctx context.Context) {
	l := s.lab.Discord().Ledger()
	_ = l.Wait(ctx, func() bool { // runs after every record, until ctx ends
		s.show()
		return false
	})
}

// show prints what the bot has done since the last time.
func (s *session) show() {
	l := s.lab.Discord().Ledger()
	s.out.Lock()
	defer s.out.Unlock()
	// Requests are recorded after their effects, so the messages of all these requests are listed below.
	requests := l.RequestsFrom(s.seen.requests)
	s.seen.requests += len(requests)
	shown := l.ShownFrom(s.seen.shown)
	s.seen.shown += len(shown)
	for _, what := range shown {
		where := ""
		if what.Channel != s.actor.Channel {
			where = transcript.Where(s.lab.Discord(), what)
		}
		_, _ = fmt.Fprintln(s.o.Stdout, transcript.Shown(what, where))
	}
	for _, r := range requests {
		if line := transcript.Request(r); line != "" {
			_, _ = fmt.Fprintln(s.o.Stdout, line)
		}
	}
}
