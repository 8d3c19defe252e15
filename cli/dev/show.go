package dev

import (
	"context"
	"fmt"

	"github.com/botnode/botnode/internal/author/transcript"
)

func (s *session) printf(format string, args ...any) {
	s.out.Lock()
	defer s.out.Unlock()
	_, _ = fmt.Fprintf(s.o.Stdout, format, args...)
}

func (s *session) prompt() {
	if s.o.Prompt {
		s.printf("%s%s> ", s.as, s.location())
	}
}

func (s *session) greet() {
	s.printf("The bot is connected to a simulated Discord. What you type is sent as a message in %s; "+
		"\":help\" lists the commands.\n", s.location())
	s.printf("Web console: http://%s\n", s.lab.Process(nodeID).AdminAddr())
	if s.switches != "" {
		s.printf("For the real Discord, enable %s on the Bot page of the Developer Portal.\n", s.switches)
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
	// The simulator records a request after the request's effects. The requests are read first here, so the list of
	// messages below includes every message that these requests have created.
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
